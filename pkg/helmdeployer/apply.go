package helmdeployer

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"helm.sh/helm/v3/pkg/release"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/rancher/fleet/pkg/helmdeployer/cluster"
	"github.com/rancher/fleet/pkg/helmdeployer/helmaction"
	"github.com/rancher/fleet/pkg/helmdeployer/history"
)

const defaultMaxHistory = 2

// act runs the chosen action and returns the deployed revision. unlock releases the lock of the release.
func (op *operation) act(chosen decision, unlock func()) (deployed *release.Release, err error) {
	if chosen.action == actionNone {
		if op.job.SkipUnchanged { // the attempt that stored the revision may not have got to syncNamespace
			if err := op.ensureNamespace(); err != nil {
				return nil, op.wrap(err)
			}
		}
		if op.isReencrypted() {
			version := map[string]string{deploymentIDAnnotation: op.job.DeploymentID, commitAnnotation: op.job.Commit}
			if err := op.d.annotateNewest(op.ctx, op.records, op.owner, version); err != nil {
				return nil, op.wrap(err)
			}
		}
		return op.records.Newest(), op.d.setOrigin(op.ctx, op.records, op.owner, op.job.Origin)
	}
	op.helm.Releases.MaxHistory = op.maxHistory()
	defer op.keepFailedRevisions().deletePostponed()
	before, err := op.snapshot()
	if err == nil {
		checkVolumes := func() error { return op.client.CheckReservedVolumes(op.rendered.Objects) }
		err = runSteps(checkVolumes, op.excludeFromPruning, op.adoptLeftNamespaces, op.preparePodSecurity)
	}
	if err != nil {
		return nil, op.classify(op.wrap(err), false)
	}
	op.client.UseNamespacesOf(op.rendered.Objects)
	if chosen.action == actionInstall {
		deployed, err = op.install()
	} else {
		deployed, err = op.upgrade()
	}
	if lost := op.records.Lost(); lost != nil {
		return nil, op.classify(op.wrap(lost), false)
	}
	if err != nil {
		return nil, op.rollback(op.wrap(err), before, unlock)
	}
	// Helm ignores a failure of an install's last write.
	if op.records.Stored(history.Key(deployed.Name, deployed.Version)) != deployed.Info.Status {
		if err := op.helm.Releases.Update(deployed); err != nil {
			return nil, op.classify(op.wrap(fmt.Errorf("it was deployed, but its Secret could not be written: %w", err)), false)
		}
	}
	return deployed, nil
}

// excludeFromPruning protects the objects that became hooks or whose file is now skipped, or with KeepDropped all that are dropped.
func (op *operation) excludeFromPruning() error {
	if op.state.isNew() {
		return nil
	}
	protected := op.rendered.Retained
	if op.job.KeepDropped {
		protected = op.droppedFrom
	}
	for _, revision := range slices.Compact(append(slices.Clone(op.state.failed), op.state.last, op.state.base())) {
		objects, err := protected(revision.Manifest)
		if err != nil {
			return err
		}
		infos, err := op.client.Infos(objects, true)
		if err != nil {
			return err
		}
		op.client.Retain(infos...)
	}
	return nil
}

// droppedFrom returns the objects of an earlier manifest that the bundle no longer declares.
func (op *operation) droppedFrom(manifest string) ([]*unstructured.Unstructured, error) {
	before, err := op.d.objectsOf(manifest, op.owner.Namespace)
	declared := byID(op.rendered.Objects)
	return slices.DeleteFunc(before, func(object *unstructured.Unstructured) bool { return declared[cluster.IDOf(object)] != nil }), err
}

func (op *operation) install() (*release.Release, error) {
	predecessors, err := op.findPredecessors()
	if err == nil {
		err = CheckClaims(op.rendered.Objects, predecessors)
	}
	if err != nil {
		return nil, err
	}
	run := func(request helmaction.Request) (*release.Release, error) { return op.helm.Install(op.ctx, request) }
	installed, err := op.runAdopting(run, release.HookPreInstall, release.HookPostInstall)
	if err != nil && len(predecessors) > 0 {
		old := predecessors[0]
		return nil, successorError{err, &ReleaseConflictError{Namespace: op.owner.Namespace, Name: old.Release, BundleID: old.Bundle}}
	}
	return installed, err
}

func (op *operation) upgrade() (*release.Release, error) {
	return op.runAdopting(op.helm.Upgrade, release.HookPreUpgrade, release.HookPostUpgrade)
}

// runAdopting runs an action with these hooks, unless it would take an existing object that the bundle may not have.
func (op *operation) runAdopting(run func(helmaction.Request) (*release.Release, error), events ...release.HookEvent) (*release.Release, error) {
	request := op.helmRequest()
	isRollback := op.job.Rollback && !op.state.isNew()
	request.TakeOwnership = op.job.helm().TakeOwnership || op.job.Agent || isRollback
	if !request.TakeOwnership {
		if err := op.checkNewHooks(events); err != nil {
			return nil, err
		}
	}
	deployed, err := run(request)
	// Helm checks ownership before it writes. Examining only its refusals saves a request for each object.
	if _, refused := errors.AsType[helmaction.OwnershipError](err); !refused {
		return deployed, err
	}
	if err := op.checkAdoption(err); err != nil {
		return nil, err
	}
	request.TakeOwnership = true
	return run(request)
}

func (op *operation) helmRequest() helmaction.Request {
	return helmaction.Request{Rendered: op.rendered, Values: op.values, Wait: op.wait()}
}

func (op *operation) wait() helmaction.Wait {
	return helmaction.Wait{ForReadiness: op.waits(), ForJobs: op.job.helm().WaitForJobs, Timeout: op.timeout()}
}

// waits reports whether to wait for readiness. The agent does not wait for its successor, which terminates it.
func (op *operation) waits() bool {
	return !op.job.Agent && (op.job.helm().TimeoutSeconds > 0 || op.job.helm().Atomic)
}

func (op *operation) timeout() time.Duration {
	if seconds := op.job.helm().TimeoutSeconds; seconds > 0 {
		return time.Duration(seconds) * time.Second
	}
	return cluster.HookTimeout
}

func (op *operation) maxHistory() int {
	if limit := op.job.helm().MaxHistory; limit > 0 {
		return limit
	}
	return defaultMaxHistory
}
