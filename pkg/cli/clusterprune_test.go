package cli

import (
	"testing"

	"github.com/stretchr/testify/assert"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
)

func TestPruneProgress(t *testing.T) {
	before := []fleet.LeftoverRelease{{ID: "1", Name: "a"}, {ID: "2", Name: "b"}}
	for problem, now := range map[string]fleet.LeftoverRelease{
		"still installed": before[0], "changed after": {ID: "3", Name: "a"}, "hook failed": {ID: "1", Name: "a", Error: "hook failed"},
	} {
		done, err := pruneProgress(before, []fleet.LeftoverRelease{now}, []string{"1"})
		assert.Equal(t, problem != "still installed", done)
		assert.ErrorContains(t, err, problem)
	}
	done, err := pruneProgress(before, before[1:], []string{"1"})
	assert.True(t, done)
	assert.NoError(t, err)
}
