package clusterimport

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/common/names"
)

func TestImportContinuesWithTheCAThatTheServerUses(t *testing.T) {
	var none *issuer
	other, own := none.issue(t, "other", -time.Hour, time.Hour), none.issue(t, "own", -time.Hour, time.Hour)
	served := own.issue(t, "served", -time.Hour, time.Hour)
	h, d := importing(t)
	h.configure(t, map[string]any{"agentTLSMode": ""})
	d.serve(t, h, other.pem(), served)
	h.work1(t)
	h.answerToken(t)
	require.Error(t, h.reconcile(t.Context(), key))
	require.Equal(t, reasonUntrusted, h.imported(t).Reason)
	require.Contains(t, h.imported(t).Message, "put the CA that the server uses into certificate-authority-data")

	d.serve(t, h, own.pem(), served)
	h.importNow(t)
	assert.Equal(t, reasonImported, h.imported(t).Reason)
}

func TestImportContinuesOnceTheWorkspaceMayUseTheKubeconfig(t *testing.T) {
	const shared = "machines"
	h, d := importing(t)
	labelFor := func(namespace string) {
		secret := kubeconfigSecret(map[string][]byte{keyKubeconfig: d.kubeconfig})
		secret.Namespace, secret.Labels = shared, map[string]string{names.KubeconfigReferenceLabel: namespace}
		h.secrets.Add(secret)
	}
	labelFor("other")
	h.change(t, func(c *fleet.Cluster) { c.Spec.KubeConfigSecretNamespace = shared })
	h.work1(t)
	require.Equal(t, reasonSecretNamespace, h.imported(t).Reason)
	require.Contains(t, h.imported(t).Message, "label it "+names.KubeconfigReferenceLabel+"="+workspace)
	refused := fingerprintNow(t, h)

	labelFor(workspace)
	assert.NotEqual(t, refused, fingerprintNow(t, h), "the label requeues the Cluster")
	h.importNow(t)
	assert.Equal(t, reasonImported, h.imported(t).Reason)
}
