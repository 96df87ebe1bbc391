package registration

import (
	"time"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/conditions"
)

const (
	// ReasonReconnecting is the reason of AgentConnected=True for an agent that has missed its heartbeats while many others reconnect.
	ReasonReconnecting = "Reconnecting"
	// ReconnectGrace is how much longer the hub waits for such an agent before it marks the cluster offline.
	ReconnectGrace = 3 * time.Minute
)

// IsReconnecting reports whether the cluster is not marked offline yet, although its agent's reports may be outdated.
func IsReconnecting(c *fleet.Cluster) bool {
	connected := conditions.GetCondition(c.Status.Conditions, fleet.ClusterConditionAgentConnected)
	return connected != nil && connected.Reason == ReasonReconnecting
}
