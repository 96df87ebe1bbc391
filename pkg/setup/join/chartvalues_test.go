package join

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/internal/registration/agentoptions"
	"github.com/rancher/fleet/pkg/userfile"
)

func settingsOf(t *testing.T, op *operation, flags string) agentSettings {
	t.Helper()
	settings, err := op.chartValues(op.cluster, set(t, flags))
	require.NoError(t, err)
	return settings
}

func render(t *testing.T, op *operation, flags string) renderedAgent {
	t.Helper()
	rendered, err := renderAgent(settingsOf(t, op, flags))
	require.NoError(t, err)
	return rendered
}

func envOf(pod corev1.PodSpec) map[string]string {
	env := map[string]string{}
	for _, variable := range pod.Containers[0].Env {
		env[variable.Name] = variable.Value
	}
	return env
}

func TestHubSettingsAndPrivateRepoURLAreUsedButNotAdopted(t *testing.T) {
	op := replacing(t, "")
	op.config.AgentImagePullPolicy = "Always"
	op.config.AgentHeartbeatInterval.Duration = 10 * time.Second
	op.config.AgentWorkers.BundleDeployment, op.config.AgentWorkers.Drift = "7", "8"
	op.config.ImagePullSecrets = []corev1.LocalObjectReference{{Name: "z"}, {Name: "a"}}
	op.cluster.Spec.PrivateRepoURL = "https://mirror:5000/"
	for _, version := range []string{":v1", "@sha256:abc", ":v1@sha256:abc"} {
		op.config.AgentImage = "registry.example.com/team/agent" + version
		rendered := render(t, op, "")
		assert.Equal(t, "mirror:5000/team/agent"+version, rendered.pod.Containers[0].Image)
		assert.Equal(t, corev1.PullAlways, rendered.pod.Containers[0].ImagePullPolicy)
		assert.ElementsMatch(t, op.config.ImagePullSecrets, rendered.pod.ImagePullSecrets)
		assert.Subset(t, envOf(rendered.pod), map[string]string{
			"HEARTBEAT_INTERVAL": "10s", "BUNDLEDEPLOYMENT_RECONCILER_WORKERS": "7", "DRIFT_RECONCILER_WORKERS": "8",
		})
		assert.Equal(t, &fleet.AgentOptions{}, rendered.options)
	}
	op.cluster.Spec.AgentPullSecrets = &[]corev1.LocalObjectReference{}
	assert.Empty(t, render(t, op, "").pod.ImagePullSecrets)
}

func TestFlagsOverrideAdoptedVariables(t *testing.T) {
	op := replacing(t, "proxy=http://old,noProxy=old,agentHeartbeatInterval=20s")
	for flags, want := range map[string][3]string{
		"":                            {"http://old", "old", "20s"},
		"proxy=http://new":            {"http://new", "old", "20s"},
		"proxy=null":                  {"", "old", "20s"},
		"noProxy=new":                 {"http://old", "new", "20s"},
		"agentHeartbeatInterval=1m0s": {"http://old", "old", "1m0s"},
		"extraEnv[0].name=HTTPS_PROXY,extraEnv[0].value=new": {"new", "old", "20s"},
	} {
		rendered := render(t, op, flags)
		env := envOf(rendered.pod)
		assert.Equal(t, want, [3]string{env["HTTPS_PROXY"], env["NO_PROXY"], env["HEARTBEAT_INTERVAL"]}, flags)
		assert.Empty(t, rendered.conflicts(op.cluster), flags)
	}
}

func TestDeclaredFieldsSurviveAJoinAndConflictsAreNamed(t *testing.T) {
	op := replacing(t, "")
	op.cluster.Spec = siteSpec()
	op.cluster.Spec.HostNetwork = new(true)
	for flags, want := range map[string]string{
		"":                                    "",
		"extraEnv[0].name=OTHER":              "",
		"proxy=http://other":                  "spec.agentEnvVars",
		"proxy=null":                          "spec.agentEnvVars",
		"fleetAgent.tolerations[0].key=other": "spec.agentTolerations",
		"fleetAgent.hostNetwork=false":        "spec.hostNetwork",
		mirrorValue + "=other:5000":           "spec.privateRepoURL",
	} {
		rendered := render(t, op, flags)
		assert.Equal(t, want, strings.Join(rendered.conflicts(op.cluster), " "), flags)
		joined := op.cluster.DeepCopy()
		agentoptions.Adopt(joined, rendered.options)
		assert.Equal(t, op.cluster.Spec, joined.Spec, flags)
	}
}

func TestALargeCABundleOfTheClusterIsNotReported(t *testing.T) {
	op := replacing(t, "proxy=http://proxy")
	bundle := strings.Repeat("certificate\n", 2000)
	op.cluster.Spec.AgentEnvVars = append(op.cluster.Spec.AgentEnvVars, corev1.EnvVar{Name: "PROXY_CA_BUNDLE", Value: bundle}, corev1.EnvVar{Name: "LAST"})
	rendered := render(t, op, "")
	assert.Equal(t, bundle, envOf(rendered.pod)["PROXY_CA_BUNDLE"])
	report, err := json.Marshal(rendered.options)
	require.NoError(t, err)
	assert.Less(t, len(report), maxReportedEnv)
	assert.Contains(t, string(report), "http://proxy")
}

func TestEmptyValuesKeepTheClustersSettingsAndNullRemovesThem(t *testing.T) {
	op := replacing(t, "proxy=http://old,noProxy=old,fleetAgent.nodeSelector.role=infra,fleetAgent.resources.limits.memory=1Gi,"+mirrorValue+"=site:5000")
	copied, err := userfile.Values([]byte(`
proxy: ""
noProxy: .svc
fleetAgent: {nodeSelector: {}, affinity: {}, resources: {}}
global: {cattle: {systemDefaultRegistry: ""}}
`))
	require.NoError(t, err)
	settings, err := op.chartValues(op.cluster, AddOptions{AgentValues: copied})
	require.NoError(t, err)
	rendered, err := renderAgent(settings)
	require.NoError(t, err)
	assert.Equal(t, render(t, op, "").options, rendered.options)

	removed := render(t, op, "proxy=null,noProxy=null,fleetAgent.nodeSelector=null,fleetAgent.resources=null,"+mirrorValue+"=null")
	assert.Equal(t, &fleet.AgentOptions{}, removed.options)
}
