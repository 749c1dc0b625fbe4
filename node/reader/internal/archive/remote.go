package archive

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"roundtable/backup"
	"roundtable/backup/store"
	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/dbin"
)

const (
	// MaxBundle is the size of the largest compressed bundle that is read from a store.
	MaxBundle = 4 << 30

	maxDownloads  = 2 // at a time; each is in memory until it has been written to the cache folder
	cachedBundles = 8
	storePatience = 5 * time.Second // the uploader retries for itself, and reports the error meanwhile
)

// remote reads from the store, which it opens at first use: finding credentials may need the network.
type remote struct {
	open      func(context.Context) (backup.Store, error)
	opening   semaphore
	downloads semaphore
	cacheDir  string // the last downloads, which clients read at their own pace

	mu     sync.Mutex
	opened backup.Store
	cached []uint32 // bases, oldest first
}

// semaphore is a lock that a context can interrupt.
type semaphore chan struct{}

func (s semaphore) acquire(ctx context.Context) error {
	select {
	case s <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (s semaphore) release() { <-s }

func newRemote(config Config) *remote {
	r := &remote{
		open:      config.openStore,
		opening:   make(semaphore, 1),
		downloads: make(semaphore, maxDownloads),
		cacheDir:  filepath.Join(config.Dir, "cache"),
	}
	if r.open == nil {
		r.open = func(ctx context.Context) (backup.Store, error) {
			return store.Open(ctx, config.Store, store.Options{Env: config.Env, Patience: storePatience, MaxObject: MaxBundle})
		}
	}
	return r
}

func (r *remote) store(ctx context.Context) (backup.Store, error) {
	if err := r.opening.acquire(ctx); err != nil {
		return nil, err
	}
	defer r.opening.release()
	if r.opened == nil {
		opened, err := r.open(ctx)
		if err != nil {
			return nil, err
		}
		r.mu.Lock()
		r.opened = opened
		r.mu.Unlock()
	}
	return r.opened, nil
}

func (r *remote) close() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if closer, ok := r.opened.(io.Closer); ok {
		_ = closer.Close() // only idle connections
	}
	return r.clearCache()
}

func (r *remote) clearCache() error { return os.RemoveAll(r.cacheDir) }

func (r *remote) get(ctx context.Context, name string) ([]byte, error) {
	s, err := r.store(ctx)
	if err != nil {
		return nil, err
	}
	return s.Get(ctx, name)
}

// bundle opens the bundle of a block for a client.
func (r *remote) bundle(ctx context.Context, number uint32) (io.ReadCloser, error) {
	path := filepath.Join(r.cacheDir, dbin.BundleName(number))
	if file, err := os.Open(path); err == nil {
		return file, nil
	}
	if err := r.downloads.acquire(ctx); err != nil {
		return nil, err
	}
	defer r.downloads.release()
	if file, err := os.Open(path); err == nil {
		return file, nil
	}
	data, err := r.get(ctx, dbin.Bundles+dbin.BundleName(number))
	if err != nil {
		return nil, err
	}
	// The checksum is at the end, and a client must not get a block that it would refute.
	if _, err := readHeaders(bytes.NewReader(data), number); err != nil {
		return nil, fmt.Errorf("%s%s: %w", dbin.Bundles, dbin.BundleName(number), err)
	}
	if file, err := r.keep(dbin.Base(number), data); err == nil {
		return file, nil
	}
	return io.NopCloser(bytes.NewReader(data)), nil // a full disk must not stop clients
}

// keep writes a bundle to the cache folder and returns its open file, which outlives its place in the cache.
func (r *remote) keep(base uint32, data []byte) (*os.File, error) {
	if err := os.MkdirAll(r.cacheDir, 0o700); err != nil {
		return nil, err
	}
	file, err := os.CreateTemp(r.cacheDir, "unfinished")
	if err != nil {
		return nil, err
	}
	_, err = file.WriteAt(data, 0)
	r.mu.Lock()
	defer r.mu.Unlock()
	if err == nil {
		err = os.Rename(file.Name(), filepath.Join(r.cacheDir, dbin.BundleName(base)))
	}
	if err != nil {
		file.Close()
		return nil, errors.Join(err, os.Remove(file.Name()))
	}
	r.cached = append(slices.DeleteFunc(r.cached, func(other uint32) bool { return other == base }), base)
	if len(r.cached) > cachedBundles {
		_ = os.Remove(filepath.Join(r.cacheDir, dbin.BundleName(r.cached[0]))) // at worst it stays until Close
		r.cached = r.cached[1:]
	}
	return file, nil
}

// listBundles returns the blocks of the bundles whose names begin with a prefix.
func (r *remote) listBundles(ctx context.Context, prefix string) (blocks ranges, err error) {
	s, err := r.store(ctx)
	if err != nil {
		return nil, err
	}
	return ListBundles(ctx, s, prefix)
}

// ListBundles returns the blocks of a store's bundles whose names begin with a prefix, in ascending order.
func ListBundles(ctx context.Context, s backup.Store, prefix string) ([]Range, error) {
	var blocks ranges
	for object, err := range s.List(ctx, dbin.Bundles+prefix) {
		if err != nil {
			return nil, err
		}
		if base, ok := dbin.ParseBundleName(strings.TrimPrefix(object.Name, dbin.Bundles)); ok {
			blocks.add(bundleOf(base))
		}
	}
	return blocks, nil
}

// names returns the objects whose names begin with a prefix, in ascending order.
func (r *remote) names(ctx context.Context, prefix string) (names []string, err error) {
	s, err := r.store(ctx)
	if err != nil {
		return nil, err
	}
	for object, err := range s.List(ctx, prefix) {
		if err != nil {
			return nil, err
		}
		names = append(names, object.Name)
	}
	slices.Sort(names)
	return names, nil
}

// oneBlock returns a block from the first of its files among the names that is intact, or block.ErrNotFound.
func (r *remote) oneBlock(ctx context.Context, names []string, id block.ID) (*block.Block, error) {
	failure, prefix := block.ErrNotFound, dbin.OneBlockPrefix(id)
	for _, name := range names {
		if !strings.HasPrefix(filepath.Base(name), prefix) {
			continue
		}
		data, err := r.get(ctx, name)
		if errors.Is(err, backup.ErrNotFound) { // a merger deletes one-block files
			continue
		}
		if err != nil {
			return nil, err
		}
		var found *block.Block
		for b, err := range dbin.Blocks(bytes.NewReader(data)) {
			if err != nil {
				found, failure = nil, fmt.Errorf("%s: %w", name, err)
			} else if b.ID == id {
				found = b
			}
		}
		if found != nil {
			return found, nil
		}
	}
	return nil, failure
}
