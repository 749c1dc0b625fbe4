package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"roundtable/backup"
	"roundtable/backup/store"
	"roundtable/node/reader/internal/dbin"
	"roundtable/node/reader/storemark"
)

const (
	// MaxBundle is the size of the largest compressed bundle that is read from a store.
	MaxBundle = 4 << 30

	storeRetryTimeout = 5 * time.Second // the uploader does its own retries, and reports the error meanwhile
)

// remote reads from the store. It opens the store lazily, because finding credentials may need the network.
type remote struct {
	open    func(context.Context) (backup.Store, error)
	chainID func() string
	opening semaphore

	verified string      // the chain id that the store's marker was last compared with; guarded by opening
	marked   atomic.Bool // the store's marker matches our chain

	envFile  string
	env      []string    // the last usable content of envFile; guarded by opening
	outdated atomic.Bool // the store must be reopened with new credentials

	mu     sync.Mutex
	opened backup.Store
}

// semaphore is a lock whose acquire can be canceled.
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
	r := &remote{open: config.openStore, chainID: config.ChainID, opening: make(semaphore, 1)}
	r.envFile = config.EnvFile
	r.env = config.Env
	if r.chainID == nil {
		r.chainID = func() string { return "" }
	}
	if r.open == nil {
		r.open = func(ctx context.Context) (backup.Store, error) {
			return store.Open(ctx, config.Store,
				store.Options{Env: r.env, Patience: storeRetryTimeout, MaxObject: MaxBundle})
		}
	}
	return r
}

// store returns the store, unless it is marked with another chain's ID.
func (r *remote) store(ctx context.Context) (backup.Store, error) {
	if err := r.opening.acquire(ctx); err != nil {
		return nil, err
	}
	defer r.opening.release()
	r.rereadCredentials()
	if r.opened == nil || r.outdated.Load() {
		opened, err := r.open(ctx)
		if err != nil {
			return nil, err
		}
		r.outdated.Store(false)
		r.close()
		r.mu.Lock()
		r.opened = opened
		r.mu.Unlock()
	}
	if id := r.chainID(); id != "" && id != r.verified {
		marked, err := storemark.Check(ctx, r.opened, id)
		r.marked.Store(marked && err == nil)
		if err != nil {
			return nil, err
		}
		r.verified = id
	}
	return r.opened, nil
}

// rereadCredentials picks up rotated credentials. It ignores an unusable or empty file, as during an edit.
func (r *remote) rereadCredentials() {
	if r.envFile == "" {
		return
	}
	if env, err := store.ReadEnv(r.envFile); err == nil && len(env) > 0 && !slices.Equal(env, r.env) {
		r.env = env
		r.outdated.Store(true)
	}
}

// reopenOnAccessError schedules a reopen after an access error, since envFile may name another file whose
// credentials have changed.
func (r *remote) reopenOnAccessError(err error) {
	if r.envFile != "" && (errors.Is(err, store.Credentials) || errors.Is(err, store.Permission)) {
		r.outdated.Store(true)
	}
}

// readMark rereads the store's chain ID marker, which may have been written since the last read.
func (r *remote) readMark(ctx context.Context) error {
	if err := r.opening.acquire(ctx); err != nil {
		return err
	}
	r.verified = ""
	r.opening.release()
	_, err := r.store(ctx)
	return err
}

func (r *remote) close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if closer, ok := r.opened.(io.Closer); ok {
		_ = closer.Close() // closes only idle connections
	}
}

// get downloads a file. One that the store cannot deliver, because it is too big or in an archive tier, may still be
// intact. It gets dbin.ErrFormat, so that it becomes a conflict and holds up no other file.
func (r *remote) get(ctx context.Context, name string) ([]byte, error) {
	s, err := r.store(ctx)
	if err != nil {
		return nil, err
	}
	data, err := s.Get(ctx, name)
	r.reopenOnAccessError(err)
	if errors.Is(err, store.TooBig) || errors.Is(err, backup.ErrUnreadable) {
		err = fmt.Errorf("%w: %w", dbin.ErrFormat, err)
	}
	return data, err
}

// survey returns the store's bundles that overlap a range, as surveyBundles does.
func (r *remote) survey(ctx context.Context, blocks Range) (ranges, error) {
	s, err := r.store(ctx)
	if err != nil {
		return nil, err
	}
	return surveyBundles(ctx, s, blocks)
}

// isEmpty reports whether the store's bundle folder is empty.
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

// list returns the objects whose names begin with a prefix, in ascending order.
func (r *remote) list(ctx context.Context, prefix string) (objects []backup.Object, err error) {
	s, err := r.store(ctx)
	if err != nil {
		return nil, err
	}
	for object, err := range s.List(ctx, prefix) {
		if err != nil {
			return nil, err
		}
		objects = append(objects, object)
	}
	slices.SortFunc(objects, func(a, b backup.Object) int { return cmp.Compare(a.Name, b.Name) })
	return objects, nil
}

// oneBlockFiles returns the one-block files in the range of a block's bundle.
func (r *remote) oneBlockFiles(ctx context.Context, number uint32) ([]backup.Object, error) {
	return r.list(ctx, oneBlockPrefix(number))
}

func oneBlockPrefix(number uint32) string {
	return fmt.Sprintf("%s%08d", dbin.OneBlocks, number/dbin.BundleSize)
}
