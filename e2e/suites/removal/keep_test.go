package removal_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/rancher/fleet/e2e/stage"
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/source/git/gittest"
)

func TestBundleThatIsRecreatedDuringAPauseLeavesWhatItKept(t *testing.T) {
	t.Parallel()
	l, kill := newLeavingCluster(t, "keep")
	workspace, before := l.tenant.Workspace, l.uids(t)
	recreate := func(name string) {
		stage.Patch(t, l.Hub, stage.Bundles, workspace, name, `{"spec": {"keepResources": true}}`)
		stage.DeleteAndAwait(t, l.Hub, stage.Bundles, workspace, name)
		if name == l.chart {
			stage.AwaitDeleted(t, l.Edge, stage.Secrets, l.chart, "sh.helm.release.v1."+name+".v1")
			kill() // it misses the deletion of the other bundle
		}
		bundle := fleet.NewBundle(workspace, name, fleet.Bundle{})
		bundle.Spec.Targets = []fleet.BundleTarget{{ClusterName: l.name}}
		bundle.Spec.Resources = []fleet.BundleResource{{Name: "cm.yaml", Content: gittest.ConfigMap(name+"-new", "new")}}
		if name == l.chart {
			bundle.Spec.DefaultNamespace = l.chart
		}
		require.NoError(t, stage.Create(t.Context(), l.Hub, stage.Bundles, "Bundle", workspace, bundle))
		l.AwaitBundleDeployment(t, l.namespace, name)
	}

	l.RunCLI(t, "cluster", "pause", l.name, "-n", workspace)
	recreate(l.chart)
	recreate(l.plain)
	l.RunAgent(t, l.tenant, "agent-1")
	l.RunCLI(t, "cluster", "resume", l.name, "-n", workspace)

	for _, name := range []string{l.chart, l.plain} {
		stage.AwaitObject(t, l.Hub, stage.BundleDeployments, l.namespace, name, "is ready", func(bd *fleet.BundleDeployment) bool {
			return bd.Status.Ready && bd.Status.NonModified && bd.Status.AppliedDeploymentID == bd.Spec.DeploymentID
		})
	}
	stage.AwaitValue(t, l.Edge, l.chart, l.chart+"-new", "new")
	stage.AwaitValue(t, l.Edge, "default", l.plain+"-new", "new")
	assert.Equal(t, before, l.uids(t))
}
