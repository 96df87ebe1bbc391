package bundledeployment

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/rancher/fleet/pkg/agent/hub"
	"github.com/rancher/fleet/pkg/agent/internal/record"
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/helmdeployer"
	"github.com/rancher/fleet/pkg/internal/release/handoff"
	"github.com/rancher/fleet/pkg/names"
)

// removalObservation is about a BundleDeployment that the cache does not have.
type removalObservation struct {
	// missingSince is when the hub first confirmed that.
	missingSince time.Time
	// cause is set if the hub has recorded the deletion, and watched if its watch has delivered it.
	cause   handoff.Cause
	watched bool
	// outdated is set if the deletion was decided by a restored hub, or comes from its backup.
	outdated bool
	// releases is empty if the record suffices, which byRecord reports.
	releases []helmdeployer.Deployed
	byRecord bool
	// objectsGone is set if a leftover has neither Secrets nor objects, as after helm uninstall.
	objectsGone bool
	// request is the current prune request. prune is set if it is new and names this bundle.
	request          string
	prune, skipHooks bool
	// dependents may have to be uninstalled first. terminating are the objects that remain after its own uninstall.
	dependents  []dependent
	terminating []helmdeployer.ObjectRef
}

func (r *Reconciler) observeRemoval(ctx context.Context, o *observation) (err error) {
	o.request, o.missingSince, o.watched = r.leftovers.currentRequest(), o.state.removal.missingSince, o.sawDeletion()
	if o.record.Removal.Reason != "" {
		id, skipHooksID := leftoverIDs(o.name, o.record)
		o.skipHooks = isRequested(o.request, skipHooksID)
		o.prune = o.request != o.state.removal.request && (o.skipHooks || isRequested(o.request, id))
	}
	switch {
	case len(o.record.Terminating) > 0:
		o.missingSince = cmp.Or(o.missingSince, o.now)
		o.terminating, err = r.terminating(ctx, o.record.Terminating)
		return err
	case o.backoffRemaining() > 0:
		return nil
	case o.isKept(): // a user may have uninstalled it
		return r.observeLeftover(ctx, o)
	case o.missingSince.IsZero() && o.watched && o.record.Wanted.Promised: // the event is the first confirmation
		o.missingSince = o.now
		return nil
	case !o.missingSince.IsZero() && o.now.Sub(o.missingSince) < r.Pace.SecondLook: // requeued before the second one is due
		return nil
	}
	// The second confirmation can use what was read for another bundle, if that was recent and after this one's wait.
	var maxAge time.Duration
	if !o.missingSince.IsZero() {
		maxAge = min(o.now.Sub(o.missingSince)-r.Pace.SecondLook, r.Pace.SecondLook)
	}
	if err := confirmMissing(ctx, o.session, o.name, maxAge); err != nil {
		o.missingSince = time.Time{}
		return err
	}
	if o.missingSince = cmp.Or(o.missingSince, o.now); o.now.Sub(o.missingSince) < r.Pace.SecondLook {
		return nil
	}
	if err := observeCause(ctx, o, maxAge); err != nil {
		return err
	}
	o.dependents = r.observeDependents(o.bundle)
	// A version that failed may have left a release under another name.
	_, canRemove := r.Deployer.(remover)
	o.byRecord = canRemove && o.recordIsProof() && (o.cause == handoff.Deleted || o.cause == handoff.Dropped) &&
		o.record.Wanted.DeploymentID == o.record.Running.DeploymentID
	if !o.byRecord {
		o.releases, err = r.releasesOf(ctx, o.name)
	}
	return err
}

func (r *Reconciler) observeLeftover(ctx context.Context, o *observation) (err error) {
	if o.releases, err = r.releasesOf(ctx, o.name); err != nil || len(o.releases) > 0 {
		return err
	}
	running := o.record.Running
	if isChangedLeftover(&o.record) { // its objects may all differ from the recorded ones
		o.manual, err = r.manualChange(ctx, running.Release)
		o.objectsGone = !o.manual.Unowned
	} else if deployer, ok := r.Deployer.(remover); ok && len(running.Objects) > 0 {
		var found bool
		found, err = deployer.HasObjects(ctx, helmdeployer.OwnerOf(o.name, running.Options, running.Agent), running.Objects.Unpack())
		o.objectsGone = !found
	}
	return err
}

