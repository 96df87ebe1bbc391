package problem

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/yaml"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
)

func TestFailureInALaterPartitionIsNotTheFixes(t *testing.T) {
	var b fleet.Bundle
	var bd fleet.BundleDeployment
	var cluster fleet.Cluster
	require.NoError(t, yaml.UnmarshalStrict([]byte(`status: {conditions: [{type: Ready, status: "False"}]}`), &b))
	require.NoError(t, yaml.UnmarshalStrict([]byte(`{spec: {deploymentID: a, stagedDeploymentID: a},
status: {appliedDeploymentID: a, conditions: [{type: Installed, status: "False"}]}}`), &bd))
	require.NoError(t, yaml.UnmarshalStrict([]byte(`status: {agent: {lastSeen: "2026-01-01T00:00:00Z"}}`), &cluster))
	lookup := Lookup{
		Deployments: func(*fleet.Bundle) []*fleet.BundleDeployment { return []*fleet.BundleDeployment{&bd} },
		Cluster:     func(types.NamespacedName) *fleet.Cluster { return &cluster },
	}
	for commit, earlier := range map[string]bool{"bad": false, "fix": true} {
		b.Labels, bd.Labels = map[string]string{fleet.CommitLabel: commit}, map[string]string{fleet.CommitLabel: "bad"}

		d := lookup.Bundle(&b, time.Now())

		require.Len(t, d.Problems, 1)
		assert.Equal(t, earlier, d.Problems[0].Inherited, commit)
		assert.Equal(t, earlier, d.Outdated, commit)
	}
}
