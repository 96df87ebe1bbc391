package bundledeployment

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/rancher/fleet/pkg/agent/bundledeployment/removal"
	"github.com/rancher/fleet/pkg/agent/record"
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/helmdeployer"
	"github.com/rancher/fleet/pkg/helmdeployer/history"

	hubdecision "github.com/rancher/fleet/pkg/bundle/decision"
	"github.com/rancher/fleet/pkg/bundle/handoff"
	"github.com/rancher/fleet/pkg/common/safetext"
	"github.com/rancher/fleet/pkg/status/bdstatus"
)

// adoption is what the adopt action needs to bring the record, the status and the release in line.
type adoption struct {
	// deleted is set if the recorded BundleDeployment was deleted, rather than lost in a restore.
	deleted bool
	// keepResources is set if the hub has recorded that option with the deletion.
	keepResources bool
	// removal is the hub's decision to delete it, if there is one.
	removal hubdecision.Decision
	// overtaken is set if the previously wanted version was partly applied.
	overtaken bool
	// found is a release that is newer than the record, and foundOrigin its origin.
	found       record.Running
	foundOrigin string
	// copies is the generation of the cluster's downstreamResources. It is 0 unless the hub has lost the last decision.
	copies int64
}

// needsAdoption reports whether the record differs from the BundleDeployment or its status.
func (b bundle) needsAdoption() bool {
	wanted, running := b.record.Wanted, b.record.Running
	if b.done&adopt != 0 || b.bd.DeletionTimestamp != nil && b.bd.UID == wanted.UID {
		return false
	}
	holdHasEnded := (wanted.Held || wanted.Lost) && b.isConfirmed(running)
	recordDiffers := b.wanted(wanted.Origin) != wanted || b.record.Removal != record.Removal{}
	namesOtherRelease := isInstalled(b.status) && b.status.Release != running.Release
	statusDiffers := b.status.LostDecision != lostDecision(wanted) || namesOtherRelease || b.statusIsBehind(running)
	return holdHasEnded || recordDiffers || statusDiffers
}

func (b bundle) statusIsBehind(running record.Running) bool {
	if b.oldHub && b.status.AppliedDeploymentID != "" {
		return false
	}
	return running.DeploymentID != "" && !equality.Semantic.DeepEqual(b.status.Running, running.Version())
}

// isConfirmed is also true for a hub that could never confirm.
func (b bundle) isConfirmed(running record.Running) bool {
	return b.oldHub || handoff.IsConfirmed(b.bd, running.Version())
}

// wanted returns the record of the current BundleDeployment, with the hold unchanged.
func (b bundle) wanted(origin string) record.Wanted {
	last := b.record.Wanted
	source, _ := handoff.SourceOf(b.bd)
	wanted := record.Wanted{
		UID: b.bd.UID, Created: b.bd.CreationTimestamp.Unix(), Generation: b.bd.Generation, DeploymentID: b.bd.Spec.DeploymentID,
		Source: source, Decision: last.Decision, Lost: last.Lost,
		Promised: b.promised || last.Promised && last.UID == b.bd.UID,
		Origin:   origin, Workspace: b.session.Workspace, Cluster: b.session.Cluster,
		Held: last.Held, Attempted: last.Attempted, Suspended: suspension(b.bd) != "", CorrectDrift: last.CorrectDrift,
	}
	if offered := hubdecision.Of(b.bd); offered.At > 0 {
		wanted.Offered = offered.Name()
	}
	if !last.Held {
		wanted.CorrectDrift = ptr.Deref(b.bd.Spec.CorrectDrift, fleet.CorrectDrift{})
	}
	return wanted
}

func (r *Reconciler) observeAdoption(ctx context.Context, o *observation) error {
	if err := r.observeRecordedRelease(ctx, o); err != nil {
		return err
	}
	return r.observeCopiesAfterRestore(ctx, o)
}

