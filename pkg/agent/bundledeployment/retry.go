package bundledeployment

import (
	"context"
	"errors"
	"time"

	"github.com/rancher/fleet/pkg/agent/metrics"
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/helmdeployer"
)

// inputs identifies what a deployment was attempted with. A change ends the backoff.
type inputs struct {
	deploymentID, valuesFromHash string
	copies                       int64
}

func (p *pass) inputs() inputs {
	return inputs{p.bd.Spec.DeploymentID, p.valuesFromHash, p.bd.Spec.DownstreamResourcesGeneration}
}

// errorClass decides when a failed deployment is retried.
type errorClass int

const (
	temporary          errorClass = iota // with the work queue's backoff
	disruptive                           // rarely: each attempt runs hooks or is rolled back
	namespaceForbidden                   // at a fixed interval
	final                                // only after a change
)

func classOf(err error) errorClass {
	var forbidden *helmdeployer.NamespaceForbidden
	switch {
	case errors.As(err, &forbidden):
		return namespaceForbidden
	case helmdeployer.IsFinal(err):
		return final
	case helmdeployer.IsDisruptive(err) && !errors.Is(err, context.Canceled):
		return disruptive
	}
	return temporary
}

// failure is the last failed deployment of a bundle. It enforces the delays that the work queue cannot, because any event
// requeues a bundle immediately.
type failure struct {
	inputs  inputs
	err     error
	class   errorClass
	retryAt time.Time
	// disruptiveDelay is the delay after the last failed hook or atomic rollback.
	disruptiveDelay time.Duration
}

// next decides when to retry after another failure.
func (f failure) next(in inputs, class errorClass, now time.Time, pace Pace) failure {
	next := failure{inputs: in, class: class}
	if f.inputs == in {
		next.disruptiveDelay = f.disruptiveDelay
	}
	switch class {
	case namespaceForbidden:
		next.retryAt = now.Add(pace.Forbidden)
	case disruptive:
		next.disruptiveDelay = min(max(4*next.disruptiveDelay, pace.DisruptiveFirst), pace.DisruptiveMax)
		next.retryAt = now.Add(next.disruptiveDelay)
	}
	return next
}

// blocks reports whether a deployment with these inputs has to wait.
func (f failure) blocks(in inputs, now time.Time) bool {
	return f.inputs == in && (f.class == final || now.Before(f.retryAt))
}

// deployError is a failed deployment that is already in the status.
type deployError struct{ failure }

func (e *deployError) Error() string { return e.err.Error() }
func (e *deployError) Unwrap() error { return e.err }

// deployFailed records a failed attempt.
func (p *pass) deployFailed(err error, took time.Duration) error {
	var f failure
	p.memory.about(p.bd.Name, func(n *note) {
		f = n.failure.next(p.inputs(), classOf(err), p.Clock.Now(), p.Pace)
		f.err = err
		n.failure, n.due = f, true
	})
	result := metrics.DeployFailed
	if f.class == final || f.class == namespaceForbidden {
		result = metrics.DeployFinal
	}
	p.Metrics.Deployed(result, took)
	switch {
	case f.class == final:
		p.log.Warnf("Deployment failed and is not retried until the bundle changes: %v", err)
	case !f.retryAt.IsZero():
		p.log.Warnf("Deployment failed, retrying at %s: %v", stamp(f.retryAt), err)
	case isQuiet(err, p.failures):
		return err
	}
	return p.reportFailure(f)
}

// reportFailure puts a failure into the status and schedules its retry.
func (p *pass) reportFailure(f failure) error {
	now, reason := p.Clock.Now(), fleet.BundleDeploymentReasonRetrying
	if f.class == final {
		reason = ""
	}
	// With matching IDs, Deployed=False alone would leave the bundle in state Ready.
	redeploy := p.status.AppliedDeploymentID == p.bd.Spec.DeploymentID && p.status.NonModified
	switch {
	case helmdeployer.IsRejected(f.err):
		notInstalled(&p.status, p.bd.Spec.DeploymentID, "", reason, f.err.Error(), now)
		p.release = nil
	case redeploy, f.class == namespaceForbidden:
		notInstalled(&p.status, p.bd.Spec.DeploymentID, p.status.Release, reason, f.err.Error(), now)
	default:
		setFailed(&p.status, fleet.BundleDeploymentConditionDeployed, reason, f.err.Error(), now)
	}
	if !f.retryAt.IsZero() {
		p.again(p.bd.Name, f.retryAt.Sub(now))
	}
	return &deployError{f}
}
