package bundledeployment

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/rancher/fleet/pkg/agent/internal/record"
	"github.com/rancher/fleet/pkg/agent/metrics"
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/conditions"
	"github.com/rancher/fleet/pkg/helmdeployer"
	"github.com/rancher/fleet/pkg/internal/release/handoff"
	"github.com/rancher/fleet/pkg/internal/release/manual"
	"github.com/rancher/fleet/pkg/safetext"
)

// uninstallVersion is the version under which the quarantine tracks an uninstall: delete hooks can crash the agent too.
const uninstallVersion = "uninstall"

var errNoSession = errors.New("the agent is not connected to the hub")

// uninstall removes a bundle's releases, copies and record. A failure is stored in the record, and so reported to the hub.
func (r *Reconciler) uninstall(ctx context.Context, o observation, d decision) (res result) {
	r.Monitor.Forget(o.name)
	done, hold := r.Quarantine.Begin(o.name, uninstallVersion)
	if hold != nil {
		o.log().Warnf("Not uninstalled yet: %s", hold.Message)
		if res.after = hold.RetryAfter; hold.Reason == fleet.BundleDeploymentReasonQuarantined {
			res.record = o.failedRemoval(hold.Message)
			res.record.Removal.RetryAt = r.Clock.Now().Add(hold.RetryAfter).Round(time.Second).UTC()
		}
		return res
	}
	defer done()
	r.notifyRemoving(o.session)
	var err error
	if o.keepsResources() { // first, because nothing else will remember the option
		err = r.keepCopies(ctx, o.name)
	}
	if err == nil && d.reason != whyReleaseMissing {
		var change manual.Change
		if change, err = r.removeReleases(ctx, o); change.Unowned {
			return keepChanged(o, change)
		}
	}
	if errors.Is(err, helmdeployer.ErrUnproven) { // its workloads may still use the copies
		o.log().Warnf("Removal is incomplete: %v", err)
		err = nil
	} else if err == nil && !o.removesAgent() && !o.keepsResources() {
		err = r.releaseOwnCopies(ctx, o)
	}
	if err != nil {
		return r.failUninstall(o, err)
	}
	return r.finishUninstall(ctx, o)
}

// releaseOwnCopies releases the downstreamResources that were copied for the bundle.
func (r *Reconciler) releaseOwnCopies(ctx context.Context, o observation) error {
	copies, err := r.copiesOf(ctx, o.name)
	if err != nil {
		return err
	}
	return r.releaseCopies(ctx, o, slices.DeleteFunc(copies, func(c resourceCopy) bool { return differ(c.copiedTo, c.key()) }))
}

// finishUninstall records the removal, and requeues the bundles that may have waited for it.
func (r *Reconciler) finishUninstall(ctx context.Context, o observation) result {
	next, err := r.recordAfterUninstall(ctx, o)
	if err != nil {
		return r.failUninstall(o, err)
	}
	res := result{record: next}
	o.session.deleted.delete(o.name)
	r.enqueueConflicts(o.name)
	if err := r.expireRemovedRecords(ctx, o.session); err != nil {
		o.log().Warnf("Failed to delete the records of earlier uninstalls: %v", err)
	}
	if o.keepsResources() {
		r.enqueueFailed()
	}
	if len(res.record.Terminating) > 0 {
		res.after = r.Pace.SecondLook
	}
	return res
}

// failUninstall records the error, and decides when to retry.
func (r *Reconciler) failUninstall(o observation, err error) (res result) {
	r.Metrics.Removed(metrics.RemoveFailed)
	res.record = o.failedRemoval(err.Error())
	switch removal := &res.record.Removal; {
	case removal.Reason != fleet.LeftoverReasonUninstallFailed: // a leftover is attempted once per request
		o.log().Warnf("Failed to prune a leftover release: %v", err)
	case classOf(err) == disruptive:
		removal.HookFailures++
		res.after = r.Pace.disruptiveDelay(removal.HookFailures)
		removal.RetryAt = r.Clock.Now().Add(res.after).UTC()
		o.log().Warnf("Uninstall failed, retrying at %s: %v", stamp(removal.RetryAt), err)
	default:
		res.err = fmt.Errorf("removing the resources of %s: %w", o.name, err)
	}
	return res
}

// expireRemovedRecords uses the hub's clock, which dated the removals. If that cannot be read, only their number is limited.
func (r *Reconciler) expireRemovedRecords(ctx context.Context, s *connection) error {
	now := time.Unix(0, 0)
	if s.Now != nil {
		// An older reading only postpones an expiry.
		if hubTime, err := s.lastTime.get(ctx, time.Minute, func() (time.Time, error) { return s.Now(ctx) }); err == nil {
			now = hubTime
		}
	}
	return r.records.ExpireRemoved(ctx, now)
}

