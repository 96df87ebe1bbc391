package cases

import (
	"context"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rancher/fleet/e2e/count"
	"github.com/rancher/fleet/e2e/stage"
	"github.com/rancher/fleet/pkg/names"
)

// A17: off means removed once, and then silence. The shared hub does not register itself, so this one is the test's own.
func TestTheLocalAgentGoesAndComesWithItsSwitch(t *testing.T) {
	t.Parallel()
	b, local := own(t, nil), place{workspace: stage.LocalWorkspace}
	b.imported(t, local, names.LocalCluster, "Imported")
	for _, step := range []struct {
		off    bool
		reason string
		agents int
	}{{true, "LocalAgentDisabled", 0}, {false, "Imported", 1}, {true, "LocalAgentDisabled", 0}} {
		require.NoError(t, b.Configure(t.Context(), func(config map[string]any) {
			config["bootstrap"].(map[string]any)["localAgentDisabled"] = step.off
		}))
		b.imported(t, local, names.LocalCluster, step.reason)
		await(t, fmt.Sprint(step.agents, " agents on the hub"), func(ctx context.Context) (bool, string, error) {
			list, err := b.Hub.Kube.AppsV1().Deployments("").List(ctx, metav1.ListOptions{FieldSelector: "metadata.name=" + names.AgentDeployment})
			return err == nil && len(list.Items) == step.agents, "", err
		})
	}
	quiet(t, b.Hub, "no write for an agent that is switched off", count.Key.Write)
}
