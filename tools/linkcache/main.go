// Command linkcache is a -toolexec wrapper that reuses linked binaries. Go's build cache does not keep test binaries, and
// linking them takes longer than running the unit tests.
//
//	go test -toolexec linkcache ...
//
// Binaries are kept in fleet-test-binaries in the user's cache directory. The least recently used ones are deleted when
// they exceed FLEET_LINK_CACHE_GB (default 12; 0 disables the cache).
package main

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

func main() {
	log.SetFlags(0)
	log.SetPrefix("linkcache: ")
	if len(os.Args) < 2 {
		log.Fatal("usage: go test -toolexec linkcache ...")
	}
	setting := cmp.Or(os.Getenv("FLEET_LINK_CACHE_GB"), "12")
	gigabytes, err := strconv.ParseUint(setting, 10, 16)
	if err != nil {
		log.Fatalf("FLEET_LINK_CACHE_GB is %q: set it to a whole number of gigabytes up to 65535, or to 0 to disable the cache", setting)
	}
	var c cache
	if dir, err := os.UserCacheDir(); err == nil {
		c = cache{dir: filepath.Join(dir, "fleet-test-binaries"), limit: int64(gigabytes) * 1e9}
	}
	err = c.run(os.Args[1], os.Args[2:])
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.Exited() {
		os.Exit(exit.ExitCode())
	}
	if err != nil {
		log.Fatal(err)
	}
}

// cache is a directory of binaries, named after their build IDs. A build ID covers the packages, the linker flags and the
// Go version, but not the C toolchain.
type cache struct {
	dir   string
	limit int64
}

// run runs a tool, unless it is the linker and its output is in the cache.
func (c cache) run(tool string, args []string) error {
	cmd := exec.Command(tool, args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	output, id := linkArguments(args)
	if c.limit == 0 || filepath.Base(tool) != "link" || output == "" || id == "" {
		return cmd.Run()
	}
	cached := filepath.Join(c.dir, strings.ReplaceAll(id, "/", "."))
	if copyProgram(cached, output, false) == nil {
		_ = os.Chtimes(cached, time.Time{}, time.Now()) // another process may have just evicted it
		return nil
	}
	if err := cmd.Run(); err != nil {
		return err
	}
	// A full disk must not fail the build.
	if os.MkdirAll(c.dir, 0o755) == nil && copyProgram(output, cached, true) == nil {
		c.evict()
	}
	return nil
}

// linkArguments returns the output file and the build ID. The ID is empty if -ldflags replaces the one that Go computed.
func linkArguments(args []string) (output, id string) {
	ids := 0
	for i, arg := range args {
		if arg == "-o" && i+1 < len(args) {
			output = args[i+1]
		}
		if strings.HasPrefix(strings.TrimLeft(arg, "-"), "buildid") {
			id, ids = strings.TrimPrefix(arg, "-buildid="), ids+1
		}
	}
	if ids != 1 {
		return output, ""
	}
	return output, id
}

// copyProgram copies a file and then renames it, so that concurrent builds never see a partial copy. With durable, that also
// holds after a crash of the machine.
func copyProgram(from, to string, durable bool) error {
	source, err := os.Open(from)
	if err != nil {
		return err
	}
	defer source.Close()
	target, err := os.CreateTemp(filepath.Dir(to), "partial-")
	if err != nil {
		return err
	}
	defer os.Remove(target.Name())
	_, err = io.Copy(target, source)
	if err == nil && durable {
		err = target.Sync()
	}
	if err := errors.Join(err, target.Chmod(0o755), target.Close()); err != nil {
		return err
	}
	return os.Rename(target.Name(), to)
}

// evict deletes the least recently used files until the cache fits its limit.
func (c cache) evict() {
	entries, _ := os.ReadDir(c.dir)
	var files []fs.FileInfo
	for _, entry := range entries {
		if info, err := entry.Info(); err == nil {
			files = append(files, info)
		}
	}
	slices.SortFunc(files, func(a, b fs.FileInfo) int { return b.ModTime().Compare(a.ModTime()) })
	var total int64
	for _, file := range files {
		if total += file.Size(); total > c.limit {
			_ = os.Remove(filepath.Join(c.dir, file.Name()))
		}
	}
}