// decideRemoval uninstalls only after two confirmations that the BundleDeployment is missing, and with proof that this hub
// deleted it. A hub that never promised such proof is trusted for what it deployed.
func decideRemoval(o observation) decision {
	foreign := differ(o.record.Wanted.Origin, o.origin) ||
		o.record.Wanted.Origin == "" && slices.ContainsFunc(o.releases, func(d helmdeployer.Deployed) bool { return differ(d.Origin, o.origin) })
	kept := decision{action: keep}
	switch remaining := o.pace.SecondLook - o.now.Sub(o.missingSince); {
	case len(o.record.Terminating) > 0:
		return decideTerminating(o)
	case o.backoffRemaining() > 0:
		return decision{action: wait, reason: whyBackoff, after: o.backoffRemaining()}
	case o.manual.Unowned && o.manual.Revision != o.record.Removal.ManualRevision:
		kept.reason, kept.message = reasonChangedOutside, "it was changed outside Fleet again"
	case o.isKept():
		kept = decision{action: none, reason: whyKept}
	case remaining > 0:
		return decision{action: wait, reason: whyUnconfirmed, after: remaining}
	case o.prune:
		return decision{action: uninstall, reason: whyRequested}
	case isChangedLeftover(&o.record):
		kept.reason, kept.message = reasonChangedOutside, "it was changed outside Fleet"
	case o.removesAgent() || o.cause == handoff.Deleted || o.cause == handoff.Dropped:
		return uninstallInOrder(o, cmp.Or(o.cause, handoff.Dropped))
	case o.cause == handoff.Orphaned:
		kept.reason, kept.message = fleet.LeftoverReasonNamespaceDeleted, "its Bundle was deleted with its namespace"
	case o.outdated:
		kept.reason, kept.message = fleet.LeftoverReasonUnknownToHub, "the hub has dropped it after a restore"
	case foreign:
		kept.reason, kept.message = whyOtherHub, "it was deployed for another hub or a deleted Cluster"
	case o.record.Wanted.Lost, o.record.Wanted.Promised && !o.watched:
		kept.reason, kept.message = fleet.LeftoverReasonUnknownToHub, "the hub has no trace of its deletion, and may have been restored"
	default:
		return uninstallInOrder(o, handoff.Dropped)
	}
	// The record stands in for the release Secrets of this hub's leftovers. Otherwise only it and the copies are left.
	otherHub := kept.reason == whyOtherHub || kept.action == none && o.record.Removal.Reason == ""
	if len(o.releases) == 0 && (otherHub || o.objectsGone || o.record.Running.Release == "") {
		return decision{action: uninstall, reason: whyReleaseMissing}
	}
	return kept
}

func (o observation) isKept() bool { return o.state.removal.keptIn == o.session && !o.prune }

// backoffRemaining returns the time until an uninstall may run its hooks again.
func (o observation) backoffRemaining() time.Duration {
	if o.prune || o.record.Removal.HookFailures == 0 {
		return 0
	}
	return max(o.record.Removal.RetryAt.Sub(o.now), 0)
}

// recordIsProof reports whether the record is known to be about this hub. It then vouches even for an unsigned release.
func (o observation) recordIsProof() bool {
	return o.record.Running.Release != "" && (o.cause != "" || o.origin != "" && o.origin == o.record.Wanted.Origin)
}

func (b bundle) sawDeletion() bool {
	return b.record.Wanted.UID != "" && b.session.deleted.get(b.name) == b.record.Wanted.UID
}

// observeCause reads why the BundleDeployment is missing. A deletion event and an entry with its UID prove that this hub deleted
// it. Otherwise the decision also depends on the origin.
func observeCause(ctx context.Context, o *observation, maxAge time.Duration) (err error) {
	var removal handoff.Removal
	if o.cause = o.record.Removal.Cause; o.cause == "" {
		if removal, err = recordedRemoval(ctx, o.bundle, maxAge); err != nil {
			return err
		}
	}
	hasEntry := removal.UID != "" && removal.UID == o.record.Wanted.UID
	mayBeRestored := !o.watched && o.record.Wanted.Origin != ""
	if !hasEntry || mayBeRestored {
		if o.origin, err = o.session.origin(ctx, maxAge); err != nil {
			return fmt.Errorf("keeping the resources of %s: %w", o.name, err)
		}
	}
	switch cause := causeOf(removal, o.record.Wanted, o.origin); {
	case cause == "":
	case isOutdated(removal, o.record.Wanted):
		o.outdated = true
	case cause == handoff.Orphaned:
		o.cause = cause
	case differ(o.record.Wanted.Origin, o.origin):
		// The entry was restored into a new namespace, and the bundle may have been added again after that backup.
		o.outdated = true
	default:
		o.cause, o.record.Wanted.Decision = cause, removal.Decision
	}
	return nil
}

