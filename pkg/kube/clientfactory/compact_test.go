package clientfactory

import (
	"testing"

	"github.com/rancher/wrangler/v3/pkg/genericcondition"
	"github.com/stretchr/testify/require"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
)

func deploymentOf(current, staged string) *fleet.BundleDeployment {
	bd := &fleet.BundleDeployment{}
	bd.Name, bd.Labels, bd.Finalizers = "app", map[string]string{"a": "1", "b": ""}, []string{"f"}
	bd.Annotations = map[string]string{"version": current}
	bd.Spec.DeploymentID, bd.Spec.StagedDeploymentID = current, staged
	bd.Spec.Options.Helm, bd.Spec.StagedOptions.Helm = &fleet.HelmOptions{Version: current}, &fleet.HelmOptions{Version: staged}
	bd.Status.Conditions = []genericcondition.GenericCondition{{Type: "Ready", Message: current}}
	bd.Status.Resources = []fleet.BundleDeploymentResource{{Kind: "ConfigMap", Name: current}}
	bd.Status.Running = &fleet.RunningVersion{DeploymentID: current}
	return bd
}

func TestCompactSharesOnlyEqualFields(t *testing.T) {
	for _, tc := range []struct{ current, staged string }{{"1", "1"}, {"1", "2"}, {"2", "2"}} {
		compactor, first, bd := newCompactor(), deploymentOf("1", "1"), deploymentOf(tc.current, tc.staged)

		compactor.compact(first)
		compactor.compact(bd)

		require.Equal(t, deploymentOf("1", "1"), first)
		require.Equal(t, deploymentOf(tc.current, tc.staged), bd)
		require.Equal(t, tc.current == tc.staged, bd.Spec.Options.Helm == bd.Spec.StagedOptions.Helm)
		require.Equal(t, tc.current == "1", bd.Spec.Options.Helm == first.Spec.Options.Helm)
		require.Equal(t, tc.current == "1", &bd.Status.Conditions[0] == &first.Status.Conditions[0])
		require.Equal(t, tc.current == "1", &bd.Status.Resources[0] == &first.Status.Resources[0])
	}
}
