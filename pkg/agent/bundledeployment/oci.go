package bundledeployment

import (
	"context"
	"fmt"

	"github.com/rancher/fleet/pkg/content"
	"github.com/rancher/fleet/pkg/ocistorage"
)

// pullManifest downloads the bundle's content from an OCI registry, using the Secret that the hub copied for this cluster.
func (p *pass) pullManifest(ctx context.Context) (*content.Manifest, error) {
	id := manifestOf(p.bd.Spec.DeploymentID)
	secret, err := p.session.Secret(ctx, p.bd.Namespace, id)
	if err != nil {
		return nil, &fromHub{fmt.Errorf("spec.ociContents: reading Secret %s/%s: %w", p.bd.Namespace, id, err)}
	}
	registry, err := ocistorage.FromSecret(secret)
	if err != nil {
		return nil, err
	}
	return registry.ForAgent().Pull(ctx, id)
}
