package join

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/rancher/fleet/pkg/config"
)

func TestDefaultName(t *testing.T) {
	for context, want := range map[string]string{
		"edge-1": "edge-1",
		"arn:aws:eks:eu-west-1:111122223333:cluster/Shop_EU": "shop-eu",
		"gke_project_europe-west1_shop":                      "gke-project-europe-west1-shop",
		"admin@store.example.com.":                           "admin-store-example-com",
	} {
		assert.Equal(t, want, DefaultName(context))
	}
}

func TestAgentOwnership(t *testing.T) {
	const hub, other = "https://hub", "https://other"
	for found, want := range map[agent]string{
		{}:                                      "",
		{cluster: "ws/edge", hubURL: hub + "/"}: "",
		{importedAs: "ws/edge", token: "ws/import"}:                             "",
		{token: "ws/cluster-add-edge", tokenHubURL: other}:                      "",
		{cluster: "ws/edge-2", hubURL: hub}:                                     "Cluster ws/edge-2 of the hub at " + hub,
		{cluster: "ws/edge", hubURL: other, importedAs: "ws/edge"}:              "Cluster ws/edge of the hub at " + other,
		{cluster: "ws/edge", hubURL: hub, token: "ws/move", tokenHubURL: other}: "a Cluster that is moving to the hub at " + other,
		{importedAs: "team/edge"}:                                               "Cluster team/edge",
		{token: "ws/shared", tokenHubURL: hub}:                                  "a Cluster that is registering with token ws/shared",
		{deployed: true}:                                                        "an unknown Cluster",
	} {
		assert.Equal(t, want, found.otherOwner(Target{Workspace: "ws", Name: "edge"}, []string{"", hub}), "%+v", found)
	}
}

func TestAgentUsesTheHubsImage(t *testing.T) {
	for image, want := range map[string]map[string]any{
		"registry:5000/agent:v1": {"repository": "registry:5000/agent", "tag": "v1"},
		"registry:5000/agent":    {"repository": "registry:5000/agent", "tag": "latest"},
	} {
		assert.Equal(t, want, agentValues(config.Config{AgentImage: image}, nil)["image"])
	}
}
