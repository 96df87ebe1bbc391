package bundledeployment

import (
	"cmp"
	"context"
	"time"

	"github.com/rancher/fleet/pkg/agent/helmrun"
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/handoff"
	"github.com/rancher/fleet/pkg/helmdeployer"
)

// operation is what the safeguards of one call of the deployer depend on.
type operation struct {
	// bundle is empty for the expiry of a volume, which any bundle may still declare.
	bundle string
	// session is nil while the hub is unreachable.
	session *connection
	// cause is the one that the hub has recorded for an uninstall. It is empty for all other operations.
	cause     handoff.Cause
	skipHooks bool
}

// deletesVolumes decides whether an operation deletes the volumes that it removes from a release, instead of retaining them for
// the volumeExpirer. dataRetention is unknown, and so nil, until the first heartbeat of a session.
func deletesVolumes(cause handoff.Cause, dataRetention *time.Duration) bool {
	clusterIsRemoved := cause == handoff.Deleted
	retentionIsOff := dataRetention != nil && *dataRetention == 0
	return clusterIsRemoved || retentionIsOff
}

// safeguardBuilder is the only source of the safeguards that the agent passes to the deployer.
type safeguardBuilder struct {
	*shared
	contents *contentCache
}

// build returns the safeguards of an operation. They call onLoad with each pending bundle that the deployer examines.
func (g *safeguardBuilder) build(ctx context.Context, op operation, onLoad func(bundle string)) helmdeployer.Safeguards {
	retain := func(ctx context.Context, volumes []helmdeployer.Volume) error {
		defer g.leftovers.wakeVolumes()
		return g.records.Retain(ctx, cmp.Or(op.bundle, volumes[0].BundleID), volumes, g.Clock.Now())
	}
	s := helmdeployer.Safeguards{RetainConfig: retain, SkipHooks: op.skipHooks}
	if deletesVolumes(op.cause, g.leftovers.retention.Load()) {
		s.DeleteVolumes = true
	} else {
		s.RetainVolumes = retain
	}
	if op.session == nil { // any object may be moving to another bundle, so none is pruned
		s.PendingBundles = func(context.Context) ([]helmdeployer.PendingBundle, error) { return nil, errNoSession }
		return s
	}
	s.PendingBundles = func(context.Context) ([]helmdeployer.PendingBundle, error) {
		return g.pendingBundles(op.session, op.bundle, onLoad), nil
	}
	s.UsesRelease = func(bundle, namespace, release string) bool {
		return g.usesRelease(ctx, op.session, bundle, namespace, release)
	}
	s.IsLeftover = func(release helmdeployer.Deployed) (bool, error) { return g.staysInstalled(ctx, op.session, release) }
	s.OtherBundles = func() (others []fleet.BundleDeploymentOptions) {
		for _, bd := range op.session.all() {
			if bd.Name != op.bundle {
				others = append(others, bd.Spec.Options)
			}
		}
		return others
	}
	return s
}

// forCheck returns the safeguards of a call that deletes nothing, and so need not download and render the pending bundles.
func (g *safeguardBuilder) forCheck(ctx context.Context, op operation) helmdeployer.Safeguards {
	s := g.build(ctx, op, nil)
	s.PendingBundles = nil
	return s
}

// guardedCall is a call of the deployer that may delete objects.
type guardedCall func(context.Context, helmdeployer.Safeguards) error

// run makes a call with the safeguards of its operation. It then requeues the bundles that may have received an object, because
// they may be backing off from the ownership conflict.
func (g *safeguardBuilder) run(ctx context.Context, op operation, call guardedCall) error {
	var receivers []string
	s := g.build(ctx, op, func(bundle string) { receivers = append(receivers, bundle) })
	if err := helmrun.CatchPanic(op.bundle, func() error { return call(ctx, s) }); err != nil {
		return err
	}
	for _, name := range receivers {
		g.queue.Add(name)
	}
	return nil
}

// runHelm makes the call of an action with its safeguards, a timeout and progress reports.
func (r *Reconciler) runHelm(ctx context.Context, o observation, call func(context.Context, helmdeployer.Safeguards) (helmdeployer.Release, error)) (helmdeployer.Release, error) {
	op := operation{bundle: o.name, session: o.session, cause: o.removal.Cause, skipHooks: o.removal.SkipHooks}
	var timeoutSeconds int
	if o.bd != nil && o.bd.Spec.Options.Helm != nil {
		timeoutSeconds = o.bd.Spec.Options.Helm.TimeoutSeconds
	}
	r.HelmStarted()
	return r.helm.Run(ctx, helmrun.Operation{
		Bundle:         o.name,
		TimeoutSeconds: timeoutSeconds,
		OnProgress: func(p helmrun.Progress) bool {
			isStillNeeded := r.reporter.keepRunning(ctx, o, p)
			if isStillNeeded {
				r.answerDuringOperation(ctx, o)
			}
			return isStillNeeded
		},
		Do: func(ctx context.Context) (release helmdeployer.Release, err error) {
			err = r.safeguards.run(ctx, op, func(ctx context.Context, s helmdeployer.Safeguards) error {
				release, err = call(ctx, s)
				return err
			})
			return release, err
		},
	})
}
