package bundlereader

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/base64"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"unicode/utf8"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/content"
)

// fileSet holds the files of a bundle by resource name, within the limits that agents accept.
type fileSet struct {
	data map[string][]byte
	size int
}

func newFileSet() *fileSet { return &fileSet{data: map[string][]byte{}} }

func (s *fileSet) add(name string, data []byte) error {
	if err := content.CheckName(name); err != nil {
		return fmt.Errorf("file %.200q: %w", name, err)
	}
	s.size += len(data) - len(s.data[name])
	s.data[name] = data
	if len(s.data) > content.MaxFiles || s.size > content.MaxFileBytes {
		return fmt.Errorf("the bundle exceeds the limit of %d files or %d MiB: split it, or exclude files with %s",
			content.MaxFiles, content.MaxFileBytes>>20, ignoreFile)
	}
	return nil
}

func (s *fileSet) has(name string) bool {
	_, found := s.data[name]
	return found
}

// below returns the files in a folder, sorted, with names relative to it.
func (s *fileSet) below(dir string) []content.File {
	var files []content.File
	for _, name := range slices.Sorted(maps.Keys(s.data)) {
		if inner := relative(dir, name); !escapes(inner) {
			files = append(files, content.File{Name: inner, Data: s.data[name]})
		}
	}
	return files
}

// resources encodes the files. Binary files are always compressed.
func (s *fileSet) resources(compress bool) []fleet.BundleResource {
	var resources []fleet.BundleResource
	var packed bytes.Buffer
	zipper := gzip.NewWriter(&packed)
	for _, file := range s.below(".") {
		if !compress && utf8.Valid(file.Data) && !bytes.Contains(file.Data, []byte{0}) {
			resources = append(resources, fleet.BundleResource{Name: file.Name, Content: string(file.Data)})
			continue
		}
		packed.Reset()
		zipper.Reset(&packed)
		_, _ = zipper.Write(file.Data) // writes to a bytes.Buffer cannot fail
		_ = zipper.Close()
		resources = append(resources, fleet.BundleResource{
			Name: file.Name, Encoding: content.EncodingGzip, Content: base64.StdEncoding.EncodeToString(packed.Bytes()),
		})
	}
	return resources
}

// copier copies a folder of a checkout into a bundle.
type copier struct {
	*builder
	from checkout
	// open are the resolved folders that are being copied, to detect link cycles.
	open map[string]bool
}

// copyDir adds the folder dir to the bundle as dest, without hidden and ignored files.
func (b *builder) copyDir(ctx context.Context, from checkout, dir, dest string) error {
	return copier{b, from, map[string]bool{}}.copy(ctx, dir, dest, nil)
}

func (c copier) copy(ctx context.Context, dir, dest string, rules ignoreRules) error {
	resolved, err := c.from.resolve(dir)
	if err != nil {
		return err
	}
	if c.open[resolved] {
		return fmt.Errorf("%s links to a folder that contains it: remove the link, or list it in %s", dir, ignoreFile)
	}
	if c.copiedDirs++; c.copiedDirs > content.MaxFiles {
		return fmt.Errorf("the bundle exceeds the limit of %d folders", content.MaxFiles)
	}
	c.open[resolved] = true
	defer delete(c.open, resolved)

	entries, err := c.from.readDir(dir)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() == ignoreFile }) {
		own, err := c.readIgnoreFile(dir)
		if err != nil {
			return err
		}
		rules = slices.Concat(rules, own)
	}
	for _, entry := range entries {
		if err := ctx.Err(); err != nil {
			return err
		}
		name := path.Join(dir, entry.Name())
		if isHidden(entry.Name()) || rules.match(name, !entry.Type().IsRegular()) {
			continue
		}
		if err := c.copyEntry(ctx, name, path.Join(dest, entry.Name()), rules); err != nil {
			return err
		}
	}
	return nil
}

func (c copier) copyEntry(ctx context.Context, name, dest string, rules ignoreRules) error {
	_, info, err := c.from.stat(name)
	if err != nil {
		return err
	}
	if info.IsDir() {
		return c.copy(ctx, name, dest, rules)
	}
	data, err := c.from.readFile(name, content.MaxFileBytes)
	if err != nil {
		return err
	}
	return c.files.add(dest, data)
}

func (c copier) readIgnoreFile(dir string) (ignoreRules, error) {
	data, err := c.from.readFile(path.Join(dir, ignoreFile), maxIgnoreBytes)
	if err != nil {
		return nil, err
	}
	rules, warnings, err := parseIgnore(dir, data)
	c.warnings = append(c.warnings, warnings...)
	return rules, err
}
