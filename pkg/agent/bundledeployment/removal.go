package bundledeployment

import (
	"cmp"
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/rancher/fleet/pkg/agent/bundledeployment/removal"
	"github.com/rancher/fleet/pkg/agent/hub"
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/handoff"
	"github.com/rancher/fleet/pkg/helmdeployer"
)

// removalFacts returns what has been observed so far about a missing BundleDeployment.
func (o observation) removalFacts() removal.Facts {
	return removal.Facts{
		Observation: o.removal, Bundle: o.name, Record: o.record, Cluster: o.session.Cluster, Origin: o.origin, Manual: o.manual,
		WasKept: o.state.removal.keptIn == o.session, Now: o.now,
		Pace: removal.Pace{
			Confirmation: o.pace.SecondLook, DependentGrace: 5 * o.pace.Handover, DependentPoll: o.pace.Unwatched, MaxObjectPoll: 5 * o.pace.Patience,
		},
	}
}

var removalActions = map[removal.Action]action{
	removal.None: none, removal.Wait: wait, removal.Keep: keep, removal.Uninstall: uninstall,
	removal.AwaitDependents: awaitDependents, removal.AwaitSuccessor: awaitSuccessor, removal.AwaitObjects: awaitObjects,
}

func decideRemoval(o observation) decision {
	d := removal.Decide(o.removalFacts())
	return decision{action: removalActions[d.Action], reason: d.Reason, message: d.Message, after: d.After}
}

func (r *Reconciler) observeRemoval(ctx context.Context, o *observation) (err error) {
	o.removal = removal.Observation{MissingSince: o.state.removal.missingSince, Watched: o.sawDeletion()}
	observePruneRequest(o, r.leftovers.currentRequest())
	seen := &o.removal
	seen.Unmanaged = !r.manages(o.record.Running.Release, o.record.Running.Agent)
	if seen.TakenOver, err = isTakenOver(ctx, o.bundle, r.Releases); seen.TakenOver || err != nil {
		return err
	}
	isConfirmedOnce := !seen.MissingSince.IsZero()
	switch known := o.removalFacts(); {
	case len(o.record.Terminating) > 0:
		seen.MissingSince = cmp.Or(seen.MissingSince, o.now)
		seen.Terminating, err = r.Releases.Terminating(ctx, o.record.Terminating)
		return err
	case known.BackoffRemaining() > 0, known.IsKept() && seen.Unmanaged:
		return nil
	case known.IsKept(): // a user may have uninstalled it
		return r.observeLeftover(ctx, o)
	case !isConfirmedOnce && seen.Watched && o.record.Wanted.Promised: // the event is the first confirmation
		seen.MissingSince = o.now
		return nil
	case !isConfirmedOnce:
		if err = confirmMissing(ctx, o.session, o.name, 0); err == nil {
			seen.MissingSince = o.now
		}
		return err
	}
	overdue := o.now.Sub(seen.MissingSince) - r.Pace.SecondLook
	if overdue < 0 { // requeued before the second confirmation is due
		return nil
	}
	// It can use what was read for another bundle, if that was recent and after this one's wait.
	maxAge := min(overdue, r.Pace.SecondLook)
	if err := confirmMissing(ctx, o.session, o.name, maxAge); err != nil {
		seen.MissingSince = time.Time{}
		return err
	}
	if err := observeCause(ctx, o, maxAge); err != nil {
		return err
	}
	seen.Dependents = r.observeDependents(o.bundle)
	if !o.removalFacts().RecordSuffices() {
		err = r.observeReleases(ctx, o)
	}
	seen.Successor = successorOf(o.bundle, seen.Releases)
	return err
}

func observePruneRequest(o *observation, request string) {
	o.removal.Request = request
	if !removal.IsLeftover(&o.record) {
		return
	}
	id, skipHooksID := removal.LeftoverIDs(o.name, o.record)
	isNew := request != o.state.removal.request
	o.removal.SkipHooks = removal.IsRequested(request, skipHooksID)
	o.removal.Prune = isNew && (o.removal.SkipHooks || removal.IsRequested(request, id))
}

