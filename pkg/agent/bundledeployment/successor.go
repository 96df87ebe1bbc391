package bundledeployment

// This file hands a whole release over from a removed bundle to another that names it. handover.go does that for single objects.

import (
	"context"
	"fmt"
	"slices"

	"github.com/rancher/fleet/pkg/agent/bundledeployment/removal"
	"github.com/rancher/fleet/pkg/agent/record"
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/handoff"
	"github.com/rancher/fleet/pkg/helmdeployer"
	"github.com/rancher/fleet/pkg/helmdeployer/history"
)

// maxHandoverWaits is how often a release conflict is postponed before it is reported. In a handover, the hub creates the new
// BundleDeployment before it deletes the old one. Only the report is delayed: nothing is installed or deleted when this expires.
const maxHandoverWaits = 5

// successorOf returns a bundle that names one of a removed bundle's releases, and is not installed there yet, or "". listed are its
// releases besides the recorded one.
func successorOf(b bundle, listed []helmdeployer.Deployed) string {
	var releases []history.ID
	for _, release := range listed {
		releases = append(releases, history.ID{Namespace: release.Namespace, Name: release.Name})
	}
	if recorded := releaseOf(b.record.Running.Release); recorded.Name != "" {
		releases = append(releases, recorded)
	}
	var successors []string
	for _, bd := range b.session.all() {
		isAwaited := func(release history.ID) bool {
			return handoff.NamesRelease(bd, release.Namespace+"/"+release.Name) && !hasInstalled(b.session, bd.Name, release)
		}
		if bd.DeletionTimestamp == nil && slices.ContainsFunc(releases, isAwaited) {
			successors = append(successors, bd.Name)
		}
	}
	if len(successors) == 0 {
		return ""
	}
	return slices.Min(successors) // the order of the cache must not change the status
}

// releaseOf returns a release's ID without its revision. It is zero for an invalid one.
func releaseOf(releaseID string) history.ID {
	id, _ := history.ParseID(releaseID)
	return history.ID{Namespace: id.Namespace, Name: id.Name}
}

func releaseFor(bundle string, options fleet.BundleDeploymentOptions) history.ID {
	return history.ID{Namespace: handoff.ReleaseNamespace(options), Name: handoff.ReleaseName(bundle, options)}
}

func hasInstalled(session *connection, bundle string, release history.ID) bool {
	_, status := session.latest(bundle)
	return status != nil && isInstalled(*status) && releaseOf(status.Release) == release
}

// leftoverOf returns the release that a record lists as a leftover, or the zero value.
func leftoverOf(r *record.Record) history.ID {
	return history.ID{Namespace: r.Removal.Namespace, Name: r.Removal.Release}
}

// isTakenOver reports whether another bundle has installed a leftover's release, and the leftover has no other.
func isTakenOver(ctx context.Context, b bundle, helm helmdeployer.Interface) (bool, error) {
	release := leftoverOf(&b.record)
	isInstalledBy := func(bd *fleet.BundleDeployment) bool { return hasInstalled(b.session, bd.Name, release) }
	staysListed := release.Name != "" && !removal.AwaitsSuccessor(&b.record) // that wait ends with an uninstall
	if !staysListed || !slices.ContainsFunc(b.session.all(), isInstalledBy) {
		return false, nil
	}
	listed, err := helm.List(ctx) // a restored status names a release too
	if err != nil {
		return false, fmt.Errorf("releases of %s: %w", b.name, err)
	}
	hasOwn := slices.ContainsFunc(listed, func(r helmdeployer.Deployed) bool { return r.BundleID == b.name })
	return !hasOwn && slices.ContainsFunc(listed, func(r helmdeployer.Deployed) bool {
		return r.Namespace == release.Namespace && r.Name == release.Name && hasInstalled(b.session, r.BundleID, release)
	}), nil
}

// requeueHandovers follows a reconcile. before is the record at its start.
func (r *Reconciler) requeueHandovers(b bundle, before record.Record) {
	if b.done&(adopt|install|upgrade) != 0 { // its release may have been a leftover
		release := releaseFor(b.name, b.bd.Spec.Options)
		if r.ReleaseUsed != nil {
			r.ReleaseUsed(release.Namespace, release.Name)
		}
		leftovers := r.records.Bundles(func(other *record.Record) bool { return leftoverOf(other) == release })
		r.Look(slices.DeleteFunc(leftovers, func(name string) bool { return name == b.name })...) // its own retry has a backoff
	}
	switch {
	case b.done&(install|upgrade|uninstall) != 0: // it may have taken a release over, or will not any more
		r.Look(r.records.Bundles(removal.AwaitsSuccessor)...)
	case removal.AwaitsSuccessor(&b.record) && !removal.AwaitsSuccessor(&before):
		r.requeuer.enqueueConflicts(b.name)
		r.Look(beingRemoved(r.records, b.session, before.DependsOn)...)
	}
}

// handoverWait is a release conflict that is not reported yet, because the other bundle may be about to be removed.
type handoverWait struct {
	conflict *helmdeployer.ReleaseConflictError
}

func (w handoverWait) Error() string {
	return fmt.Sprintf("waiting briefly, in case bundle %.120s hands release %s/%s over", w.conflict.BundleID, w.conflict.Namespace, w.conflict.Name)
}

// mayAwaitHandover is false for a conflict about single objects, and for one that has lasted.
func (o observation) mayAwaitHandover(conflict *helmdeployer.ReleaseConflictError) bool {
	isOwnRelease := releaseFor(o.name, o.bd.Spec.Options) == history.ID{Namespace: conflict.Namespace, Name: conflict.Name}
	last := o.state.failure
	hasLasted := last.inputs == o.inputs() && last.postponements >= maxHandoverWaits
	return isOwnRelease && !hasLasted && !o.hasDeployedReason(fleet.BundleDeploymentReasonReleaseConflict)
}
