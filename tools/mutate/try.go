package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
)

// failedTest is the line of go test that names a test which failed.
var failedTest = regexp.MustCompile(`(?m)^\s*--- FAIL: (\S+)`)

// try runs the tests without the defence. It is well where one of them fails.
func try(root string, d defence) (verdict string, ok bool) {
	folder, err := os.MkdirTemp("", "mutate-")
	if err != nil {
		return err.Error(), false
	}
	defer os.RemoveAll(folder)
	cmd, err := testsWithout(root, folder, d)
	if err != nil {
		return err.Error(), false
	}
	out, err := cmd.CombinedOutput()
	if err != nil && !bytes.Contains(out, []byte(d.Says)) {
		return fmt.Sprintf("the tests failed without printing %q: %s", d.Says, lastLines(out, 5)), false
	}
	return judge(out, err)
}

// testsWithout is the command that runs the tests without the defence. What stands in for the source is put into folder.
func testsWithout(root, folder string, d defence) (*exec.Cmd, error) {
	original, err := filepath.Abs(filepath.Join(root, d.File))
	if err != nil {
		return nil, err
	}
	text, err := os.ReadFile(original)
	if err != nil {
		return nil, err
	}
	mutated, err := d.mutate(string(text))
	if err != nil {
		return nil, err
	}
	// The first failure says enough, and vet has seen the source as it is.
	cmd := exec.Command("go", "test", d.tests(), "-count=1", "-failfast", "-vet=off", "-run="+d.Run)
	if d.Suite == "" {
		overlay, err := writeOverlay(folder, original, mutated)
		cmd.Dir, cmd.Args = root, append(cmd.Args, "-overlay", overlay)
		return cmd, err
	}
	charts := filepath.Join(folder, "charts")
	if err := os.CopyFS(charts, os.DirFS(filepath.Join(root, "charts"))); err != nil {
		return nil, err
	}
	cmd.Dir = filepath.Join(root, "e2e")
	cmd.Env = append(cmd.Environ(), "FLEET_TEST_CHARTS="+charts)
	return cmd, os.WriteFile(filepath.Join(folder, d.File), []byte(mutated), 0o600)
}

// judge tells a test that failed from a source that does not compile.
func judge(out []byte, err error) (verdict string, ok bool) {
	var ended *exec.ExitError
	switch found := failedTest.FindSubmatch(out); {
	case err == nil:
		return "no test noticed", false
	case !errors.As(err, &ended):
		return err.Error(), false
	case found != nil:
		return "noticed by " + string(found[1]), true
	}
	return "the tests did not run: " + string(lastLines(out, 5)), false
}

func lastLines(out []byte, n int) []byte {
	lines := bytes.Split(bytes.TrimSpace(out), []byte("\n"))
	return bytes.Join(lines[max(0, len(lines)-n):], []byte(" | "))
}

// writeOverlay puts the changed file into a folder, with the list of what stands in for what.
func writeOverlay(folder, original, mutated string) (overlay string, err error) {
	changed := filepath.Join(folder, filepath.Base(original))
	if err := os.WriteFile(changed, []byte(mutated), 0o600); err != nil {
		return "", err
	}
	list, err := json.Marshal(map[string]any{"Replace": map[string]string{original: changed}})
	if err != nil {
		return "", err
	}
	overlay = filepath.Join(folder, "overlay.json")
	if err := os.WriteFile(overlay, list, 0o600); err != nil {
		return "", fmt.Errorf("writing the overlay: %w", err)
	}
	return overlay, nil
}
