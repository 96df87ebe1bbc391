package git

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"

	"github.com/go-git/go-billy/v5/osfs"
	"github.com/go-git/go-git/v5/config"
	"github.com/go-git/go-git/v5/plumbing"
	"github.com/go-git/go-git/v5/plumbing/filemode"
	"github.com/go-git/go-git/v5/plumbing/format/packfile"
	"github.com/go-git/go-git/v5/plumbing/object"

	"github.com/rancher/fleet/pkg/userfile"
)

const (
	maxSubmodules      = 100
	maxGitmodulesBytes = 1 << 20
	maxPathBytes       = 4096
)

// unpacking limits how many packfiles are decompressed concurrently, and with that the memory of the process.
var unpacking = make(chan struct{}, 4)

// Checkout holds the files of one commit and its submodules in a temporary directory.
type Checkout struct {
	// Undeclared lists submodules without an entry in .gitmodules. Their directories are empty, as after git clone.
	Undeclared []string

	root *os.Root
}

// FS returns the files. Symbolic links cannot lead out of it.
func (c *Checkout) FS() fs.FS { return c.root.FS() }

// Close deletes the files.
func (c *Checkout) Close() error { return errors.Join(c.root.Close(), os.RemoveAll(c.root.Name())) }

// Clone checks out a tag, a branch or a full commit hash, or the default branch if revision is empty.
func (c *Client) Clone(ctx context.Context, remote Remote, revision string) (*Checkout, error) {
	refs, err := c.List(ctx, remote)
	if err != nil {
		return nil, err
	}
	commit, err := refs.Resolve(Ref{Revision: cmp.Or(revision, "HEAD")})
	if err != nil {
		return nil, fmt.Errorf("%s: %w", Redact(remote.URL), err)
	}
	return c.Checkout(ctx, remote, commit)
}

// Checkout downloads a commit with its submodules. It returns all files or an error, never a part.
func (c *Client) Checkout(ctx context.Context, remote Remote, commit string) (*Checkout, error) {
	dir, err := os.MkdirTemp(c.Dir, "checkout-")
	if err != nil {
		return nil, err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, errors.Join(err, os.Remove(dir))
	}
	checkout, w := &Checkout{root: root}, &treeWriter{client: c, root: root}
	err = run(ctx, remote, cmp.Or(c.CheckoutTimeout, DefaultCheckoutTimeout), func(ctx context.Context) error {
		return w.writeRepository(ctx, remote, plumbing.NewHash(commit), ".")
	})
	if err != nil {
		return nil, errors.Join(err, checkout.Close())
	}
	checkout.Undeclared = w.undeclared
	return checkout, nil
}

// treeWriter writes one checkout and counts it against the limits.
type treeWriter struct {
	client *Client
	root   *os.Root
	// A pack stores identical files and directories once, so both what is fetched and what is written are counted.
	fetched, written  int64
	files, submodules int
	undeclared        []string
}

// gitlinks are the commits of submodules by path.
type gitlinks map[string]plumbing.Hash

func (w *treeWriter) addBytes(total *int64, n int64) error {
	if *total += n; *total > w.client.maxBytes() {
		return fmt.Errorf("%w: more than %d bytes uncompressed", ErrTooLarge, w.client.maxBytes())
	}
	return nil
}

func (w *treeWriter) writeRepository(ctx context.Context, remote Remote, commit plumbing.Hash, dir string) error {
	links := gitlinks{}
	if err := w.writeCommit(ctx, remote, commit, dir, links); err != nil || len(links) == 0 {
		return err
	}
	urls, err := w.submoduleURLs(dir)
	if err != nil {
		return fmt.Errorf("%s: %w", path.Join(dir, ".gitmodules"), err)
	}
	for _, name := range slices.Sorted(maps.Keys(links)) {
		url, declared := urls[name]
		if !declared {
			w.undeclared = append(w.undeclared, name)
			continue
		}
		if w.submodules++; w.submodules > maxSubmodules {
			return fmt.Errorf("%w: more than %d submodules", ErrTooLarge, maxSubmodules)
		}
		submodule, err := remote.submodule(url)
		if err == nil {
			err = w.writeRepository(ctx, submodule, links[name], name)
		}
		if err != nil {
			return fmt.Errorf("submodule %s (%s): %w", name, Redact(url), classify(err))
		}
	}
	return nil
}

