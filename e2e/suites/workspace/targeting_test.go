package workspace_test

import (
	"fmt"
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestInheritedBundlesKeepTheirResult(t *testing.T) {
	e := setup(t)
	const targets = `spec: {helm: {values: {}}, targets: [{clusterName: edge, namespaceLabels: {a: b}}, {clusterSelector: {}, doNotDeploy: true}]}`
	const status = `status: {observedGeneration: 2, doNotDeployMode: null, conditions: [{type: Ready, status: "True", lastTransitionTime: %q}]}`
	const ready = `"readyClusters":"1/1"`
	e.create(t, "Bundle", "upstream", bundle("upstream", "1"))
	e.await(t, "Bundle", "upstream", ready)
	id := regexp.MustCompile(`"deploymentID":"[^"]+"`).FindString(e.get("BundleDeployment", "upstream"))
	require.NotEmpty(t, id)
	before, err := e.edge.Kube.CoreV1().ConfigMaps("default").Get(t.Context(), "upstream", metav1.GetOptions{})
	require.NoError(t, err)

	e.whileHubIsStopped(t, func() {
		// Upstream Fleet deploys this spec, and leaves the additions out of the deployment ID.
		e.patch(t, "Bundle", "upstream", targets+"\nmetadata: {managedFields: [{}]}")
		e.patch(t, "Bundle", "upstream", fmt.Sprintf(status, ""), "status")
		// Earlier versions of this project do not deploy it.
		e.create(t, "Bundle", "earlier", bundle("earlier", "1"))
		e.patch(t, "Bundle", "earlier", targets)
		e.patch(t, "Bundle", "earlier", fmt.Sprintf(status, "2026-01-01T00:00:00Z"), "status")
	})
	e.await(t, "Bundle", "earlier", `"doNotDeployMode":"AnyMatch"`)
	e.awaitEvent(t, "earlier", "DoNotDeployMigrated")
	assert.Contains(t, e.get("BundleDeployment", "earlier"), "not found")

	e.await(t, "Bundle", "upstream", `"doNotDeployMode":"FirstMatch"`)
	e.patch(t, "Bundle", "upstream", `metadata: {labels: {reconciled: again}}`)
	e.await(t, "BundleDeployment", "upstream", `"reconciled":"again"`)
	assert.Contains(t, e.get("Bundle", "upstream"), ready)
	assert.Contains(t, e.get("BundleDeployment", "upstream"), id)
	assert.Contains(t, e.get("BundleDeployment", "upstream"), `"release":"default/upstream:1"`)
	after, err := e.edge.Kube.CoreV1().ConfigMaps("default").Get(t.Context(), "upstream", metav1.GetOptions{})
	require.NoError(t, err)
	assert.Equal(t, before, after)
}

func TestRemovalWaitsForConfirmation(t *testing.T) {
	t.Parallel()
	e := setup(t)
	const name = "guarded"
	e.create(t, "Bundle", name, bundle(name, "1"))
	e.awaitValue(t, name, "1")
	e.patch(t, "Bundle", name, `spec: {rolloutStrategy: {maxRemoved: 0}, targets: [{clusterName: typo}]}`)
	e.await(t, "Bundle", name, "Clusters: fleet-default/edge")
	e.awaitEvent(t, name, "RemovalPaused")
	assert.Contains(t, e.get("BundleDeployment", name), `"generation":1,`)
	assert.Equal(t, "1", e.value(t, name))

	confirm := regexp.MustCompile(`(\S+/confirm-removal)=(\w+)`).FindStringSubmatch(e.get("Bundle", name))
	e.patch(t, "Bundle", name, fmt.Sprintf(`metadata: {annotations: {%q: %q}}`, confirm[1], confirm[2]))
	e.awaitValue(t, name, "")
}
