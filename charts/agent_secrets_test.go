package charts

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"helm.sh/helm/v3/pkg/engine"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/rancher/fleet/pkg/common/names"
	"github.com/rancher/fleet/pkg/registration"
)

func TestAgentChartHidesProxyPasswords(t *testing.T) {
	for variable, isHidden := range map[corev1.EnvVar]bool{
		{Name: "HTTPS_PROXY", Value: "http://shop:hunter2@proxy"}:     true,
		{Name: "https_proxy", Value: "shop:hunter2@proxy:3128"}:       true,
		{Name: "ALL_PROXY", Value: "socks5://hunter2@proxy"}:          true,
		{Name: "HTTP_PROXY", Value: "http://shop:hunter2$$@proxy"}:    true,
		{Name: "HTTPS_PROXY", Value: "http://shop:$(PASSWORD)@proxy"}: false,
		{Name: "HTTPS_PROXY", Value: "http://proxy"}:                  false,
		{Name: "CONTACT", Value: "shop@example.com"}:                  false,
	} {
		r := agent("extraEnv: [{name: " + variable.Name + ", value: '" + variable.Value + "'}]\n").mustRender(t)
		want := variable
		if isHidden {
			secret := find[*corev1.Secret](t, r, names.DefaultSystemNamespace, "fleet-agent-proxy")
			assert.Equal(t, strings.ReplaceAll(variable.Value, "$$", "$"), string(secret.Data[variable.Name]))
			key := &corev1.SecretKeySelector{LocalObjectReference: corev1.LocalObjectReference{Name: secret.Name}, Key: variable.Name}
			want = corev1.EnvVar{Name: variable.Name, ValueFrom: &corev1.EnvVarSource{SecretKeyRef: key}}
		}
		assert.Contains(t, find[*appsv1.Deployment](t, r, names.DefaultSystemNamespace, names.AgentDeployment).Spec.Template.Spec.Containers[0].Env, want)
		assert.NotContains(t, r.text(t), "hunter2")
	}
}

// The agent's bundle writes a proxy as the Cluster has it, and a variable with both forms is invalid.
func TestAgentChartClearsTheOtherFormOfAProxy(t *testing.T) {
	for proxy, want := range map[string]string{
		"http://shop:hunter2@proxy": `name: HTTPS_PROXY\s+value: ""\s+valueFrom:`,
		"http://proxy":              `name: HTTPS_PROXY\s+value: http://proxy\s+valueFrom: null`,
	} {
		chart, input, err := agent("proxy: " + proxy).input()
		require.NoError(t, err)
		files, err := engine.Render(chart, input)
		require.NoError(t, err)
		assert.Regexp(t, want, files["fleet-agent/templates/deployment.yaml"])
		assert.NotContains(t, files["fleet-agent/templates/configmap.yaml"], "null")
	}
}

func TestAgentChartKeepsAReferenceThatHelm4CannotRemove(t *testing.T) {
	deployment := func(r rendered) *appsv1.Deployment {
		return find[*appsv1.Deployment](t, r, names.DefaultSystemNamespace, names.AgentDeployment)
	}
	live := deployment(agent("proxy: http://shop:hunter2@proxy").mustRender(t))
	upgrade := agent("proxy: http://other").withLive(live)
	assert.Contains(t, deployment(upgrade.mustRender(t)).Spec.Template.Spec.Containers[0].Env, corev1.EnvVar{Name: "HTTPS_PROXY", Value: "http://other"})

	upgrade.helm = "v4.2.0"
	r := upgrade.mustRender(t)
	assert.Equal(t, live.Spec.Template.Spec.Containers[0].Env, deployment(r).Spec.Template.Spec.Containers[0].Env)
	assert.Equal(t, "http://other", string(find[*corev1.Secret](t, r, names.DefaultSystemNamespace, "fleet-agent-proxy").Data["HTTPS_PROXY"]))
}

func TestAgentTrustsTheSystemsRootsBesideItsCAOnlyOnRequest(t *testing.T) {
	configMap := func(values string) *corev1.ConfigMap {
		return find[*corev1.ConfigMap](t, agent(values).mustRender(t), names.DefaultSystemNamespace, names.AgentConfigMap)
	}
	assert.NotContains(t, configMap("").Data[names.ConfigKey], "agentTLSMode")

	explicit := configMap("agentTLSMode: system-store\n")
	assert.Contains(t, explicit.Data[names.ConfigKey], `"agentTLSMode": "system-store"`)
	assert.Contains(t, explicit.Annotations, registration.ExplicitTLSModeAnnotation)
}
