package bundledeployment

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"
	"k8s.io/apimachinery/pkg/types"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/helmdeployer"
	"github.com/rancher/fleet/pkg/internal/runtime/transfer"
	"github.com/rancher/fleet/pkg/safetext"
)

const (
	// maxTimeoutSeconds limits helm.timeoutSeconds to a day.
	maxTimeoutSeconds = 24 * 60 * 60
	// maxPanic limits the text of a panic, which may quote a chart.
	maxPanic = 200
)

// runHelm runs a Helm operation with a timeout. At shutdown it may continue briefly, so that releases are not left half
// applied. An operation that ignores its cancellation is abandoned: it blocks its bundle, but no worker.
// retain is false if volumes are deleted immediately.
func (r *Reconciler) runHelm(ctx context.Context, o observation, retain bool, operation func(context.Context) (helmdeployer.Release, error)) (helmdeployer.Release, error) {
	run := &helmRun{began: r.Clock.Now(), timeout: r.helmTimeout(o.bd), done: make(chan struct{})}
	helmCtx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	helmCtx = helmdeployer.OnProgress(helmCtx, func(message string) { run.waitsFor.Store(message) })
	helmCtx, run.downloads = transfer.Track(helmCtx)
	helmCtx = r.withConfigRetention(helmCtx, o.name)
	if retain {
		helmCtx = r.withRetention(helmCtx, o.name)
	}
	var release helmdeployer.Release
	var err error
	go func() {
		defer close(run.done)
		err = r.withHandover(helmCtx, o.session, o.name, func(ctx context.Context) (err error) {
			release, err = operation(ctx)
			return err
		})
	}()
	timedOut := r.awaitHelm(ctx, o, run)
	cancel()
	if !closedWithin(run.done, r.Pace.Abandon) {
		return helmdeployer.Release{}, r.abandonHelm(o.name, run)
	}
	if timedOut && err != nil {
		return release, timeoutError{after: run.timeout, cause: err}
	}
	return release, err
}

// helmRun is a Helm operation in progress.
type helmRun struct {
	began   time.Time
	timeout time.Duration
	done    chan struct{}
	// waitsFor holds its latest progress message.
	waitsFor  atomic.Value
	downloads *transfer.Downloads
}

// helmTimeout allows helm.timeoutSeconds for each of hooks, readiness and an atomic rollback. bd is nil for an uninstall.
func (r *Reconciler) helmTimeout(bd *fleet.BundleDeployment) time.Duration {
	if bd == nil || bd.Spec.Options.Helm == nil {
		return r.Pace.Stuck
	}
	seconds := min(max(bd.Spec.Options.Helm.TimeoutSeconds, 0), maxTimeoutSeconds)
	return r.Pace.Stuck + 3*time.Duration(seconds)*time.Second
}

// awaitHelm returns when the operation has finished, or should be canceled.
func (r *Reconciler) awaitHelm(ctx context.Context, o observation, run *helmRun) (timedOut bool) {
	deadline := time.NewTimer(run.timeout)
	defer deadline.Stop()
	ticker := time.NewTicker(r.Pace.Patience)
	defer ticker.Stop()
	for {
		select {
		case <-run.done:
			return false
		case <-deadline.C:
			return true
		case <-ctx.Done():
			closedWithin(run.done, r.Pace.Drain)
			return false
		case <-ticker.C:
			if run.downloads.IsActive() { // it has its own limits
				deadline.Reset(run.timeout)
			}
			if !r.keepRunning(ctx, o, run) {
				return false
			}
		}
	}
}

// keepRunning reports the operation's progress. It returns false if the operation is no longer needed.
func (r *Reconciler) keepRunning(ctx context.Context, o observation, run *helmRun) bool {
	switch message, _ := run.waitsFor.Load().(string); {
	case run.downloads.IsLong() && o.bd != nil:
		return r.keepDownloading(ctx, o, chartDownload)
	case message != "":
		return r.keepWaiting(ctx, o, message)
	}
	return true
}

