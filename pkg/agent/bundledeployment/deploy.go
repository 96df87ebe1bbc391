package bundledeployment

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/rancher/fleet/pkg/agent/helmrun"
	"github.com/rancher/fleet/pkg/agent/metrics"
	"github.com/rancher/fleet/pkg/agent/record"
	"github.com/rancher/fleet/pkg/helmdeployer"
)

// deploy installs or upgrades the release.
func (r *Reconciler) deploy(ctx context.Context, o observation, d decision) result {
	job, err := r.downloadJob(ctx, o)
	job.Origin = o.origin
	if d.reason == whyNewVersion && o.record.Wanted.UID == o.bd.UID { // confirmWanted checks that UID, which implies the namespace's
		job.Origin = cmp.Or(job.Origin, o.record.Wanted.Origin)
	}
	if err == nil && job.Origin == "" {
		job.Origin, err = o.session.origin(ctx, 0)
	}
	if err == nil && d.reason == whyNewVersion {
		err = confirmWanted(ctx, o)
	}
	if err != nil {
		return result{err: err}
	}
	last := o.state.failure
	job.Release, job.RefusePruning = o.status.Release, !o.agent && (last.inputs != o.inputs() || last.postponements == 0)
	job.TimedOut = last.inputs == o.inputs() && errors.As(last.err, new(helmrun.TimeoutError))
	job.SkipUnchanged = o.mayBeUnreported(d)
	job.KeepDropped = wasKept(o.record.Running)
	if d.reason == whyDrift {
		logDrift(o, "redeployed")
	}
	r.endTests(ctx, o)
	began := r.Clock.Now()
	release, err := r.runHelm(ctx, o, func(ctx context.Context, s helmdeployer.Safeguards) (helmdeployer.Release, error) {
		return r.Releases.Deploy(ctx, s, job)
	})
	took := r.Clock.Since(began)
	var res result
	if release.ID != "" {
		res.release = &release
	}
	if err = r.trackConflict(o, explainReplacedChart(o.bd, err)); err != nil {
		r.noteFailure(&res, o, err, began, took)
		return res
	}
	running := o.running(release, job.DeploymentID)
	running.ValuesFromHash, running.Warnings = o.valuesFromHash, limitWarnings(release.Warnings)
	res.record = &record.Record{Wanted: o.record.Wanted, Running: running, Health: o.record.Health}
	r.recheckVolumes(o.name, release)
	r.Metrics.Deployed(metrics.DeployDone, took)
	o.log().WithField("release", release.ID).Info("Deployed")
	for _, warning := range release.Warnings {
		o.log().Warn(warning)
	}
	r.contents.setRunning(o.name, job.ManifestID)
	return res
}

// mayBeUnreported reports whether an earlier process may have finished this deployment, and exited before it wrote the status or
// the record. Its hooks must not run again.
func (o observation) mayBeUnreported(d decision) bool {
	isUnrecorded := d.reason == whyNewVersion && o.record.Running.DeploymentID != o.bd.Spec.DeploymentID
	return !o.agent && (isUnrecorded || d.reason == whyInterrupted)
}

// trackConflict remembers which bundle holds the release's name, so that its deletion requeues this one. It returns the error of
// the deployment, with the fix if the hub does not have that bundle.
func (r *Reconciler) trackConflict(o observation, err error) error {
	conflict, ok := errors.AsType[*helmdeployer.ReleaseConflictError](err)
	if !ok {
		r.requeuer.conflicts.delete(o.name)
		return err
	}
	r.requeuer.conflicts.set(o.name, conflict.BundleID)
	switch {
	case o.session.get(conflict.BundleID) == nil:
		return fmt.Errorf("%w. The hub does not have that bundle: restore it, or remove its release with fleet cluster prune", err)
	case o.mayAwaitHandover(conflict):
		return handoverWait{conflict}
	}
	return err
}

// noteFailure adds a failed or postponed deployment to the result, with the time of its retry.
func (r *Reconciler) noteFailure(res *result, o observation, err error, began time.Time, took time.Duration) {
	now := began.Add(took)
	f := o.state.failure.next(o.inputs(), classOf(err), now, r.Pace)
	f.err, res.failure, res.after = err, &f, max(f.retryAt.Sub(now), 0)
	switch f.class {
	case temporary:
		r.Metrics.Deployed(metrics.DeployFailed, took)
		res.err = err
	case disruptive:
		r.Metrics.Deployed(metrics.DeployFailed, took)
		o.log().Warnf("Deployment failed, retrying at %s: %v", stamp(f.retryAt), err)
	case namespaceForbidden:
		r.Metrics.Deployed(metrics.DeployFinal, took)
		o.log().Warnf("Deployment failed, retrying at %s: %v", stamp(f.retryAt), err)
	case final:
		r.Metrics.Deployed(metrics.DeployFinal, took)
		o.log().Warnf("Deployment failed and is not retried until the bundle changes: %v", err)
	}
}

// errOutdated means that the hub has changed a BundleDeployment, and the cache does not show that yet. Its event follows.
var errOutdated = errors.New("the BundleDeployment has changed on the hub")

// confirmWanted reads the hub before Helm applies a new version. An agent cannot tell how far behind its watch is: after a freeze
// or a network outage, it delivers versions that have failed elsewhere and were withdrawn since.
func confirmWanted(ctx context.Context, o observation) error {
	live, err := o.session.Deployment(ctx, o.bd.Namespace, o.name)
	switch {
	case apierrors.IsNotFound(err):
		return errOutdated
	case err != nil:
		return fmt.Errorf("reading BundleDeployment %s/%s before deploying it: %w", o.bd.Namespace, o.name, hubError{o.session.check(err)})
	case live.UID != o.bd.UID || live.Spec.DeploymentID != o.bd.Spec.DeploymentID || suspension(live) != "":
		return errOutdated
	}
	return nil
}

func classOf(err error) errorClass {
	var forbidden *helmdeployer.NamespaceForbidden
	switch {
	case errors.Is(err, helmdeployer.ErrWouldPrune), errors.As(err, new(handoverWait)):
		return postponed
	case errors.As(err, &forbidden):
		return namespaceForbidden
	case helmdeployer.IsFinal(err):
		return final
	case helmdeployer.IsDisruptive(err) && !wasCanceled(err):
		return disruptive
	}
	return temporary
}
