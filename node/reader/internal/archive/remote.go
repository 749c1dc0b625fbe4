package archive

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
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

	storePatience = 5 * time.Second // the uploader retries for itself, and reports the error meanwhile
)

// remote reads from the store, which it opens at first use: finding credentials may need the network.
type remote struct {
	open    func(context.Context) (backup.Store, error)
	opening semaphore

	mu     sync.Mutex
	opened backup.Store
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
	r := &remote{open: config.openStore, opening: make(semaphore, 1)}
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

func (r *remote) close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if closer, ok := r.opened.(io.Closer); ok {
		_ = closer.Close() // only idle connections
	}
}

func (r *remote) get(ctx context.Context, name string) ([]byte, error) {
	s, err := r.store(ctx)
	if err != nil {
		return nil, err
	}
	return s.Get(ctx, name)
}

// bundle returns the file of a block's bundle.
func (r *remote) bundle(ctx context.Context, number uint32) ([]byte, error) {
	data, err := r.get(ctx, dbin.Bundles+dbin.BundleName(number))
	if errors.Is(err, store.TooBig) {
		err = fmt.Errorf("%w: %w", dbin.ErrFormat, err)
	}
	return data, err
}

// survey returns the store's bundles that have a block of a range, as surveyBundles does.
func (r *remote) survey(ctx context.Context, blocks Range) (ranges, error) {
	s, err := r.store(ctx)
	if err != nil {
		return nil, err
	}
	return surveyBundles(ctx, s, blocks)
}

// isEmpty reports whether the store has nothing in the folder of bundles.
func (r *remote) isEmpty(ctx context.Context) (bool, error) {
	s, err := r.store(ctx)
	if err != nil {
		return false, err
	}
	for _, err := range s.List(ctx, dbin.Bundles) {
		return false, err
	}
	return true, nil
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

// oneBlockNames returns the one-block files of the hundred that a block belongs to.
func (r *remote) oneBlockNames(ctx context.Context, number uint32) ([]string, error) {
	return r.names(ctx, fmt.Sprintf("%s%08d", dbin.OneBlocks, number/dbin.BundleSize))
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
