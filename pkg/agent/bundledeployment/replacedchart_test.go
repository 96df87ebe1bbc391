package bundledeployment

import (
	"testing"

	"github.com/stretchr/testify/assert"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/helmdeployer"
)

func TestReplacedChartAdvisesCopyingItToAMirror(t *testing.T) {
	replaced := &helmdeployer.ChartReplacedError{Digest: "sha256:a", Served: "sha256:b"}
	err := explainReplacedChart(&fleet.BundleDeployment{}, replaced)
	assert.ErrorIs(t, err, replaced)
	assert.ErrorContains(t, err, "if the repository is a mirror, copy the chart there again")
	assert.ErrorContains(t, err, "copy the chart to a registry")
	assert.NoError(t, explainReplacedChart(&fleet.BundleDeployment{}, nil))
}
