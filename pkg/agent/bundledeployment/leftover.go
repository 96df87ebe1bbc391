package bundledeployment

import (
	"context"
	"errors"

	"github.com/rancher/fleet/pkg/helmdeployer"
)

var errNoSession = errors.New("the agent is not connected to the hub")

// CurrentOrigin identifies the Cluster that the agent deploys for.
func (r *Reconciler) CurrentOrigin(ctx context.Context) (string, error) {
	session := r.session()
	if session == nil {
		return "", errNoSession
	}
	return session.Origin(ctx, session.Namespace)
}

// PruneLeftover calls uninstall once the hub confirms that it has no BundleDeployment for the release. Objects that a
// pending bundle contains are handed over to it.
func (r *Reconciler) PruneLeftover(ctx context.Context, release helmdeployer.Leftover, uninstall func(context.Context) error) error {
	session, name := r.session(), release.BundleID
	if session == nil {
		return errNoSession
	}
	if err := isGone(ctx, session, name); err != nil {
		return err
	}
	done, hold := r.Quarantine.Begin(name, uninstallVersion)
	if hold != nil {
		return errors.New(hold.Message)
	}
	defer done()
	r.Monitor.Forget(name)
	ctx, cancel := context.WithTimeout(ctx, r.Pace.Stuck)
	defer cancel()
	err := safely(ctx, name, func(ctx context.Context) error { return r.withHandover(ctx, session, name, uninstall) })
	if err == nil && release.Sealed && !release.KeepResources {
		r.Look(name) // deletes its copies of downstreamResources
	}
	return err
}