// observeRecordedRelease finds out what has happened to the release since the record was written.
func (r *Reconciler) observeRecordedRelease(ctx context.Context, o *observation) (err error) {
	last := o.record
	o.adoption = &adoption{deleted: last.Removal.Cause != "", keepResources: last.Removal.KeepResources}
	if last.Wanted.Decision.IsRemoval() {
		o.adoption.removal = last.Wanted.Decision
	}
	if last.Wanted.UID != o.bd.UID {
		if o.origin, err = o.session.origin(ctx, 0); err != nil {
			return err
		}
	}
	if differ(last.Wanted.UID, o.bd.UID) && !o.adoption.deleted {
		entry, err := recordedRemoval(ctx, o.bundle, 0)
		if err != nil {
			return err
		}
		if removal.CauseOf(entry, last.Wanted, o.origin) == "" {
			o.adoption.deleted = o.sawDeletion() && !differ(last.Wanted.Origin, o.origin)
		} else if !removal.IsOutdated(entry, last.Wanted) {
			o.adoption.deleted, o.adoption.removal = true, entry.Decision
			o.adoption.keepResources = entry.KeepResources
		}
	}
	if attempted := last.Wanted.DeploymentID; !last.Wanted.Held && differ(attempted, last.Running.DeploymentID) && attempted != o.bd.Spec.DeploymentID {
		o.adoption.overtaken, err = r.Releases.Overtaken(ctx, last.Running.Release)
		if err != nil && !errors.Is(err, helmdeployer.ErrNoRelease) && r.manages(last.Running.Release, o.agent) {
			return err
		}
	}
	if last.Wanted.UID == "" {
		if err := r.findForeignRelease(ctx, o); err != nil || o.adoption.found.DeploymentID != "" {
			return err
		}
	}
	if !isInstalled(o.status) || o.status.Release == last.Running.Release {
		return nil
	}
	// An older agent deployed it, or this one exited before it wrote the record. A later step reports an unreadable release.
	applied := o.status.AppliedDeploymentID
	release, _ := r.loadRelease(ctx, o.bundle)
	if release == nil || differ(release.DeploymentID, applied) || !isNewer(*release, last.Running) {
		return nil
	}
	found := o.running(*release, applied)
	if reported := o.status.Running; reported != nil && reported.DeploymentID == applied {
		found.RunningVersion = *reported
	}
	found.ValuesFromHash, found.Warnings = o.status.ValuesFromHash, bdstatus.DeployWarnings(o.status.Warnings)
	o.adoption.found, o.adoption.foundOrigin = found, release.Origin
	return nil
}

// findForeignRelease looks for a release without a record that was deployed for another hub. A restored status may not name it.
func (r *Reconciler) findForeignRelease(ctx context.Context, o *observation) error {
	releases, err := r.initialReleases.get(ctx, r.Releases)
	if err != nil {
		return err
	}
	for _, listed := range releases {
		if listed.BundleID != o.name || !differ(listed.Origin, o.origin) {
			continue
		}
		options := fleet.BundleDeploymentOptions{
			DefaultNamespace: listed.Namespace, Helm: &fleet.HelmOptions{ReleaseName: listed.Name}, ServiceAccount: listed.ServiceAccount,
			KeepResources: listed.KeepResources, DeleteNamespace: listed.DeleteNamespace,
		}
		release, err := r.Releases.Current(ctx, helmdeployer.OwnerOf(o.name, options, o.agent))
		if err != nil && !errors.Is(err, helmdeployer.ErrNoRelease) && !errors.Is(err, history.ErrUnreadable) {
			return fmt.Errorf("release %s/%s: %w", listed.Namespace, listed.Name, err)
		}
		if err == nil && release.Signed && release.BundleID == o.name && release.DeploymentID != "" && differ(release.Origin, o.origin) {
			o.adoption.found, o.adoption.foundOrigin = o.running(release, release.DeploymentID), release.Origin
			o.adoption.found.Options = options
		}
	}
	return nil
}

func isNewer(release helmdeployer.Release, running record.Running) bool {
	id, _ := history.ParseID(release.ID)
	recorded, err := history.ParseID(running.Release)
	return err != nil || release.AppliedAt.Truncate(time.Second).After(running.AppliedAt.Time) ||
		id.Namespace == recorded.Namespace && id.Name == recorded.Name && id.Revision > recorded.Revision
}

// running returns the record of a release.
func (o observation) running(release helmdeployer.Release, deploymentID string) record.Running {
	commit, options := release.Commit, record.OptionsOf(o.bd.Spec.Options)
	var rollbacks handoff.Source
	switch source, ok := handoff.SourceOf(o.bd); {
	case deploymentID != o.bd.Spec.DeploymentID: // the options are those of another version
		id, _ := history.ParseID(release.ID)
		options.DefaultNamespace, options.TargetNamespace, options.Helm = id.Namespace, "", &fleet.HelmOptions{ReleaseName: id.Name}
	case ok:
		commit, rollbacks = source.Commit, source
	case deploymentID == o.record.Running.DeploymentID: // the commit label may have moved on
		commit = o.record.Running.Commit
	}
	return record.Running{
		RunningVersion: fleet.RunningVersion{
			DeploymentID: deploymentID, ChartVersion: safetext.Printable(release.ChartVersion, 256), Commit: safetext.Printable(commit, 64),
			AppliedAt: metav1.Unix(cmp.Or(release.AppliedAt, o.now).Unix(), 0), Rollbacks: rollbacks.Rollbacks, Rejected: rollbacks.Rejected,
			ChartDigest: safetext.Printable(release.ChartDigest, 128),
		},
		Release: release.ID, Agent: o.agent, Options: options, Objects: record.Pack(release.Refs()),
		AwaitsJobs: true, OldJobsUntil: o.oldJobsUntil(),
	}
}