// abandonHelm blocks the bundle until the operation finishes, and returns the error to report.
func (r *Reconciler) abandonHelm(name string, run *helmRun) error {
	r.abandoned.set(name, run.began)
	go func() {
		<-run.done
		r.abandoned.delete(name)
		r.queue.Add(name)
	}()
	r.Metrics.Stuck()
	return fmt.Errorf("a Helm operation started at %s is stuck: the bundle is not reconciled until it finishes", stamp(run.began))
}

// keepWaiting reports a long wait. It returns false if a new version or a deletion makes the wait pointless.
func (r *Reconciler) keepWaiting(ctx context.Context, o observation, message string) bool {
	session := r.session()
	if session == nil || o.pinned {
		return true
	}
	if isSuperseded(o.bd, session.get(o.name), session.deleted.get(o.name)) {
		o.log().Infof("The bundle has changed; no longer %s", message)
		return false
	}
	if o.bd == nil {
		return r.keepUninstalling(ctx, o, message)
	}
	// A retry keeps the error of the previous attempt visible, unless a download has replaced it.
	_, reported := session.latest(o.name)
	showsDownload := reported != nil && reported.Attempt != nil && reported.Attempt.Downloading
	if !o.retriesFailure() || showsDownload {
		r.reportProgress(ctx, o, session, progress{message: message})
	}
	return true
}

// retriesFailure reports whether the previous attempt had the same inputs, and failed.
func (o observation) retriesFailure() bool {
	return o.state.failure.inputs == o.inputs() && o.state.failure.class != postponed
}

// progress is what a deployment waits for.
type progress struct {
	message    string
	isDownload bool
}

func (r *Reconciler) reportProgress(ctx context.Context, o observation, session *connection, p progress) {
	b := o.bundle
	b.session, b.status = session, *o.status.DeepCopy()
	setNotDeployed(&b.status, o, fleet.BundleDeploymentReasonApplying, p.message)
	b.status.Attempt.Downloading = p.isDownload
	b.status.Ready = b.status.Ready && b.status.AppliedDeploymentID == o.bd.Spec.DeploymentID
	_, err := r.report(ctx, b)
	if err = errors.Join(err, r.records.Save(ctx, o.name, o.record)); err != nil {
		o.log().Debugf("Failed to report progress: %v", err)
	}
}

// isSuperseded compares the BundleDeployment that an operation started with to the current one. A version that cannot be
// deployed yet, or that may come from a backup, interrupts nothing.
func isSuperseded(started, current *fleet.BundleDeployment, deleted types.UID) bool {
	switch {
	case started == nil: // an uninstall
		return current != nil && suspension(current) == ""
	case current == nil || current.UID != started.UID:
		return deleted == started.UID || current == nil
	}
	return current.DeletionTimestamp != nil ||
		current.Generation > started.Generation && current.Spec.DeploymentID != started.Spec.DeploymentID && suspension(current) == ""
}

func closedWithin(done <-chan struct{}, timeout time.Duration) bool {
	select {
	case <-done:
		return true
	case <-time.After(timeout):
	}
	// If this goroutine was delayed, both cases were ready and select chose one at random.
	select {
	case <-done:
		return true
	default:
		return false
	}
}

// safely turns a panic into an error, so that one chart cannot stop the delivery of all bundles.
func safely(ctx context.Context, name string, call func(context.Context) error) (err error) {
	defer func() {
		if r := recover(); r != nil {
			text := safetext.Printable(fmt.Sprint(r), maxPanic)
			logrus.WithField("bundledeployment", name).Errorf("panic: %s\n%s", text, debug.Stack())
			err = fmt.Errorf("bundle %s: panic in a Helm operation (a bug in Helm or the agent): %s", name, text)
		}
	}()
	return call(ctx)
}
