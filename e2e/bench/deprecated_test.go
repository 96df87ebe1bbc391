package bench

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestUpdateSectionCreatesAndReplaces(t *testing.T) {
	path := filepath.Join(t.TempDir(), "results.md")
	require.NoError(t, UpdateSection(path, "a", "old"))
	require.NoError(t, UpdateSection(path, "b", "other"))
	require.NoError(t, UpdateSection(path, "a", "new"))
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, "<!-- a:begin -->\nnew\n<!-- a:end -->\n\n<!-- b:begin -->\nother\n<!-- b:end -->\n", string(content))
}
