package controllers

import (
	"context"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/controllers/announce"
	"github.com/rancher/fleet/pkg/controllers/recovery"
	"github.com/rancher/fleet/pkg/controllers/restore"
	"github.com/rancher/fleet/pkg/hubaddress"
	"github.com/rancher/fleet/pkg/kube/process"
)

// registerRecovery sets up the controllers for a restored or moved hub, and returns the server of recovery files. They
// come before the cluster controller, which would report a restored namespace as blocked.
func registerRecovery(ctx context.Context, p parts) func(context.Context) {
	o, clusters, secrets := p.options, p.hub.Fleet.Cluster(), p.hub.Core.Secret()
	restore.Register(ctx, restore.Deps{
		Clusters: clusters, Secrets: secrets, Namespaces: p.hub.Core.Namespace(),
		Identity: p.identity, Names: o.Names, Clock: o.Clock, HubUID: p.hubUID,
	})
	announce.Register(ctx, announce.Deps{Clusters: clusters, Leases: p.hub.Coordination.Lease(), Config: p.source, Identity: p.identity})
	files := recovery.Register(ctx, recovery.Deps{
		Clusters: clusters, Tokens: p.hub.Fleet.ClusterRegistrationToken(), Secrets: secrets, Config: p.source,
		Registrations: p.hub.Fleet.ClusterRegistration(),
		Identity:      p.identity, Names: o.Names, Clock: o.Clock, Issue: o.RecoveryAddress != "" && o.RecoveryAddress != "0",
	})
	return func(ctx context.Context) { process.Serve(ctx, o.RecoveryAddress, files) }
}

func (p parts) firstAnnouncement(c *fleet.Cluster) string {
	return hubaddress.Announce("", c, p.source.Get(), p.identity.Get().PublicKey())
}
