package workspace_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rancher/fleet/e2e/stage"
)

func TestPolicyBlocksChangesAndUninstallsNothing(t *testing.T) {
	e, ctx := setup(t), t.Context()
	const name = "policy"
	e.create(t, "Bundle", name, bundle(name, "1"))
	e.awaitValue(t, name, "1")
	e.create(t, "Policy", "tenants", `{requireServiceAccount: true, allowedServiceAccounts: [other]}`)
	e.await(t, "Bundle", name, "serviceAccount is required by Policy but is not set")
	e.awaitEvent(t, name, "PolicyViolation")
	e.patch(t, "Bundle", name, bundle(name, "2"))
	e.patch(t, "Bundle", name, `spec: {serviceAccount: tenant}`)
	e.await(t, "Bundle", name, "disallowed serviceAccount tenant")
	assert.Contains(t, e.get("BundleDeployment", name), `"generation":1,`)
	assert.Equal(t, "1", e.value(t, name))

	const namespace = stage.SystemNamespace
	_, err := e.edge.Kube.CoreV1().ServiceAccounts(namespace).Create(ctx, &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Name: "tenant"}}, metav1.CreateOptions{})
	require.NoError(t, err)
	require.NoError(t, e.edge.MayDoAll(ctx, namespace, "tenant"))
	e.create(t, "Policy", "more", `allowedServiceAccounts: [tenant]`)
	e.awaitValue(t, name, "2")
	assert.Contains(t, e.get("BundleDeployment", name), `"createNamespace":false`)

	e.await(t, "Bundle", "fleet-agent-edge", `"status":"True","type":"Ready"`)
	assert.NotContains(t, e.get("BundleDeployment", "fleet-agent-edge"), "createNamespace", "the agent's own bundle is exempt")
}

func TestImageScanIsReportedAsUnsupportedAndCanBeDeleted(t *testing.T) {
	t.Parallel()
	e := setup(t)
	e.create(t, "ImageScan", "scan", `{metadata: {finalizers: [fleet.cattle.io/imagescan]}, spec: {image: app, interval: null, policy: {}}}`)
	e.await(t, "ImageScan", "scan", `"reason":"NotSupported","status":"False","type":"Ready"`)
	e.delete(t, "ImageScan", "scan")
}
