package helmdeployer

import (
	"errors"
	"fmt"
	"slices"

	"helm.sh/helm/v3/pkg/release"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/cli-runtime/pkg/resource"

	"github.com/rancher/fleet/pkg/helmdeployer/cluster"
)

// examineHooks reads the objects that have the names of new hooks. It checks those that are about to run with one of the events,
// and notes the earlier runs that a new installation must delete.
func (op *operation) examineHooks(events []release.HookEvent, takesOwnership bool) error {
	for _, hook := range op.rendered.Hooks {
		runs := slices.ContainsFunc(events, func(event release.HookEvent) bool { return hasEvent(hook, event) })
		needsCheck := runs && !takesOwnership && !hasHook(op.ownRevisions(), hook.Kind, hook.Name)
		needsNewRun := op.state.isNew() && reusesEarlierRun(hook)
		if hook.Name == "" || !needsCheck && !needsNewRun {
			continue
		}
		infos, _ := servedObjects(op.client, hook.Manifest) // running the hook reports the error
		for _, info := range infos {
			live, err := cluster.Live(info)
			if err != nil && !apierrors.IsForbidden(err) { // what cannot be read is not deleted either
				return err
			}
			if live == nil {
				continue
			}
			if needsNewRun && cluster.IsSucceededHook(live) {
				op.earlierRuns.Append(info)
			} else if needsCheck {
				if err := op.checkHookName(info, live); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// checkHookName refuses a hook that has the name of a user's object, which Helm would delete to make room for it. The guard
// protects the objects of releases.
func (op *operation) checkHookName(info *resource.Info, live metav1.Object) error {
	namespace, owner := cluster.Owner(live)
	isOurs := namespace == op.owner.Namespace && owner == op.owner.Name
	if owner != "" && !isOurs {
		return cluster.RetainedSecretError(live) // no hook has run yet, so the retry after its deletion comes sooner
	}
	if isOurs || live.GetAnnotations()[release.HookAnnotation] != "" || belongsToNobody(liveID(info), live) {
		return nil
	}
	return op.objectConflict(liveID(info), Owner{})
}

// reusesEarlierRun reports whether a hook takes the result of an existing Job or Pod for its own. Without a delete policy, Helm
// assumes before-hook-creation. A test always runs afresh.
func reusesEarlierRun(hook *release.Hook) bool {
	isDeletedFirst := len(hook.DeletePolicies) == 0 || slices.Contains(hook.DeletePolicies, release.HookBeforeHookCreation)
	isOnlyTest := slices.Equal(hook.Events, []release.HookEvent{release.HookTest})
	return (hook.Kind == "Job" || hook.Kind == "Pod") && !isDeletedFirst && !isOnlyTest
}

// deleteEarlierRuns must precede the first revision. From then on nothing shows which installation has run a hook, and an
// interrupted attempt would resume it.
func (op *operation) deleteEarlierRuns() error {
	runs := op.earlierRuns
	if op.earlierRuns = nil; len(runs) == 0 {
		return nil
	}
	if _, errs := op.client.Delete(runs); len(errs) > 0 {
		return fmt.Errorf("a hook of an earlier installation must be deleted to run again: %w", errors.Join(errs...))
	}
	return op.client.WaitForDelete(runs, op.timeout())
}
