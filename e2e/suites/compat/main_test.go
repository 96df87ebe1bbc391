// Package compat_test upgrades a running installation of the first release to the current binary and charts. It tests both
// compatibility promises: stored state stays usable, and clients of that release keep working.
package compat_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/rancher/fleet/e2e/lab"
	"github.com/rancher/fleet/e2e/stage"
)

const releasedCommit = "70f1b2a5b28cf23d57acbbe26460d8bede71ff2f"

func TestMain(m *testing.M) { os.Exit(stage.Main(m)) }

// buildRelease returns the source tree and the binary of the release. Both are cached in the lab's folder.
func buildRelease(t *testing.T) (source, program string) {
	root, err := lab.FindRoot()
	require.NoError(t, err)
	if err := run(t, root, "git", "cat-file", "-e", releasedCommit); err != nil {
		t.Skipf("commit %s is not in this checkout; fetch the full history: %v", releasedCommit, err)
	}
	source = filepath.Join(lab.DefaultStateDir(root), ".releases", releasedCommit)
	if _, err := os.Stat(source); err != nil {
		archive, partial := filepath.Join(t.TempDir(), "source.tar"), source+".partial"
		require.NoError(t, os.MkdirAll(partial, 0o700))
		require.NoError(t, run(t, root, "git", "archive", "-o", archive, releasedCommit))
		require.NoError(t, run(t, partial, "tar", "-xf", archive))
		require.NoError(t, os.Rename(partial, source))
	}
	program = filepath.Join(source, "bin", "fleet")
	build := func(module string) error {
		return run(t, source, "go", "build", "-buildvcs=false", "-ldflags=-s -w", "-modfile", filepath.Join(module, "go.mod"), "-o", program, ".")
	}
	// The current dependencies are already in the build cache.
	if stage.Reduced(t, "dependencies of the released binary:", "current", "original") == "current" {
		if err = build(root); err == nil {
			return source, program
		}
		t.Logf("falling back to the original dependencies: %v", err)
	}
	require.NoError(t, build(source))
	return source, program
}

func run(t *testing.T, dir, name string, args ...string) error {
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", cmd, err, out)
	}
	return nil
}
