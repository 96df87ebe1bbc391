package helmdeployer

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"

	"github.com/rancher/fleet/pkg/helmdeployer/history"
)

// Leftover is a release that the agent does not uninstall automatically: it was deployed for another hub or Cluster, or the
// agent cannot verify that it owns it.
type Leftover struct {
	Deployed
	// ID changes with the release and with the agent's Cluster, so that a prune request applies only to what was previewed.
	ID string
	// Sealed is true if this agent signed the release Secret.
	Sealed bool
}

// Leftover examines a release whose bundle the hub does not have, and returns nil if it is not a leftover. origin
// identifies the agent's current Cluster.
func (d *Deployer) Leftover(ctx context.Context, of Deployed, origin string) (*Leftover, error) {
	self, err := d.self()
	if err != nil || of.Agent {
		return nil, err
	}
	found, err := history.Read(ctx, self.Kube.CoreV1(), history.ID{Namespace: of.Namespace, Name: of.Name, Revision: of.Revision})
	if errors.Is(err, history.ErrNotFound) || errors.Is(err, history.ErrUnreadable) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	sealed := d.isSealedFor(ctx, of, found)
	foreign := origin != "" && of.Origin != "" && of.Origin != origin
	if !foreign && (sealed || d.trusted.isNamed(of)) ||
		d.isOutsized(ctx, of.Namespace, of.Name, found) || holdsAgent(found.Manifest, of.Namespace, d.cfg.Namespace) {
		return nil, nil
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q %d %t %x", origin, of.Namespace, of.Name, of.Revision, sealed, digest(found)))
	return &Leftover{Deployed: of, ID: fmt.Sprintf("%x", sum[:16]), Sealed: sealed}, nil
}

// PruneLeftover uninstalls a leftover unless it has changed. Only a sealed one runs hooks. It honors keepResources, but
// not deleteNamespace.
func (d *Deployer) PruneLeftover(ctx context.Context, leftover Leftover, origin string) error {
	end, err := d.turns.take(ctx, leftover.Namespace, leftover.Name)
	if err != nil {
		return err
	}
	defer end()
	releases, err := d.of(ctx, leftover.BundleID)
	if err != nil {
		return err
	}
	for _, release := range releases {
		current, err := d.Leftover(ctx, release, origin)
		switch {
		case err != nil:
			return err
		case current == nil || current.ID != leftover.ID:
			continue
		case release.KeepResources:
			return d.forgetLocked(ctx, release)
		}
		_, _, err = d.uninstallLocked(ctx, release, !current.Sealed)
		return err
	}
	return fmt.Errorf("release %s/%s changed after the preview", leftover.Namespace, leftover.Name)
}
