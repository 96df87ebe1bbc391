package bundledeployment

import (
	"context"

	"github.com/rancher/fleet/pkg/helmdeployer"
)

// Inherit does nothing here: pkg/helmdeployer and the restore suite test it with real releases.
func (d *deployer) Inherit(context.Context, helmdeployer.Owner, string) error { return nil }
