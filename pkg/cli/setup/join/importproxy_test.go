package join_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/cli/setup/join/add"
	"github.com/rancher/fleet/pkg/common/names"
	"github.com/rancher/fleet/pkg/registration/agentoptions"
)

func TestAnImportStoresAProxysPasswordOnlyInSecrets(t *testing.T) {
	w := startWorld(t)
	onHub := func() string {
		return string(stored[corev1.Secret](w.hub, "Secret", "ws", "shop-kubeconfig").Data[agentoptions.ProxyKeyPrefix+"HTTPS_PROXY"])
	}
	w.ok(w.addImported("proxy=http://shop:hunter1@proxy"))
	assert.Equal(t, "http://shop:hunter1@proxy", onHub())

	for _, step := range []struct {
		password  string
		redeploys int64
	}{{"hunter1", 0}, {"hunter2", 1}, {"hunter2", 1}} {
		url := "http://shop:" + step.password + "@proxy"
		w.ok(w.addImported("proxy=" + url))

		assert.Equal(t, url, onHub())
		assert.Equal(t, url, string(stored[corev1.Secret](w.machine, "Secret", agentNamespace, agentoptions.ProxySecret).Data["HTTPS_PROXY"]))
		assert.Equal(t, step.redeploys, w.cluster().Spec.RedeployAgentGeneration)
		assert.Equal(t, []string{"HTTP_PROXY", "HTTPS_PROXY"}, agentoptions.ProxyKeys(w.cluster().Spec.AgentEnvVars))
		assert.NotContains(t, fmt.Sprint(w.cluster(), w.output()), "hunter")
	}
}

func TestAnImportNeedsTheProxysPasswordOnTheHubOrTheMachine(t *testing.T) {
	for _, flags := range []string{"proxy=http://shop:hunter2@proxy", "proxy=null"} {
		w := startWorld(t)
		w.ok(w.addImported("proxy=http://shop:hunter1@proxy"))
		replace := add.Options{Replace: true, DryRun: true}
		w.machine.Remove("Secret", agentNamespace, agentoptions.ProxySecret)
		w.ok(w.addWith(replace, ""))

		w.hub.Remove("Secret", "ws", "shop-kubeconfig")
		for _, o := range []add.Options{{}, {Replace: true}} {
			require.ErrorContains(t, w.addWith(o, ""), "pass it again with --set proxy=URL, or remove the proxy with --set proxy=null")
			assert.Empty(t, w.writes)
		}

		w.ok(w.addWith(replace, flags))
		w.ok(w.addImported(flags))
		w.hub.Remove("Secret", "ws", "shop-kubeconfig")
		w.ok(w.addImported(""))
	}
}

func TestAFileInstallsNoAgentWithoutTheProxysPassword(t *testing.T) {
	const proxy = "proxy=http://shop:hunter1@proxy"
	w := startWorld(t)
	w.declare(fleet.ClusterSpec{ClientID: "id"})
	w.ok(w.enroll(proxy))
	assert.NotContains(t, w.output(), "lacks the proxy's password")
	w.ok(w.applyFile())
	w.register()

	w.ok(w.enroll(""))
	assert.Contains(t, w.output(), "enroll it again with --set proxy=URL")
	w.machine.Remove("Deployment", agentNamespace, names.AgentDeployment)
	w.ok(w.applyFile())

	w.ok(w.enroll(""))
	w.machine.Remove("Deployment", agentNamespace, names.AgentDeployment)
	w.machine.Remove("Secret", agentNamespace, agentoptions.ProxySecret)
	require.ErrorContains(t, w.applyFile(), "`fleet cluster enroll shop -n ws --dir DIR --set proxy=URL`")
	assert.Nil(t, w.deployment())

	w.ok(w.enroll(proxy))
	w.ok(w.applyFile())
	assert.NotNil(t, w.deployment())
	assert.NotEmpty(t, stored[corev1.Secret](w.machine, "Secret", agentNamespace, agentoptions.ProxySecret).Data["HTTPS_PROXY"])
}
