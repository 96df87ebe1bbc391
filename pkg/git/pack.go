package git

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"

	"github.com/go-git/go-billy/v5"
	"github.com/go-git/go-git/v5/plumbing/cache"
	"github.com/go-git/go-git/v5/plumbing/format/idxfile"
	"github.com/go-git/go-git/v5/plumbing/format/packfile"
)

const (
	// objectsPerFile leaves room for history, which some servers send with a commit that is not a tip.
	objectsPerFile  = 10
	objectCacheSize = 16 * cache.MiByte
)

// openPack indexes a downloaded packfile, after checking that it is safe to decompress.
func (w *treeWriter) openPack(ctx context.Context, file billy.File) (*packfile.Packfile, error) {
	file = cancellableFile{file, ctx}
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return nil, err
	}
	if err := w.measurePack(packfile.NewScanner(file)); err != nil {
		return nil, err
	}
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return nil, err
	}
	var indexer idxfile.Writer
	parser, err := packfile.NewParser(packfile.NewScanner(file), &indexer)
	if err != nil {
		return nil, err
	}
	if _, err := parser.Parse(); err != nil {
		return nil, err
	}
	index, err := indexer.Index()
	if err != nil {
		return nil, err
	}
	return packfile.NewPackfileWithCache(index, nil, file, cache.NewObjectLRU(objectCacheSize), 0), nil
}

// measurePack adds up the declared object sizes, which go-git enforces. A small pack can expand to any size.
func (w *treeWriter) measurePack(scanner *packfile.Scanner) error {
	_, count, err := scanner.Header()
	if err != nil {
		return err
	}
	if limit := int64(w.client.maxFiles()) * objectsPerFile; int64(count) > limit {
		return fmt.Errorf("%w: more than %d Git objects", ErrTooLarge, limit)
	}
	for range count {
		size, err := nextObjectSize(scanner)
		if err != nil {
			return err
		}
		if size > maxObjectBytes {
			return fmt.Errorf("%w: a file is larger than %d MiB", ErrTooLarge, maxObjectBytes>>20)
		}
		if err := w.addBytes(&w.fetched, int64(size)); err != nil {
			return err
		}
	}
	return nil
}

func nextObjectSize(scanner *packfile.Scanner) (uint64, error) {
	header, err := scanner.NextObjectHeader()
	if err != nil {
		return 0, err
	}
	size := uint64(header.Length)
	if !header.Type.IsDelta() || size > maxObjectBytes {
		return size, nil
	}
	// A delta starts with the size of its base, followed by the size of its result.
	var delta bytes.Buffer
	if _, _, err := scanner.NextObject(&delta); err != nil {
		return 0, err
	}
	if _, err := binary.ReadUvarint(&delta); err != nil {
		return 0, err
	}
	result, err := binary.ReadUvarint(&delta)
	return max(size, result), err
}

// cancellableFile lets a deadline interrupt go-git's parser, which takes no context.
type cancellableFile struct {
	billy.File
	ctx context.Context
}

func (f cancellableFile) Read(p []byte) (int, error) {
	if err := f.ctx.Err(); err != nil {
		return 0, err
	}
	return f.File.Read(p)
}