// adopted returns the record that matches the BundleDeployment, and decides whether to hold. It is a pure function.
func adopted(o observation) record.Record {
	last, running := o.record.Wanted, o.record.Running
	if found := o.adoption.found; found.DeploymentID != "" {
		running, last.Origin = found, cmp.Or(last.Origin, o.adoption.foundOrigin)
		last.Decision = hubdecision.Unstamped(found.DeploymentID) // the recorded one is older than this release
	} else if o.adoption.deleted && running.DeploymentID != "" {
		running.Deleted = true
	}
	wanted := o.wanted(o.origin)
	if last.UID == wanted.UID {
		wanted.Origin = o.record.Wanted.Origin
	}
	if o.adoption.overtaken && o.adoption.found.DeploymentID == "" {
		wanted.Attempted = last.DeploymentID
	}
	if wanted.Decision = lastDecision(last, running); o.adoption.deleted {
		wanted.Decision = o.adoption.removal
	}
	offered := hubdecision.Parse(o.bd.Annotations[hubdecision.Annotation])
	wanted.Lost = !o.agent && !o.isConfirmed(running) && hubHasLost(wanted.Decision, offered, last, wanted)
	wanted.Held = wanted.Lost && (cmp.Or(wanted.Attempted, running.DeploymentID) != wanted.DeploymentID || o.hasOtherCopies())
	if !wanted.Lost {
		if wanted.Decision = offered; wanted.Offered == "" {
			wanted.Decision = hubdecision.Decision{}
		}
		wanted.Decision.Follows = ""
	}
	if wanted.CorrectDrift = last.CorrectDrift; !wanted.Held {
		wanted.Attempted, wanted.CorrectDrift = "", ptr.Deref(o.bd.Spec.CorrectDrift, fleet.CorrectDrift{})
	}
	keepsObjects := wasKept(running) || running.Deleted && o.adoption.keepResources
	if wanted.DeploymentID == running.DeploymentID && running.DeploymentID != "" {
		running.Options = record.OptionsOf(o.bd.Spec.Options)
	}
	running.Options.KeepResources = running.Options.KeepResources || keepsObjects
	return record.Record{Wanted: wanted, Running: running, Health: o.record.Health}
}

// wasKept reports whether a bundle was deleted with keepResources, and has returned before the agent could forget its release. Its
// objects stay all the same, or the result would depend on whether the agent was connected in between.
func wasKept(running record.Running) bool { return running.Deleted && running.Options.KeepResources }

// adopt updates the record, and assigns a release of another hub to this one without a new revision.
func (r *Reconciler) adopt(ctx context.Context, o observation) result {
	next := adopted(o)
	if o.adoption.deleted && wasKept(next.Running) {
		if err := r.copies.Keep(ctx, o.name); err != nil {
			return result{err: err}
		}
	}
	origin := next.Wanted.Origin
	hasOtherOrigin := differ(o.record.Wanted.Origin, origin) || differ(o.adoption.foundOrigin, origin)
	if hasOtherOrigin && next.Running.DeploymentID != "" {
		// The record comes first, because the release's origin may be the only sign of a restore. It also suffices for an uninstall.
		if err := r.records.Save(ctx, o.name, next); err != nil {
			return result{err: err}
		}
		if err := r.Releases.Inherit(ctx, helmdeployer.OwnerOf(o.name, next.Running.Options, o.agent), origin); err != nil {
			o.log().Warnf("Failed to store the new origin in the release: %v", err)
		}
	}
	if next.Wanted.Held && !o.record.Wanted.Held {
		o.log().Warn("Holding the release: the hub does not know its last decision, as after a restore")
	}
	if o.session.deleted.get(o.name) != o.bd.UID {
		o.session.deleted.delete(o.name)
	}
	return result{record: &next}
}

// initialReleases lists the releases once. Those that are deployed later get a record.
type initialReleases struct {
	mu       sync.Mutex
	listed   bool
	releases []helmdeployer.Deployed
}

func (i *initialReleases) get(ctx context.Context, releases helmdeployer.Interface) (_ []helmdeployer.Deployed, err error) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if !i.listed {
		// An agent with restricted permissions finds none.
		if i.releases, err = releases.List(ctx); err != nil && !apierrors.IsForbidden(err) {
			return nil, fmt.Errorf("listing the releases: %w", err)
		}
		i.listed = true
	}
	return i.releases, nil
}
