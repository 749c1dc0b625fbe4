package backfill

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"roundtable/backup"
	"roundtable/backup/store"
	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/node/reader"
)

// stallTimeout is how long a Job waits for its next block.
const stallTimeout = 15 * time.Minute

// Job backfills one range.
type Job struct {
	Range
	Store   string   // the block store's URL
	Env     []string // the store's credentials
	WorkDir string   // parent of this range's folder

	Nodeos   string
	Template string // config.ini contents; may be empty
	Peers    []string
	Console  bool

	Say      func(format string, args ...any)                  // reports a step
	Progress func(s reader.ConvertSummary, first, last uint32) // first..last: the blocks to backfill
}

// Run backfills the range. It returns nil only once each bundle (file of 100 blocks) is written or verified in the
// store. It can be retried after any failure.
func (j Job) Run(ctx context.Context) error {
	first, last, err := j.missing(ctx, false)
	if err != nil {
		return err
	}
	bucket, err := store.Open(ctx, j.Store, store.Options{Env: j.Env})
	if err != nil {
		return err
	}
	defer func() { _ = bucket.Close() }()
	if first == 0 {
		if needed, err := j.needsChainID(ctx, bucket); !needed {
			return err
		}
	}
	dir, err := fsutil.Abs(filepath.Join(j.WorkDir, fmt.Sprintf("range-%d-%d", j.First, j.Last)))
	if err == nil {
		err = os.MkdirAll(dir, 0o700)
	}
	if err != nil {
		return hint.With(err, "set --work-dir to a folder that this user can write to")
	}
	lock, err := fsutil.TryLockPath(dir, fsutil.Exclusive)
	if err != nil {
		return hint.With(fmt.Errorf("cannot lock %s: %w", dir, err), "is this range already running?")
	}
	defer lock.Close()
	// Discard the state of any earlier attempt, because nodeos would not print those blocks again.
	scratch := filepath.Join(dir, "scratch")
	if err := os.RemoveAll(scratch); err != nil {
		return err
	}
	err = j.convert(ctx, bucket, scratch, filepath.Join(dir, "nodeos.log"), first, last)
	if err := errors.Join(err, os.RemoveAll(scratch)); err != nil {
		return err
	}
	if first, _, err = j.missing(ctx, true); err == nil && first != 0 {
		err = hint.With(fmt.Errorf("the store is missing the bundle for block %d", first), "run this range again")
	}
	if err != nil {
		return err
	}
	return os.RemoveAll(dir)
}

// convert starts a node, checks its chain against the store, and converts blocks first to last (none if first is 0).
func (j Job) convert(ctx context.Context, bucket backup.Store, dir, log string, first, last uint32) error {
	n, err := j.startNode(ctx, dir, log)
	if err != nil {
		return err
	}
	defer n.close()
	defer context.AfterFunc(ctx, n.Kill)() // ends a read of its output
	if err := j.checkChain(ctx, bucket, n.chainID); errors.Is(err, errNoChainID) && n.sawEOF.Load() {
		return n.failure()
	} else if err != nil || first == 0 {
		return err
	}
	j.Say("nodeos has started and will replay blocks %d to %d; its log is %s", first, last, log)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	read := int64(0)
	lastProgress := time.Now()
	_, err = reader.Convert(ctx, io.MultiReader(n.spool, n), reader.ConvertOptions{
		Name: "nodeos' output", Start: first, Stop: last, Store: j.Store, Env: j.Env, WorkDir: dir, Suffix: "backfill",
		Progress: func(s reader.ConvertSummary) {
			if s.First > first { // fail now, rather than at the end of the range
				cancel(hint.With(fmt.Errorf("the snapshot is from block %d, too late for block %d", s.First-1, first),
					"recreate the plan, giving the snapshot's actual block as NUMBER=FILE"))
			}
			if now := n.bytesRead.Load(); now != read || s.Waiting > 0 {
				read = now
				lastProgress = time.Now()
			} else if time.Since(lastProgress) > stallTimeout {
				cancel(hint.With(errors.New("nodeos is receiving no blocks"+n.logTail()),
					"check that its peers are on this chain, accept its connection, and have the range's blocks"))
			}
			j.Progress(s, first, last)
		},
	})
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case n.sawEOF.Load():
		return n.failure()
	}
	if failure, ok := errors.AsType[*reader.ConvertError](err); ok {
		return hint.With(failure.Err, failure.Hint)
	}
	return err
}
