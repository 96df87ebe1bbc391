package clientfactory

import (
	"testing"

	"github.com/rancher/wrangler/v3/pkg/genericcondition"
	"github.com/stretchr/testify/require"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
)

func TestCompactKeepsTheValue(t *testing.T) {
	for staged, shared := range map[string]bool{"1.0.0": true, "2.0.0": false} {
		bd := &fleet.BundleDeployment{}
		bd.Name, bd.Labels, bd.Finalizers = "app", map[string]string{"a": "1", "b": ""}, []string{"f"}
		bd.Spec.DeploymentID, bd.Spec.StagedDeploymentID = "1.0.0", staged
		bd.Spec.Options.Helm, bd.Spec.StagedOptions.Helm = &fleet.HelmOptions{Version: "1.0.0"}, &fleet.HelmOptions{Version: staged}
		bd.Status.Conditions = []genericcondition.GenericCondition{{Type: "Ready", LastUpdateTime: "now"}}
		bd.Status.Resources = []fleet.BundleDeploymentResource{{Kind: "ConfigMap", Name: "c"}}
		want := bd.DeepCopy()

		compact(bd)

		require.Equal(t, want, bd)
		require.Equal(t, shared, bd.Spec.Options.Helm == bd.Spec.StagedOptions.Helm)
	}
}
