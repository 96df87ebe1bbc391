package helmdeployer

import (
	"cmp"
	"errors"
	"fmt"

	"helm.sh/helm/v3/pkg/kube"
	"helm.sh/helm/v3/pkg/release"
	"helm.sh/helm/v3/pkg/storage/driver"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/cli-runtime/pkg/resource"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/common/names"
	"github.com/rancher/fleet/pkg/common/shortcause"
	"github.com/rancher/fleet/pkg/helmdeployer/cluster"
	"github.com/rancher/fleet/pkg/helmdeployer/helmaction"
	"github.com/rancher/fleet/pkg/helmdeployer/history"
)

var errRollbackFailed = errors.New("the failed deployment could not be rolled back")

// snapshot records which objects existed before an atomic install. Only the others may be deleted if it fails.
type snapshot struct {
	missing kube.ResourceList
	adopted bool
}

// isAtomic excludes the agent's own bundle: a rollback would terminate the agent.
func (op *operation) isAtomic() bool { return op.job.helm().Atomic && !op.job.Agent }

func (op *operation) snapshot() (before snapshot, err error) {
	if !op.isAtomic() || op.state.deployed != nil {
		return before, nil
	}
	err = op.visitLive(func(info *resource.Info, declared, live metav1.Object) error {
		if live != nil {
			before.adopted = true
		} else if !names.HasKeepPolicy(declared) {
			before.missing.Append(info)
		}
		return nil
	})
	return before, err
}

// visitLive reads the rendered objects from the cluster. live is nil for one that does not exist.
func (op *operation) visitLive(visit func(info *resource.Info, declared, live metav1.Object) error) error {
	op.client.Define(op.rendered.Objects)
	infos, err := op.client.Infos(op.rendered.Objects, false)
	if err != nil {
		return err
	}
	for i, info := range infos {
		live, err := cluster.Live(info)
		if err == nil {
			err = visit(info, op.rendered.Objects[i], live)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// rollback reverts a failed attempt if helm.atomic is set, and returns the error to report.
func (op *operation) rollback(failure error, before snapshot, unlock func()) error {
	target := op.state.deployed // preferred, because a failed rollback marks a failed upgrade as superseded
	if target == nil {
		target = newestWith(revisionsOf(op.records), release.StatusDeployed, release.StatusSuperseded)
	}
	facts := failureFacts{
		atomic: op.isAtomic(), canceled: op.ctx.Err() != nil, started: op.records.Newest() != op.state.last,
		hadRevision: op.state.last != nil, canRollBack: target != nil, renamed: len(op.previous) > 0, adopted: before.adopted,
	}
	chosen := decideRollback(facts)
	releaseLog(op.owner).Debugf("After the failure, %s: %s", chosen.action, chosen.reason)
	if chosen.action == actionRollback {
		op.retainMovingObjects(target)
	}
	op.client.Receivers = nil // another bundle must not make the rollback fail
	if hookErr := op.client.HookError(); hookErr != nil {
		failure = shortcause.With(failure, cmp.Or(shortcause.Of(hookErr), hookErr.Error()))
	}
	var outcome string
	var err error
	switch chosen.action {
	case actionRollback:
		outcome, err = "rolled back due to atomic being set", op.rollBackTo(target)
	case actionUninstall:
		outcome, err = "uninstalled due to atomic being set", op.uninstallAttempt()
	case actionDeleteCreated:
		outcome, err = "uninstalled due to atomic being set, except for pre-existing resources", op.deleteCreated(before.missing)
		if err == nil && facts.renamed {
			unlock() // the previous releases have their own locks
			outcome, err = "rolled back due to atomic being set, to the bundle's previous release", op.restorePrevious()
		}
	default:
		if !facts.started && !facts.canceled {
			failure = withCleanupError(failure, op.revertNamespace())
		}
		return op.classify(failure, facts.atomic && facts.started && !facts.canceled)
	}
	// Last, because the hooks of the failed version may need its level.
	if err = errors.Join(err, op.revertNamespace()); err != nil {
		failure = shortcause.With(failure, shortcause.Of(failure)+" (helm.atomic could not undo it)")
		return op.classify(errors.Join(failure, err), true)
	}
	failure = shortcause.With(failure, shortcause.Of(failure)+" (undone by helm.atomic)")
	return op.classify(fmt.Errorf("release %s failed, and has been %s: %w", op.owner.Name, outcome, failure), true)
}

// withCleanupError adds only the text of a later error, so that the first one still decides about the retry.
func withCleanupError(failure, cleanup error) error {
	if cleanup == nil {
		return failure
	}
	return fmt.Errorf("%w; %s", failure, cleanup.Error())
}

// retainMovingObjects keeps a rollback from pruning an object of an earlier failed attempt that another bundle may declare.
// That bundle can adopt it afterwards.
func (op *operation) retainMovingObjects(target *release.Release) {
	if len(op.client.Strays) > 0 {
		restored, _ := servedObjects(op.client, target.Manifest) // the rollback reports the error
		op.client.RetainDeclaredElsewhere(op.client.Strays.Difference(restored))
	}
}

func (op *operation) rollBackTo(target *release.Release) error {
	if err := op.d.verify(op.ctx, op.owner, target); err != nil {
		return fmt.Errorf("the release is not rolled back: %w", err)
	}
	op.client.AllowUnknownFields = true
	if err := op.helm.Rollback(target.Version, op.wait()); err != nil {
		return fmt.Errorf("an error occurred while rolling back the release: %w", err)
	}
	return nil
}

func (op *operation) uninstallAttempt() error {
	attempt := op.records.Newest()
	if err := op.helm.Uninstall(helmaction.Hooks{Timeout: op.timeout()}); err != nil {
		return fmt.Errorf("an error occurred while uninstalling the release: %w", err)
	}
	deleteReusableHooks(op.client, op.owner, attempt)
	return nil
}

func (op *operation) deleteCreated(created kube.ResourceList) error {
	if _, errs := op.client.DeleteWithPropagationPolicy(created, metav1.DeletePropagationBackground); len(errs) > 0 {
		return fmt.Errorf("removing the resources created by release %s: %w: %w", op.owner.Name, errRollbackFailed, errors.Join(errs...))
	}
	return nil
}

// restorePrevious applies the bundle's previous releases again, because the failed attempt took over some of their objects.
func (op *operation) restorePrevious() error {
	var errs []error
	for _, other := range op.previous {
		owner, revision := op.d.trusted.newest(other.Namespace, other.Name)
		if revision == 0 {
			owner = op.owner
			owner.Namespace, owner.Name, owner.Target = other.Namespace, other.Name, ""
		}
		_, err := op.d.correct(op.ctx, op.safeguards, owner, fleet.CorrectDrift{}, correction{overwrittenBy: op.records.Newest().Manifest, pick: deployedRevision})
		switch {
		case err == nil, errors.Is(err, driver.ErrReleaseNotFound):
		case errors.Is(err, ErrForeign): // no retry can fix that
			errs = append(errs, err)
		default:
			errs = append(errs, fmt.Errorf("the bundle's previous release %s: %w: %w", other.Name, errRollbackFailed, err))
		}
	}
	return errors.Join(errs...)
}

func deployedRevision(records *history.Records) (*release.Release, error) {
	if deployed := stateOf(revisionsOf(records)).deployed; deployed != nil {
		return deployed, nil
	}
	return nil, driver.ErrReleaseNotFound
}
