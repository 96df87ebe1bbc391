package clusterimport

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/common/config"
	"github.com/rancher/fleet/pkg/common/names"
	"github.com/rancher/fleet/pkg/registration"
	"github.com/rancher/fleet/pkg/registration/agentoptions"
)

// importAgain runs an import that is due, and returns the agent's configuration.
func importAgain(t *testing.T, h *hub, d *downstream) string {
	for range 2 { // the previous token is deleted, and another is created
		h.work1(t)
	}
	h.answerToken(t)
	h.work1(t)
	h.change(t, connectedNow(h))
	return fmt.Sprint(d.Object("ConfigMap", system, names.AgentConfigMap).Object["data"].(map[string]any)[names.ConfigKey])
}

func redeploy(c *fleet.Cluster) { c.Spec.RedeployAgentGeneration++ }

func TestAHubWithoutATLSModeTightensWithoutAnImport(t *testing.T) {
	h, d := joined(t)
	explicit, unset := map[string]any{"agentTLSMode": config.TLSSystemStore}, map[string]any{"agentTLSMode": ""}
	h.configure(t, explicit)
	importAgain(t, h, d)
	before := record(t, h)
	d.Reset()

	h.configure(t, unset)
	assert.Equal(t, config.TLSSystemStore, registration.KubeconfigTLSMode(h.cluster(), h.Config.Get()))
	h.work1(t)

	assert.Empty(t, d.Writes())
	assert.Equal(t, before.TokenUID, record(t, h).TokenUID)
	assert.Empty(t, registration.KubeconfigTLSMode(h.cluster(), h.Config.Get()))
	d.Reset()
	h.work1(t)
	assert.Empty(t, d.Requests(), "the CA is tried once")

	h.change(t, redeploy)
	assert.Contains(t, importAgain(t, h, d), config.TLSSystemStore, "the agent has not connected with its CA alone")

	d.Put(&corev1.Secret{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Secret"}, ObjectMeta: metav1.ObjectMeta{
		Namespace: system, Name: names.AgentCredentialStore, Annotations: map[string]string{registration.CAVerifiedAnnotation: "true"},
	}})
	h.change(t, redeploy)
	assert.NotContains(t, importAgain(t, h, d), "agentTLSMode")

	h.configure(t, explicit)
	assert.Contains(t, importAgain(t, h, d), config.TLSSystemStore)
	assert.Empty(t, d.Object("Secret", system, names.AgentCredentialStore).GetAnnotations())
	assert.False(t, record(t, h).CAVerified)
}

func TestAnImportWithSystemStoreUndoesAnEarlierTightening(t *testing.T) {
	h, d := joined(t)
	assert.Equal(t, config.TLSStrict, h.cluster().Status.AgentTLSMode)
	d.Put(&corev1.Secret{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Secret"}, ObjectMeta: metav1.ObjectMeta{
		Namespace: system, Name: names.AgentCredentialStore, Annotations: map[string]string{registration.CAVerifiedAnnotation: "true"},
	}})

	h.configure(t, map[string]any{"agentTLSMode": config.TLSSystemStore})

	assert.Contains(t, importAgain(t, h, d), config.TLSSystemStore)
	assert.Empty(t, d.Object("Secret", system, names.AgentCredentialStore).GetAnnotations())
}

func TestTheCAOfAnOfflineClusterIsTriedWhenItReconnects(t *testing.T) {
	h, d := joined(t)
	h.configure(t, map[string]any{"agentTLSMode": config.TLSSystemStore})
	importAgain(t, h, d)
	h.change(t, is(fleet.ClusterConditionAgentConnected, metav1.ConditionFalse, "Test", h.clock.Now()))
	d.Reset()

	h.configure(t, map[string]any{"agentTLSMode": ""})
	h.work1(t)
	assert.Empty(t, d.Requests())

	h.change(t, connectedNow(h))
	h.work1(t)
	assert.True(t, record(t, h).CAVerified)
}

func TestAnImportCopiesTheProxyThatTheClusterRefersTo(t *testing.T) {
	h, d := joined(t)
	variables, data := agentoptions.HideProxyPasswords([]corev1.EnvVar{{Name: "HTTPS_PROXY", Value: "http://shop:hunter2@proxy"}})
	secret := h.secrets.Live(workspace, h.cluster().Spec.KubeConfigSecret).DeepCopy()
	secret.Data[agentoptions.ProxyKeyPrefix+"HTTPS_PROXY"] = data["HTTPS_PROXY"]
	secret.Data[agentoptions.ProxyKeyPrefix+"HTTP_PROXY"] = []byte("no longer used")
	_, err := h.secrets.Update(secret)
	assert.NoError(t, err)
	h.change(t, func(c *fleet.Cluster) { c.Spec.AgentEnvVars = variables })
	h.change(t, redeploy)

	importAgain(t, h, d)

	assert.Equal(t, map[string]any{"HTTPS_PROXY": "aHR0cDovL3Nob3A6aHVudGVyMkBwcm94eQ=="}, d.Object("Secret", system, agentoptions.ProxySecret).Object["data"])
}

func TestTheProxysPasswordMovesWithTheAgent(t *testing.T) {
	h, d := joined(t)
	variables, data := agentoptions.HideProxyPasswords([]corev1.EnvVar{{Name: "HTTPS_PROXY", Value: "http://shop:hunter2@proxy"}})
	d.Put(&corev1.Secret{
		TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Secret"}, ObjectMeta: metav1.ObjectMeta{Namespace: system, Name: agentoptions.ProxySecret}, Data: data,
	})
	h.change(t, func(c *fleet.Cluster) { c.Spec.AgentEnvVars, c.Spec.AgentNamespace = variables, "agents" })

	importAgain(t, h, d)

	assert.Equal(t, d.Object("Secret", system, agentoptions.ProxySecret).Object["data"], d.Object("Secret", "agents", agentoptions.ProxySecret).Object["data"])
}

func TestAnImportWaitsForTheProxysPassword(t *testing.T) {
	variables, data := agentoptions.HideProxyPasswords([]corev1.EnvVar{{Name: "HTTPS_PROXY", Value: "http://shop:hunter2@proxy"}})
	for name, remedy := range map[string]func(*hub, *downstream){
		"on the hub": func(h *hub, _ *downstream) {
			secret := h.secrets.Live(workspace, h.cluster().Spec.KubeConfigSecret).DeepCopy()
			secret.Data["agentProxy.HTTPS_PROXY"] = data["HTTPS_PROXY"]
			_, err := h.secrets.Update(secret)
			assert.NoError(t, err)
		},
		"downstream": func(_ *hub, d *downstream) {
			d.Put(&corev1.Secret{
				TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Secret"}, ObjectMeta: metav1.ObjectMeta{Namespace: system, Name: agentoptions.ProxySecret}, Data: data,
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			h, d := importing(t)
			h.change(t, func(c *fleet.Cluster) { c.Spec.AgentEnvVars = variables })
			h.work1(t)
			h.answerToken(t)

			assert.Error(t, h.reconcile(t.Context(), key))
			assert.Contains(t, h.imported(t).Message, "or as key agentProxy.HTTPS_PROXY of secret "+workspace+"/kubeconfig on the hub")
			assert.Nil(t, d.Object("Deployment", system, names.AgentDeployment))

			remedy(h, d)
			h.work1(t)
			assert.NotNil(t, d.Object("Deployment", system, names.AgentDeployment))
			assert.NotNil(t, d.Object("Secret", system, agentoptions.ProxySecret))
		})
	}
}
