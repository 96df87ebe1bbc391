package pods_test

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/yaml"

	"github.com/rancher/fleet/e2e/provider"
	"github.com/rancher/fleet/e2e/stage"
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
)

const tenantApp = `apiVersion: apps/v1
kind: Deployment
metadata: {name: shop}
spec:
  selector: {matchLabels: {app: shop}}
  template:
    metadata: {labels: {app: shop}}
    spec: {containers: [{name: shop, image: %[1]q, imagePullPolicy: Never}]}
---
apiVersion: v1
kind: Pod
metadata: {name: shop-test, annotations: {helm.sh/hook: test}}
spec: {restartPolicy: Never, containers: [{name: test, image: %[2]q, imagePullPolicy: Never, args: [reach]}]}
`

// The tenant's agent runs beside the cluster's own, and has its own workspace, so other tests do not notice it.
// The name of its file puts it before the tests that leave admission policies in place.
func TestTenantJoinsDeploysUpgradesAndLeavesWithoutClusterAdmin(t *testing.T) {
	b := theBed(t)
	c := &cluster{bed: b, workspace: "tenant", name: "rented", agents: "tenant-fleet", at: b.remote}
	const shop = "tenant-shop"
	admin, downstream := b.rent(t, c, shop)

	b.fleet(t, "cluster", "add", "tenant", "--name", c.name, "-n", c.workspace, "--downstream-kubeconfig", downstream,
		"--agent-initiated", "--agent-namespace", c.agents, "--set", "agent.namespaces={"+shop+"}")
	joined := c.now(t)

	bundle := &fleet.Bundle{ObjectMeta: metav1.ObjectMeta{Name: "shop"}}
	bundle.Spec.Resources = []fleet.BundleResource{{Name: "shop.yaml", Content: fmt.Sprintf(tenantApp, workloadImage, workloadImage)}}
	bundle.Spec.Targets = []fleet.BundleTarget{{ClusterName: c.name}}
	require.NoError(t, stage.Create(t.Context(), b.hub.Cluster, stage.Bundles, "Bundle", c.workspace, withTestAndSoak(t, bundle)))
	c.awaitShop(t, "passes its test and its soak", func(b *fleet.Bundle) bool {
		return len(b.Status.History) > 0 && b.Status.History[0].Outcome == fleet.RevisionReady
	})
	pod := c.at.onlyPod(t, shop, "app=shop")

	broken := fmt.Sprintf(tenantApp, "fleet-lab/missing:1", workloadImage)
	stage.Patch(t, b.hub.Cluster, stage.Bundles, c.workspace, "shop", fmt.Sprintf(`{"spec": {"resources": [{"name": "shop.yaml", "content": %q}]}}`, broken))
	c.awaitShop(t, "names the Pod's error", func(b *fleet.Bundle) bool {
		return strings.Contains(stage.Conditions(b.Status.Conditions), "fleet-lab/missing")
	})
	b.fleet(t, "bundle", "rollback", "shop", "-n", c.workspace, "--yes")

	c.change(t, map[string]any{"agentEnvVars": []any{map[string]any{"name": "SITE", "value": "north"}}})
	c.rolledOnce(t, joined, "has upgraded itself")
	assert.Equal(t, []string{shop}, c.mustObject(t).Status.Agent.Namespaces)

	b.fleet(t, "cluster", "remove", c.name, "-n", c.workspace, "--downstream-kubeconfig", downstream)
	pods, err := c.at.pods(t.Context(), c.agents, agentPods)
	require.NoError(t, err)
	assert.Empty(t, pods)
	assert.Equal(t, pod.UID, c.at.onlyPod(t, shop, "app=shop").UID, "the workload's Pod has run throughout")

	t.Run("no request got a 403", func(t *testing.T) {
		audited, ok := c.at.provided.(provider.Auditable)
		if !ok {
			t.Skipf("the clusters of provider %s write no audit log", chosen.Name())
		}
		assert.Empty(t, admin.ForbiddenIn(t, audited.AuditLog(), c.agents))
	})
}

// rent returns a user who administers only the agent's namespace and one other, and a kubeconfig with that user's context "tenant".
func (b *bed) rent(t *testing.T, c *cluster, namespace string) (admin *stage.NamespaceAdmin, path string) {
	admin = stage.NewNamespaceAdmin(t, c.at.Cluster, "tenant", c.agents, namespace)
	stage.Patch(t, c.at.Cluster, stage.Namespaces, "", c.agents, `{"metadata": {"labels": {"pod-security.kubernetes.io/enforce": "restricted"}}}`)
	config, err := clientcmd.LoadFromFile(c.at.provided.GetKubeconfig())
	require.NoError(t, err)
	config.Contexts["tenant"] = config.Contexts[config.CurrentContext]
	path = filepath.Join(t.TempDir(), "kubeconfig")
	require.NoError(t, clientcmd.WriteToFile(*config, path))
	admin.UseIn(t, path, "tenant")
	return admin, path
}

func withTestAndSoak(t *testing.T, bundle *fleet.Bundle) *fleet.Bundle {
	const strategy = "partitions: [{name: all, clusterSelector: {}, soak: 5s, tests: {hooks: true}}]"
	require.NoError(t, yaml.UnmarshalStrict([]byte(strategy), &bundle.Spec.RolloutStrategy))
	return bundle
}

func (c *cluster) awaitShop(t *testing.T, what string, done func(*fleet.Bundle) bool) {
	t.Helper()
	await(t, "bundle shop "+what, func(ctx context.Context) (bool, string, error) {
		bundle, err := stage.Get[fleet.Bundle](ctx, c.hub.Cluster, stage.Bundles, c.workspace, "shop")
		if bundle == nil {
			return false, "none", err
		}
		return done(bundle), stage.Conditions(bundle.Status.Conditions), nil
	})
}
