package agent

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"sigs.k8s.io/yaml"

	"github.com/rancher/fleet/e2e/bench"
)

func TestGeneratedCRDHasItsSizeAndChangesWithTheVersion(t *testing.T) {
	first := generateCRD("example.com", 0, 1, 100_000)
	assert.InEpsilon(t, 100_000, len(first), 0.25)
	assert.NotEqual(t, first, generateCRD("example.com", 0, 2, 100_000))
	var crd apiextensionsv1.CustomResourceDefinition
	require.NoError(t, yaml.UnmarshalStrict(first, &crd))
	assert.Equal(t, "widget0s.example.com", crd.Name)
}

func TestLargestBundleFitsIntoEtcd(t *testing.T) {
	bundle, err := largeBundle(0, 1)
	require.NoError(t, err)
	encoded, err := json.Marshal(bundle)
	require.NoError(t, err)
	assert.Less(t, len(encoded), 1<<20)
}

func TestLoadReportHasOnlySelectedScenarios(t *testing.T) {
	results := LoadReport{Runs: []LoadRun{{Charts: &Load{Usage: bench.Usage{Peak: 150}}}}}.Results()
	require.Len(t, results, 2)
	assert.Contains(t, results[0].Name, "peak memory")
	assert.InDelta(t, 150, results[0].Median, 0)
}
