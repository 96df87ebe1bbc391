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