func (w *treeWriter) submoduleURLs(dir string) (map[string]string, error) {
	data, err := w.root.ReadFile(path.Join(dir, ".gitmodules"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if len(data) > maxGitmodulesBytes {
		return nil, fmt.Errorf("larger than %d bytes", maxGitmodulesBytes)
	}
	if data, err = userfile.Text(data); err != nil {
		return nil, err
	}
	modules := config.NewModules()
	if err := modules.Unmarshal(data); err != nil {
		return nil, err
	}
	urls := map[string]string{}
	for _, module := range modules.Submodules {
		urls[path.Join(dir, module.Path)] = module.URL
	}
	return urls, nil
}

func (w *treeWriter) writeCommit(ctx context.Context, remote Remote, hash plumbing.Hash, dir string, links gitlinks) error {
	temp := osfs.New(cmp.Or(w.client.Dir, os.TempDir()))
	file, err := temp.TempFile(".", "pack-")
	if err != nil {
		return err
	}
	defer func() { _, _ = file.Close(), temp.Remove(file.Name()) }()
	if err := w.client.fetch(ctx, remote, hash, file); err != nil {
		return err
	}
	select {
	case unpacking <- struct{}{}:
		defer func() { <-unpacking }()
	case <-ctx.Done():
		return ctx.Err()
	}
	pack, err := w.openPack(ctx, file)
	if err != nil {
		return err
	}
	var commit object.Commit
	if err := decode(pack, hash, &commit); errors.Is(err, plumbing.ErrObjectNotFound) {
		return fmt.Errorf("commit %s %w on any branch or tag", hash, ErrNotFound)
	} else if err != nil {
		return fmt.Errorf("commit %s: %w", hash, err)
	}
	return w.writeTree(ctx, pack, commit.TreeHash, dir, links)
}

func decode(pack *packfile.Packfile, hash plumbing.Hash, into object.Object) error {
	encoded, err := pack.Get(hash)
	if err != nil {
		return err
	}
	return into.Decode(encoded)
}

func (w *treeWriter) writeTree(ctx context.Context, pack *packfile.Packfile, hash plumbing.Hash, dir string, links gitlinks) error {
	var tree object.Tree
	if err := decode(pack, hash, &tree); err != nil {
		return fmt.Errorf("directory %s: %w", dir, err)
	}
	if w.files += len(tree.Entries); w.files > w.client.maxFiles() {
		return fmt.Errorf("%w: more than %d files and directories", ErrTooLarge, w.client.maxFiles())
	}
	for _, entry := range tree.Entries {
		name := path.Join(dir, entry.Name)
		if entry.Name == ".." || entry.Name == "." || path.Base(name) != entry.Name || len(name) > maxPathBytes {
			return fmt.Errorf("directory %.200s contains the invalid name %.200q", dir, entry.Name)
		}
		var err error
		switch entry.Mode {
		case filemode.Submodule:
			links[name] = entry.Hash
			err = w.root.Mkdir(name, 0o700)
		case filemode.Dir:
			if err = w.root.Mkdir(name, 0o700); err == nil {
				err = w.writeTree(ctx, pack, entry.Hash, name, links)
			}
		default:
			err = w.writeFile(pack, entry, name)
		}
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
	}
	return nil
}

func (w *treeWriter) writeFile(pack *packfile.Packfile, entry object.TreeEntry, name string) error {
	blob, err := pack.Get(entry.Hash)
	if err != nil {
		return fmt.Errorf("file %s: %w", name, err)
	}
	if err := w.addBytes(&w.written, blob.Size()); err != nil {
		return err
	}
	content, err := blob.Reader()
	if err != nil {
		return err
	}
	defer func() { _ = content.Close() }()
	if entry.Mode == filemode.Symlink {
		target, err := io.ReadAll(io.LimitReader(content, maxPathBytes))
		if err != nil {
			return err
		}
		return w.root.Symlink(string(target), name)
	}
	file, err := w.root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(file, content)
	return errors.Join(err, file.Close())
}
