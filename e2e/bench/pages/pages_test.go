package pages

import (
	"flag"
	"io/fs"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

const root = "../../.."

var update = flag.Bool("update", false, "regenerate the pages")

func TestPagesAreCurrent(t *testing.T) {
	if *update {
		require.NoError(t, Update(root))
	}
	files, err := render(os.DirFS(root))
	require.NoError(t, err)
	for path, want := range files {
		have, err := fs.ReadFile(os.DirFS(root), path)
		require.NoError(t, err)
		require.Equal(t, want, string(have), "%s is outdated; run go -C e2e test ./bench/pages -update", path)
	}
}

func TestCostsAreExtrapolatedFromTheTwoLargestSizes(t *testing.T) {
	s := series{{10, 1}, {100, 120}, {1000, 300}}
	require.InDelta(t, 2100, s.extrapolate(10_000), 1e-9)
	require.InDelta(t, 5, series{{100, 6}, {1000, 5}}.extrapolate(10_000), 1e-9, "a cost does not fall")
}

func TestNumbersHaveTwoSignificantDigits(t *testing.T) {
	for value, want := range map[float64]string{0: "0", 0.456: "0.46", 12.3: "12", 99.7: "100", 20_100: "20,000", 1_049_000: "1,000,000"} {
		require.Equal(t, want, rounded(value))
	}
}
