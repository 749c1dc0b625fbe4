package convert

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"roundtable/backup/store"
	"roundtable/node/reader/internal/archive"
	"roundtable/node/reader/internal/block"
)

const (
	storeRetryTimeout  = 2 * time.Minute  // how long to retry a failing store
	finalUploadTimeout = 30 * time.Second // upload time allowed after an interrupt
	probeTimeout       = 5 * time.Second

	// stateFolder is the archive's subfolder of WorkDir, which may contain other files.
	stateFolder = "reader-state"
)

// fileOutput writes blocks to a store.
type fileOutput struct {
	archive     *archive.Archive
	dir         string
	priorBlocks span // the final blocks of earlier runs that used dir
	close       func()
}

func openFiles(ctx context.Context, o Options) (*fileOutput, error) {
	if err := probe(ctx, o); err != nil {
		return nil, &Error{err, store.Hint(err)}
	}
	a, err := archive.Open(archive.Config{
		Dir: filepath.Join(o.WorkDir, stateFolder), Store: o.Store, Env: o.Env, Suffix: o.Suffix,
		Start: o.Start, Stop: o.Stop, OneBlocks: o.OneBlocks, Patience: storeRetryTimeout,
	})
	if err != nil {
		return nil, errorf("check that folder, or choose another with --work-dir",
			"cannot store the reader's state in %s: %w", o.WorkDir, err)
	}
	status := a.Status()
	return &fileOutput{archive: a, dir: o.WorkDir, priorBlocks: span{status.First, status.Final}, close: start(a)}, nil
}

// start uploads in the background, and returns a function that stops and closes everything.
func start(a *archive.Archive) func() {
	ctx, cancel := context.WithCancel(context.Background())
	var uploads sync.WaitGroup
	uploads.Go(func() { _ = a.Run(ctx) }) // Status and Finish report its errors
	return sync.OnceFunc(func() {
		cancel()
		uploads.Wait()
		_ = a.Close() // finish has already reported whether the blocks are safe
	})
}

// probe detects a mistyped store URL before any input is consumed; the archive would just keep retrying.
func probe(ctx context.Context, o Options) error {
	bucket, err := store.Open(ctx, o.Store, store.Options{Env: o.Env, Patience: probeTimeout})
	if err != nil {
		return err
	}
	defer func() { _ = bucket.Close() }()
	for _, err := range bucket.List(ctx, "merged-blocks/0000000000") {
		return err
	}
	return nil
}

func (f *fileOutput) append(b *block.Block) error {
	err := f.archive.Append(b)
	switch {
	case errors.Is(err, archive.ErrContradiction):
		return &Error{err, "the state of earlier runs with this --out is in " + f.dir}
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return &Error{err, "free some space and run this again: it continues where it stopped"}
	}
	return err
}

// throttle waits while the upload backlog is too large.
func (f *fileOutput) throttle(ctx context.Context) error {
	if err := f.archive.Throttle(ctx); err != nil && ctx.Err() == nil {
		return f.uploadError(err)
	}
	return nil
}

// finish uploads everything, continuing for a limited time after ctx ends.
func (f *fileOutput) finish(ctx context.Context) error {
	uploadCtx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(finalUploadTimeout, cancel) })()
	if err := errors.Join(f.archive.Sync(), f.archive.Finish(uploadCtx)); err != nil {
		if cause := f.archive.Status().StoreError; uploadCtx.Err() != nil && cause != nil {
			err = cause // more useful than "context canceled"
		}
		return f.uploadError(err)
	}
	if conflicts := f.archive.Status().Conflicts; len(conflicts) > 0 {
		return errorf("nothing was overwritten. Examine the store with: roundtable reader check",
			"the store has bundles that differ from ours: %s", strings.Join(conflicts, "; "))
	}
	return nil
}

func (f *fileOutput) uploadError(err error) error {
	hint := fmt.Sprintf("the blocks are kept in %s, and the next run with this --work-dir will upload them", f.dir)
	if errors.Is(err, archive.ErrOtherChain) {
		hint = "give each chain its own --out, and delete " + f.dir
	} else if remedy := store.Hint(err); remedy != "" {
		hint = remedy + "; " + hint
	}
	return &Error{fmt.Errorf("not all files were written: %w", err), hint}
}

func (f *fileOutput) gaps() []span {
	var gaps []span
	for _, gap := range f.archive.Status().Gaps {
		gaps = append(gaps, span{gap.First, gap.Last})
	}
	return gaps
}

// discard deletes a completed run's state, so that the next run can use any range.
func (f *fileOutput) discard() error {
	f.close()
	err := os.RemoveAll(filepath.Join(f.dir, stateFolder))
	_ = os.Remove(f.dir) // fails if it contains other files
	return err
}
