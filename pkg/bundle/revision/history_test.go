package revision

import (
	"testing"

	"github.com/stretchr/testify/assert"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
)

func TestHasHadKnowsTheCurrentAndThePreviousDeploymentID(t *testing.T) {
	bd, running := &fleet.BundleDeployment{}, ""
	for i, id := range []string{"s-1:a", "s-2:a", "s-3:a"} {
		bd.Spec.DeploymentID = id
		Annotate(bd, int64(i+1), running)
		running = id
	}
	for id, want := range map[string]bool{"s-3:a": true, "s-2:a": true, "s-2:b": false, "s-1:a": false} {
		assert.Equal(t, want, HasHad(bd, id), id)
	}
	assert.False(t, HasHad(nil, "s-3:a"))
}