// keepUninstalling lists an uninstall that has waited for long as a leftover. It returns false once a user skips its hooks.
func (r *Reconciler) keepUninstalling(ctx context.Context, o observation, message string) bool {
	next := o.failedRemoval("still " + message)
	if r.Clock.Since(o.now) > 10*r.Pace.Patience && r.records.Get(o.name).Removal != next.Removal {
		if err := r.records.Save(ctx, o.name, *next); err != nil {
			o.log().Debugf("Failed to report progress: %v", err)
		}
		r.LeftoversChanged()
	}
	_, skipHooksID := leftoverIDs(o.name, *next)
	return o.skipHooks || !isRequested(r.leftovers.currentRequest(), skipHooksID)
}

// failedRemoval returns the record after a failed attempt. It stores the cause, whose proof may not survive a restart.
func (o observation) failedRemoval(message string) *record.Record {
	next := o.leftover(o.record.Removal.Reason)
	wasDeleted := next.Removal.Reason == fleet.LeftoverReasonUninstallFailed || next.Removal.Reason == fleet.LeftoverReasonWaitingForDependents
	if !o.prune || wasDeleted {
		next.Removal.Reason, next.Removal.Cause = fleet.LeftoverReasonUninstallFailed, cmp.Or(o.cause, handoff.Dropped)
	}
	next.Removal.Error, next.Removal.RetryAt = safetext.Printable(conditions.Shorten(message, maxError), maxError), time.Time{}
	return next
}

func (o observation) keepsResources() bool {
	return slices.ContainsFunc(o.releases, func(d helmdeployer.Deployed) bool { return d.KeepResources }) ||
		len(o.releases) == 0 && o.record.Running.Options.KeepResources
}

// removeReleases deletes only the release Secrets of the agent itself and of bundles with keepResources. Volumes are retained
// unless a user deleted the bundle. It returns the manual change for which a release has stayed.
func (r *Reconciler) removeReleases(ctx context.Context, o observation) (change manual.Change, _ error) {
	running := o.record.Running
	byRecord, _ := r.Deployer.(remover)
	if !o.recordIsProof() {
		byRecord = nil
	}
	if len(o.releases) == 0 && byRecord == nil {
		return r.remainingChange(ctx, o)
	}
	outcome, listed, message := metrics.RemoveDone, r.Deployer.Uninstall, "Uninstalled"
	if o.removesAgent() || o.keepsResources() && !slices.ContainsFunc(o.releases, func(d helmdeployer.Deployed) bool { return !d.KeepResources }) {
		outcome, listed, message = metrics.RemoveForgotten, r.Deployer.Forget, "Stopped managing the release and kept its resources"
	}
	if o.skipHooks {
		ctx = helmdeployer.WithoutHooks(ctx)
	}
	_, err := r.runHelm(ctx, o, o.cause != handoff.Deleted, func(ctx context.Context) (_ helmdeployer.Release, err error) {
		if len(o.releases) > 0 {
			err = listed(ctx, o.name)
		}
		// The record covers a release whose Secrets are gone or unsigned.
		if byRecord != nil && (err == nil || errors.Is(err, helmdeployer.ErrUnproven)) {
			err = byRecord.Remove(ctx, helmdeployer.Removal{
				Owner: helmdeployer.OwnerOf(o.name, running.Options, o.removesAgent()), Objects: running.Objects.Unpack(),
				KeepResources:   o.keepsResources() || running.Options.KeepResources,
				DeleteNamespace: running.Options.DeleteNamespace && len(o.releases) == 0 && !isChangedLeftover(&o.record),
				ManualRevision:  o.record.Removal.ManualRevision,
			})
		}
		return helmdeployer.Release{}, err
	})
	if err == nil {
		change, err = r.remainingChange(ctx, o)
	}
	if err == nil && !change.Unowned {
		r.Metrics.Removed(outcome)
		o.log().Info(message)
	}
	return change, err
}

// CurrentOrigin identifies the Cluster that the agent deploys for.
func (r *Reconciler) CurrentOrigin(ctx context.Context) (string, error) {
	session := r.session()
	if session == nil {
		return "", errNoSession
	}
	return session.Origin(ctx, session.Namespace)
}

// PruneLeftover calls uninstall once the hub confirms that it has no BundleDeployment for the release. Objects that a
// pending bundle contains are handed over to it.
func (r *Reconciler) PruneLeftover(ctx context.Context, release helmdeployer.Leftover, uninstall func(context.Context) error) error {
	session, name := r.session(), release.BundleID
	if session == nil {
		return errNoSession
	}
	if err := confirmMissing(ctx, session, name, 0); err != nil {
		return err
	}
	done, hold := r.Quarantine.Begin(name, uninstallVersion)
	if hold != nil {
		return errors.New(hold.Message)
	}
	defer done()
	r.Monitor.Forget(name)
	ctx, cancel := context.WithTimeout(ctx, r.Pace.Stuck)
	defer cancel()
	if release.KeepResources {
		if err := r.keepCopies(ctx, name); err != nil {
			return err
		}
	}
	if err := r.withHandover(r.withConfigRetention(r.withRetention(ctx, name), name), session, name, uninstall); err != nil {
		return err
	}
	if release.KeepResources {
		r.enqueueFailed()
	}
	if release.Sealed && !release.KeepResources {
		r.Look(name) // deletes its copies of downstreamResources, and its record
		return nil
	}
	return r.records.Save(ctx, name, record.Record{})
}
