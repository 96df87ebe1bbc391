package shortlived_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/rancher/fleet/e2e/stage"
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/registration"
)

func TestOpenTofuExample(t *testing.T) {
	prefix := os.Getenv("FLEET_OPENTOFU")
	if prefix == "" {
		t.Skip("FLEET_OPENTOFU is not set: it names a conda-forge prefix with opentofu, terraform-provider-helm and terraform-provider-kubernetes")
	}
	t.Parallel()
	e := newEnv(t, map[string]any{})
	e.RunNode(t, e.edge)
	dir, home, kubeconfig := t.TempDir(), t.TempDir(), e.kubeconfig(t)
	require.NoError(t, os.CopyFS(dir, os.DirFS(filepath.Join(e.Root, "examples", "opentofu"))))
	tryTofu := func(args ...string) (string, error) {
		command := exec.CommandContext(stage.Context(t), filepath.Join(prefix, "bin", "tofu"), append(args, "-no-color")...)
		command.Dir = dir
		command.Env = []string{
			"HOME=" + home, "TF_INPUT=0", "TF_VAR_name=edge-1", "TF_VAR_cluster_context=edge-1", "TF_VAR_kubeconfig=" + kubeconfig,
			"TF_VAR_chart=" + filepath.Join(e.Root, "charts", "fleet-agent"),
		}
		out, err := command.CombinedOutput()
		return string(out), err
	}
	tofu := func(args ...string) string {
		t.Helper()
		out, err := tryTofu(args...)
		require.NoError(t, err, "tofu %v:\n%s", args, out)
		return out
	}
	// conda-forge stores the providers under the host name of Terraform's registry. With -plugin-dir, nothing is downloaded.
	plugins := t.TempDir()
	require.NoError(t, os.CopyFS(filepath.Join(plugins, "registry.opentofu.org"), os.DirFS(filepath.Join(prefix, "plugins", "registry.terraform.io"))))
	tofu("init", "-plugin-dir", plugins)
	tofu("fmt", "-check")
	unversioned, err := tryTofu("plan", "-var", "chart=oci://127.0.0.1/charts/fleet-agent")
	require.Error(t, err)
	assert.Contains(t, unversioned, "Set chart_version to the hub's version")

	awaitManagedAgent := func() *fleet.Cluster {
		t.Helper()
		c, err := e.AwaitCluster(stage.Context(t), workspace, "edge-1", "the agent's bundle to be ready", func(c *fleet.Cluster) bool {
			return stage.Connected(c) && c.Status.Summary.Ready == 1
		})
		require.NoError(t, err)
		return c
	}

	// The hub writes the agent's own settings into the Cluster's spec, which must not appear in a plan.
	require.NoError(t, os.WriteFile(filepath.Join(dir, "terraform.tfvars"), []byte(`agent_values = { extraEnv = [{ name = "SITE", value = "1" }] }`), 0o600))
	applied := tofu("apply", "-auto-approve")
	joined := awaitManagedAgent()
	assert.Equal(t, "dev", joined.Labels["env"])
	assert.NotEmpty(t, joined.Spec.AgentEnvVars)
	tofu("plan", "-detailed-exitcode")

	// Time cannot change the plan, because neither the token nor its credential expires.
	token, err := stage.Get[fleet.ClusterRegistrationToken](t.Context(), e.Hub, stage.Tokens, workspace, "join-edge-1")
	require.NoError(t, err)
	assert.Nil(t, token.Status.Expires)
	assert.EqualValues(t, 1, token.Status.Uses)
	values, err := e.TokenValues(stage.Context(t), workspace, token.Name)
	require.NoError(t, err)
	jwt := values[registration.KeyToken].(string)
	claims, err := registration.ParseClaims(jwt)
	require.NoError(t, err)
	assert.Zero(t, claims.Expires)
	assert.NotContains(t, applied, jwt, "a pipeline's log must not have the token")

	e.StopController(t)
	e.RunController(t)
	e.fleet(t, "cluster", "label", "edge-1", "team=shop", "--yes")
	tofu("plan", "-detailed-exitcode")

	// A hub that requires a ttl deletes the token when it expires.
	e.fleet(t, "token", "delete", token.Name)
	stage.AwaitDeleted(t, e.Hub, stage.Secrets, workspace, token.Name)
	assert.Contains(t, tofu("apply", "-auto-approve", "-var", `labels={env="prod"}`), "1 added, 1 changed, 0 destroyed")
	assert.Equal(t, "prod", awaitManagedAgent().Labels["env"])

	tofu("destroy", "-auto-approve")
	stage.AwaitDeleted(t, e.Hub, stage.Clusters, workspace, "edge-1")
	stage.AwaitDeleted(t, e.Hub, stage.Tokens, workspace, token.Name)
	stage.AwaitDeleted(t, e.Hub, stage.Namespaces, "", joined.Status.Namespace)

	tofu("apply", "-auto-approve")
	assert.NotEqual(t, joined.UID, awaitManagedAgent().UID, "the same cluster can join again")
	tofu("destroy", "-auto-approve")
	e.fleet(t, "cluster", "remove", "edge-1", "--kubeconfig", kubeconfig, "--downstream-context", "edge-1", "--downstream-only")
}