func (r *Reconciler) observeDependents(b bundle) (found []removal.Dependent) {
	for _, name := range removal.DependentsOf(r.records, b.name) {
		other, bd := r.records.Get(name), b.session.get(name)
		staysAsLeftover := bd == nil && r.states.get(name).removal.keptIn != nil
		switch {
		case staysAsLeftover:
		case bd == nil && removal.AwaitsSuccessor(&other): // its successor may need this bundle's successor
		case len(other.Terminating) > 0:
			found = append(found, removal.Dependent{Name: name, Removed: true, Terminating: &other.Terminating[0]})
		case bd == nil || bd.DeletionTimestamp != nil:
			found = append(found, removal.Dependent{Name: name, Removed: true})
		case other.Running.Release != "":
			found = append(found, removal.Dependent{Name: name})
		}
	}
	return found
}

func (r *Reconciler) observeReleases(ctx context.Context, o *observation) (err error) {
	o.removal.Releases, err = removal.ReleasesOf(ctx, r.Releases, o.name)
	o.removal.Unreadable = r.Releases.IsUnreadable(releaseOf(o.record.Running.Release).Namespace)
	return err
}

func (r *Reconciler) observeLeftover(ctx context.Context, o *observation) (err error) {
	if err := r.observeReleases(ctx, o); err != nil || len(o.removal.Releases) > 0 || o.removal.Unreadable {
		return err
	}
	running := o.record.Running
	if removal.IsChangedLeftover(&o.record) { // its objects may all differ from the recorded ones
		o.manual, err = readManualChange(ctx, r.Releases, running.Release)
		o.removal.ObjectsGone = !o.manual.Unowned
	} else if len(running.Objects) > 0 {
		var found bool
		found, err = r.Releases.HasObjects(ctx, helmdeployer.OwnerOf(o.name, running.Options, running.Agent), running.Objects.Unpack())
		o.removal.ObjectsGone = !found
	}
	return err
}

func (b bundle) sawDeletion() bool {
	return b.record.Wanted.UID != "" && b.session.deleted.get(b.name) == b.record.Wanted.UID
}

// observeCause reads why the BundleDeployment is missing. A deletion event and an entry with its UID prove that this hub deleted
// it. Otherwise the decision also depends on the origin.
func observeCause(ctx context.Context, o *observation, maxAge time.Duration) (err error) {
	var entry handoff.Removal
	// An older agent has taken a removal with keepResources for that of a namespace.
	mayKeepResources := o.record.Removal.Reason == fleet.LeftoverReasonNamespaceDeleted
	if o.removal.Cause = o.record.Removal.Cause; o.removal.Cause == "" || mayKeepResources {
		if entry, err = recordedRemoval(ctx, o.bundle, maxAge); err != nil {
			return err
		}
	}
	if mayKeepResources && !entry.KeepResources {
		entry = handoff.Removal{}
	}
	hasEntry := entry.UID != "" && entry.UID == o.record.Wanted.UID
	mayBeRestored := !o.removal.Watched && o.record.Wanted.Origin != ""
	if !hasEntry || mayBeRestored {
		if o.origin, err = o.session.origin(ctx, maxAge); err != nil {
			return fmt.Errorf("keeping the resources of %s: %w", o.name, err)
		}
	}
	cause := removal.CauseOf(entry, o.record.Wanted, o.origin)
	o.removal.KeepResources = cause != "" && entry.KeepResources
	switch {
	case cause == "":
	case removal.IsOutdated(entry, o.record.Wanted):
		o.removal.Outdated = true
	case cause == handoff.Orphaned:
		o.removal.Cause = cause
	case differ(o.record.Wanted.Origin, o.origin):
		// The entry was restored into a new namespace, and the bundle may have been added again after that backup.
		o.removal.Outdated = true
	default:
		o.removal.Cause = cause
		o.record.Wanted.Decision = entry.Decision
	}
	return nil
}

// recordedCause returns why the hub deleted the recorded BundleDeployment, or "" if it has no such entry.
func recordedCause(ctx context.Context, b bundle) (handoff.Cause, error) {
	entry, err := recordedRemoval(ctx, b, 0)
	if removal.IsOutdated(entry, b.record.Wanted) {
		return "", err
	}
	return removal.CauseOf(entry, b.record.Wanted, b.origin), err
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
	if entry, ok := handoff.ParseRemoval(removals.Data[b.name]); ok {
		return entry, nil
	}
	return handoff.Removal{}, nil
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