// recordedCause returns why the hub deleted the recorded BundleDeployment, or "" if it has no such entry.
func recordedCause(ctx context.Context, b bundle) (handoff.Cause, error) {
	removal, err := recordedRemoval(ctx, b, 0)
	if isOutdated(removal, b.record.Wanted) {
		return "", err
	}
	return causeOf(removal, b.record.Wanted, b.origin), err
}

// recordedRemoval returns the hub's entry for a bundle's name, or the zero value.
func recordedRemoval(ctx context.Context, b bundle, maxAge time.Duration) (handoff.Removal, error) {
	removals, err := b.session.lastRemovals.get(ctx, maxAge, func() (*corev1.ConfigMap, error) {
		return b.session.ConfigMap(ctx, b.session.Namespace, handoff.RemovalsConfigMap)
	})
	switch {
	case hub.AnswerOf(err) == hub.Missing, hub.AnswerOf(err) == hub.Forbidden:
		return handoff.Removal{}, nil
	case err != nil:
		return handoff.Removal{}, fmt.Errorf("reading ConfigMap %s/%s: %w", b.session.Namespace, handoff.RemovalsConfigMap, b.session.check(err))
	}
	if removal, ok := handoff.ParseRemoval(removals.Data[b.name]); ok {
		return removal, nil
	}
	return handoff.Removal{}, nil
}

// causeOf also accepts the entry of a successor that came and went while the agent was offline, but then retains volumes.
func causeOf(removal handoff.Removal, wanted record.Wanted, origin string) handoff.Cause {
	if removal.UID == "" { // the hub has no entry
		return ""
	}
	exact := removal.UID == wanted.UID
	successor := wanted.UID != "" && removal.Time > wanted.Created && !differ(wanted.Origin, origin)
	switch {
	case removal.Cause == handoff.Orphaned && (exact || successor || wanted.UID == ""):
		return handoff.Orphaned
	case removal.Cause == handoff.Deleted && exact:
		return handoff.Deleted
	case exact || successor:
		return handoff.Dropped
	}
	return ""
}

// removesAgent also recognizes the agent's release from when its Cluster had another name.
func (o observation) removesAgent() bool {
	return o.name == names.AgentBundle(o.session.Cluster) || o.record.Running.Agent ||
		slices.ContainsFunc(o.releases, func(d helmdeployer.Deployed) bool { return d.Agent })
}

// differ reports whether two values are known to differ.
func differ[T ~string](a, b T) bool { return a != "" && b != "" && a != b }

// confirmMissing returns nil only if the API server itself reports that the BundleDeployment does not exist, and neither its
// namespace nor its CRD is being deleted. Only the latter may have been read up to maxAge ago.
func confirmMissing(ctx context.Context, session *connection, name string, maxAge time.Duration) error {
	_, err := session.Deployment(ctx, session.Namespace, name)
	switch {
	case err == nil:
		return fmt.Errorf("BundleDeployment %s/%s still exists; the cache is stale", session.Namespace, name)
	case !hub.IsGone(err, fleet.BundleDeploymentResourceName, name):
		return fmt.Errorf("checking whether BundleDeployment %s/%s was deleted: %w", session.Namespace, name, session.check(err))
	}
	_, err = session.lastKeeps.get(ctx, maxAge, func() (struct{}, error) { return struct{}{}, session.Keeps(ctx, session.Namespace) })
	if err != nil {
		return fmt.Errorf("BundleDeployment %s/%s is missing; keeping its resources: %w", session.Namespace, name, session.check(err))
	}
	return nil
}

// releasesOf returns a bundle's verified releases, because anyone who can write Secrets can forge one. If there are none it
// returns the unverified ones, whose objects the deployer never deletes.
func (r *Reconciler) releasesOf(ctx context.Context, name string) (verified []helmdeployer.Deployed, err error) {
	releases, err := r.Deployer.List(ctx)
	if err != nil {
		return nil, fmt.Errorf("releases of %s: %w", name, err)
	}
	releases = slices.DeleteFunc(releases, func(d helmdeployer.Deployed) bool { return d.BundleID != name })
	for _, release := range releases {
		if ok, err := r.Deployer.Proven(ctx, release); err != nil {
			return nil, fmt.Errorf("checking whether this agent owns release %s/%s: %w", release.Namespace, release.Name, err)
		} else if ok {
			verified = append(verified, release)
		}
	}
	if len(verified) == 0 {
		return releases, nil
	}
	return verified, nil
}
