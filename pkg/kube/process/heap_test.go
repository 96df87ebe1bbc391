package process

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestLargeHeapsAreCollectedEarlier(t *testing.T) {
	for megabytes, want := range map[uint64]int{0: 100, 48: 100, 96: 50, 4096: 40} {
		assert.Equal(t, want, gcPercent(megabytes<<20), "%d MB", megabytes)
	}
}
