package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// enter moves this process into the cgroups of the node, makes them the root of all that it can see of cgroups, and begins
// anew: a namespace belongs to a thread, and only the one that executes the program again has it.
func enter(cgroups, args []string) error {
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("path of this program: %w", err)
	}
	if _, statErr := os.Stat("/sys/fs/cgroup/cgroup.controllers"); statErr == nil {
		err = enterUnified(cgroups[0])
	} else {
		err = unshareAt(cgroups...)
	}
	if err != nil {
		return err
	}
	return syscall.Exec(self, append([]string{self, "run"}, args...), os.Environ())
}

// unshareAt creates a cgroup namespace that is rooted at the given cgroups.
func unshareAt(cgroups ...string) error {
	for _, dir := range cgroups {
		if err := join(dir); err != nil {
			return err
		}
	}
	if err := unix.Unshare(unix.CLONE_NEWCGROUP); err != nil {
		return fmt.Errorf("a cgroup namespace: %w", err)
	}
	return nil
}

// enterUnified handles cgroup v2, where only a cgroup without processes can delegate controllers to containers. The
// node's own processes therefore run in a child cgroup.
func enterUnified(dir string) error {
	if err := delegateControllers(filepath.Dir(dir)); err != nil {
		return err
	}
	if err := unshareAt(dir); err != nil {
		return err
	}
	if err := join(filepath.Join(dir, "init")); err != nil {
		return err
	}
	return delegateControllers(dir)
}

// delegateControllers enables all controllers of a v2 cgroup for its children.
func delegateControllers(dir string) error {
	available, err := os.ReadFile(filepath.Join(dir, "cgroup.controllers"))
	if err != nil {
		return fmt.Errorf("cgroup: %w", err)
	}
	enable := "+" + strings.Join(strings.Fields(string(available)), " +")
	if err := os.WriteFile(filepath.Join(dir, "cgroup.subtree_control"), []byte(enable), 0o644); err != nil {
		return fmt.Errorf("enable cgroup controllers (in a container, first move all processes out of %s): %w", dir, err)
	}
	return nil
}

// join makes a cgroup and moves this process there.
func join(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return fmt.Errorf("cgroup: %w", err)
	}
	// A cpuset begins without processors and takes no process before it has some.
	for _, file := range []string{"cpuset.cpus", "cpuset.mems"} {
		if err := inherit(dir, file); err != nil {
			return err
		}
	}
	if err := os.WriteFile(filepath.Join(dir, "cgroup.procs"), []byte("0"), 0o644); err != nil {
		return fmt.Errorf("enter cgroup: %w", err)
	}
	return nil
}

func inherit(dir, file string) error {
	own, err := os.ReadFile(filepath.Join(dir, file))
	if os.IsNotExist(err) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("cgroup: %w", err)
	}
	if len(bytes.TrimSpace(own)) > 0 {
		return nil
	}
	parents, err := os.ReadFile(filepath.Join(filepath.Dir(dir), file))
	if os.IsNotExist(err) { // the root of cgroup v2, where an empty cpuset inherits
		return nil
	}
	if err != nil {
		return fmt.Errorf("cgroup: %w", err)
	}
	if err := os.WriteFile(filepath.Join(dir, file), parents, 0o644); err != nil {
		return fmt.Errorf("cgroup: %w", err)
	}
	return nil
}
