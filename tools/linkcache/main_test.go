package main

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// TestMain lets the go command use the test binary as its -toolexec wrapper.
func TestMain(m *testing.M) {
	if os.Getenv("LINKCACHE_WRAPPER") != "" {
		main()
		return
	}
	os.Exit(m.Run())
}

func TestOnlyUnchangedBinariesAreReused(t *testing.T) {
	module, home := t.TempDir(), t.TempDir()
	self, err := os.Executable()
	must(t, err)
	goCache, err := exec.Command("go", "env", "GOCACHE").Output()
	must(t, err)
	must(t, os.WriteFile(filepath.Join(module, "go.mod"), []byte("module m\n"), 0o644))
	// run builds a program that prints the word and a variable, and returns what it prints.
	run := func(word, ldflags string, env ...string) string {
		t.Helper()
		source := "package main\nvar v string\nfunc main() { print(`" + word + "`, v) }\n"
		must(t, os.WriteFile(filepath.Join(module, "main.go"), []byte(source), 0o644))
		program := filepath.Join(t.TempDir(), "program")
		build := exec.Command("go", "build", "-C", module, "-toolexec", "'"+self+"'", "-ldflags", ldflags, "-o", program)
		build.Env = append(os.Environ(), "LINKCACHE_WRAPPER=1", "FLEET_LINK_CACHE_GB=", "XDG_CACHE_HOME="+home, "GOCACHE="+strings.TrimSpace(string(goCache)))
		build.Env = append(build.Env, env...)
		if out, err := build.CombinedOutput(); err != nil {
			return "build failed: " + string(out)
		}
		out, err := exec.Command(program).CombinedOutput()
		must(t, err)
		return string(out)
	}
	expect := func(what, got, want string) {
		t.Helper()
		if !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %q, want %q", what, got, want)
		}
	}

	expect("first build", run("one", ""), "one")
	cached, err := filepath.Glob(filepath.Join(home, "fleet-test-binaries", "*"))
	if len(cached) != 1 {
		t.Fatalf("cached binaries: %v, %v", cached, err)
	}
	// Replacing the cached binary shows whether a build uses it.
	must(t, os.WriteFile(cached[0], []byte("#!/bin/sh\necho cached\n"), 0o755))
	expect("same inputs", run("one", ""), "cached")
	expect("changed source", run("two", ""), "two")
	expect("changed flags", run("one", "-X main.v=!"), "one!")
	expect("fixed build ID", run("three", "-buildid=x")+run("four", "-buildid=x"), "threefour")
	expect("disabled cache", run("one", "", "FLEET_LINK_CACHE_GB=0"), "one")
	expect("unwritable cache", run("one", "", "XDG_CACHE_HOME="+cached[0]), "one")
	expect("invalid limit", run("one", "", "FLEET_LINK_CACHE_GB=lots"), `build failed: linkcache: FLEET_LINK_CACHE_GB is "lots"`)
}

func TestAFailedLinkIsReportedAndNotCached(t *testing.T) {
	c, dir := cache{dir: t.TempDir(), limit: 100}, t.TempDir()
	link := filepath.Join(dir, "link")
	must(t, os.WriteFile(link, []byte("#!/bin/sh\necho partial >\"$2\"\nexit 3\n"), 0o755))
	err := c.run(link, []string{"-o", filepath.Join(dir, "program"), "-buildid=id"})
	if exit, ok := errors.AsType[*exec.ExitError](err); !ok || exit.ExitCode() != 3 {
		t.Errorf("got %v, want exit status 3", err)
	}
	if cached, err := os.ReadDir(c.dir); err != nil || len(cached) > 0 {
		t.Errorf("got %v, %v, want an empty cache", cached, err)
	}
}

func TestLeastRecentlyUsedBinariesAreEvicted(t *testing.T) {
	c := cache{dir: t.TempDir(), limit: 25}
	for age, name := range []string{"newest", "older", "oldest"} {
		path := filepath.Join(c.dir, name)
		must(t, os.WriteFile(path, make([]byte, 10), 0o755))
		must(t, os.Chtimes(path, time.Time{}, time.Now().Add(-time.Duration(age+1)*time.Hour)))
	}
	must(t, c.run("/missing/link", []string{"-o", filepath.Join(t.TempDir(), "program"), "-buildid=oldest"}))
	c.evict()
	left, err := filepath.Glob(filepath.Join(c.dir, "*"))
	if want := []string{filepath.Join(c.dir, "newest"), filepath.Join(c.dir, "oldest")}; !slices.Equal(left, want) {
		t.Errorf("got %v, %v, want %v", left, err, want)
	}
}
