package bundledeployment

import (
	"context"
	"slices"
	"time"

	"github.com/rancher/wrangler/v3/pkg/genericcondition"
)

// inherit assigns the release of a BundleDeployment that was restored with its status to the restored hub. Nothing is
// deployed for it, so the release would otherwise remain the old hub's and never be uninstalled.
func (p *pass) inherit(ctx context.Context) error {
	var done bool
	p.memory.about(p.bd.Name, func(n *note) { done = n.inherited })
	if done || p.release == nil || p.isDue() || !slices.ContainsFunc(p.status.Conditions, p.predatesObject) {
		return nil
	}
	origin, err := p.session.Origin(ctx, p.session.Namespace)
	if err == nil {
		err = p.Deployer.Inherit(ctx, p.owner(), origin)
	}
	p.memory.about(p.bd.Name, func(n *note) { n.inherited = err == nil })
	return err
}

// predatesObject recognizes a restored status without a request. A slow clock only causes a needless check.
func (p *pass) predatesObject(c genericcondition.GenericCondition) bool {
	written, err := time.Parse(time.RFC3339, c.LastTransitionTime)
	return err == nil && written.Before(p.bd.CreationTimestamp.Time)
}
