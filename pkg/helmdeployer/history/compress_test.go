package history

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestBestCompressionIsUsedOnlyWhenNeeded(t *testing.T) {
	var data []byte
	random := rand.New(rand.NewPCG(1, 1))
	for range 10_000 {
		data = fmt.Appendf(data, "          field%d: value%d\n", random.IntN(20), random.IntN(20))
	}
	usual, err := Compress(data)
	require.NoError(t, err)
	for _, limit := range []int{len(usual), len(usual) - 1} {
		packed, err := compressTo(data, limit)
		require.NoError(t, err)
		assert.Equal(t, limit < len(usual), len(packed) < len(usual))
		unpacked, err := unpack(packed, len(data))
		require.NoError(t, err)
		assert.Equal(t, data, unpacked)
	}
}
