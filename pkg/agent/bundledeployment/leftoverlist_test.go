package bundledeployment

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestLeftoversAreCompleteAfterTheFirstPassOverTheVolumes(t *testing.T) {
	changes := 0
	r := New(Config{LeftoversChanged: func() { changes++ }})
	_, _, isComplete := r.Leftovers()
	assert.False(t, isComplete)

	for range 2 {
		r.volumes.expireVolumes(t.Context())
		_, _, isComplete = r.Leftovers()
		assert.True(t, isComplete)
		assert.Equal(t, 1, changes)
	}
}
