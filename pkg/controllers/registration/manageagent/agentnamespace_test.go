package manageagent

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/common/conditions"
)

func TestAgentIsManagedAgainOnceTheNamespacesAgree(t *testing.T) {
	for advice, follow := range map[string]func(*fleet.Cluster){
		"remove the field":        func(c *fleet.Cluster) { c.Spec.AgentNamespace = "" },
		"install the agent there": func(c *fleet.Cluster) { c.Status.Agent.Namespace = c.Spec.AgentNamespace },
	} {
		t.Run(advice, func(t *testing.T) {
			h := newHub(t, "{}")
			h.clusters.Add(cluster(func(c *fleet.Cluster) { c.Spec.AgentNamespace, c.Status.Agent.Namespace = "other", "own" }))
			_, err := h.look(t)
			require.NoError(t, err)
			refused := h.clusters.Live(workspace, edge)
			reconciled := conditions.GetCondition(refused.Status.Conditions, fleet.ClusterConditionReconciled)
			require.Equal(t, "InvalidAgentOptions", reconciled.Reason)
			require.Contains(t, reconciled.Message, advice)
			require.Empty(t, h.applied)

			follow(refused)
			h.clusters.Add(refused)
			_, err = h.look(t)
			require.NoError(t, err)
			assert.NotEmpty(t, h.applied)
			assert.True(t, conditions.IsTrue(h.clusters.Live(workspace, edge).Status.Conditions, fleet.ClusterConditionReconciled))
		})
	}
}
