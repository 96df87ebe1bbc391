package rancher_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rancher/fleet/e2e/rancher"
	"github.com/rancher/fleet/e2e/stage"
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/names"
)

// CAAPF may have agents join by themselves: it writes a Cluster with a client's ID and a token, and installs the chart.
func TestAnAgentOfClusterAPIJoinsTheClusterThatWasMadeForIt(t *testing.T) {
	const agents = "capi-agents"
	b := theBed(t)
	ctx := stage.Until(t, patience)
	a := rancher.Addon{Name: "capi-2", Namespace: "capi-by-agent", ClientID: strings.Repeat("aZ3x", 16)}
	require.NoError(t, b.EnsureNamespace(ctx, a.Namespace))
	require.NoError(t, b.rancher.WriteAddon(ctx, a))
	values, err := b.TokenValues(ctx, a.Namespace, a.Name)
	require.NoError(t, err)
	values["clientID"], values["agentTLSMode"], values["agentHeartbeatInterval"] = a.ClientID, "strict", "10s"
	values["internal"] = map[string]any{"systemNamespace": agents}
	require.NoError(t, b.Install(ctx, b.edge, "fleet-agent", "fleet-agent", agents, values))
	_, err = b.AwaitConnected(ctx, a.Namespace, a.Name)
	require.NoError(t, err)
	b.awaitBundle(t, a.Namespace, names.AgentBundle(a.Name), isReady)
	clusters, err := stage.List[fleet.Cluster](ctx, b.Hub, stage.Clusters, a.Namespace)
	require.NoError(t, err)
	require.Len(t, clusters, 1, "no second Cluster is made")
	require.NoError(t, b.rancher.WriteAddon(ctx, a), "the hub owns no field that the provider writes")

	require.NoError(t, b.Hub.Dynamic.Resource(stage.Tokens).Namespace(a.Namespace).Delete(ctx, a.Name, metav1.DeleteOptions{}))
	require.NoError(t, b.Hub.Dynamic.Resource(stage.Clusters).Namespace(a.Namespace).Delete(ctx, a.Name, metav1.DeleteOptions{}))
	require.NoError(t, b.edge.Kube.CoreV1().Namespaces().Delete(ctx, agents, metav1.DeleteOptions{}))
}
