package follow

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"os"
	"sync/atomic"
	"time"

	"roundtable/internal/backoff"
	"roundtable/internal/clock"
	"roundtable/internal/durable"
	"roundtable/internal/logkey"
	"roundtable/node/reader/internal/block"
)

const (
	defaultCheckpointBytes = 64 << 20
	// idleCheckpointDelay is how long the input must be idle before an early checkpoint. The manager measures the
	// backlog from the checkpoint, and would otherwise never see it reach zero.
	idleCheckpointDelay = 5 * time.Second

	minRetryDelay = time.Second
	maxRetryDelay = time.Minute
)

// Sink receives the blocks. After a crash, blocks since the last checkpoint are redelivered.
type Sink interface {
	Append(*block.Block) error
	// Sync returns when all appended blocks would survive a power loss.
	Sync() error
}

// Config configures a Follower.
type Config struct {
	Folder          Folder
	Sink            Sink
	CheckpointBytes int64 // input bytes between checkpoints; 0 = 64 MiB
	Log             *slog.Logger
	// Stop is the last block that the sink keeps; 0 for no limit. Up to CheckpointBytes of later lines are kept, so
	// that a Follower with a higher Stop can continue without a replay.
	Stop uint32
}

// Follower decodes a folder's deep-mind log files as they grow. Only one may use a folder at a time.
type Follower struct {
	cfg Config

	lines, bytes, blocks atomic.Uint64
	reached              atomic.Pointer[position]
	failure              atomic.Pointer[Failure]
	needsRestart         atomic.Bool
}

// Status is the state of a Follower.
type Status struct {
	Lines, Bytes, Blocks uint64   // read by this process
	Backlog              int64    // bytes that have not been read
	Failure              *Failure // nil while reading works
	NeedsRestart         bool     // lines were lost, so decoding needs nodeos' startup ABI dump
}

// New returns a Follower that will resume at the folder's checkpoint. It creates the folder if necessary.
func New(cfg Config) (*Follower, error) {
	if err := durable.MkdirAll(string(cfg.Folder)); err != nil {
		return nil, err
	}
	cfg.CheckpointBytes = cmp.Or(cfg.CheckpointBytes, defaultCheckpointBytes)
	cfg.Folder.removeTemporary()
	f := &Follower{cfg: cfg}
	f.reached.Store(new(cfg.Folder.checkpointPosition()))
	f.failure.Store(cfg.Folder.loadFailure())
	return f, nil
}

// Status may be called from any goroutine.
func (f *Follower) Status() Status {
	s := Status{
		Lines: f.lines.Load(), Bytes: f.bytes.Load(), Blocks: f.blocks.Load(),
		Failure: f.failure.Load(), NeedsRestart: f.needsRestart.Load(),
	}
	var err error
	if s.Backlog, err = f.cfg.Folder.bytesAfter(*f.reached.Load()); err != nil && s.Failure == nil {
		s.Failure = diskFailure(position{}, err)
	}
	return s
}

// Run reads until ctx ends. A failure is reported in the status; reading resumes at the checkpoint once its cause is
// gone.
func (f *Follower) Run(ctx context.Context) {
	changes := watchFolder(f.cfg.Folder, f.cfg.Log)
	defer changes.close()
	retry := backoff.Backoff{First: minRetryDelay, Max: maxRetryDelay}
	for ctx.Err() == nil {
		s := &session{Follower: f, changes: changes}
		err := s.run(ctx)
		if err == nil {
			return
		}
		failure, ok := errors.AsType[*Failure](err)
		if !ok {
			failure = diskFailure(s.at, err)
		}
		culprit, statErr := os.Stat(failure.file)
		if before := f.failure.Swap(failure); before == nil || before.Text != failure.Text {
			retry.Reset()
			f.cfg.Log.Error("reading has stopped", logkey.Err, failure.Text, "hint", failure.Hint)
			f.cfg.Folder.saveFailure(failure)
		}
		_ = clock.Sleep(ctx, retry.Next())
		for statErr == nil && isSameFile(failure.file, culprit) && ctx.Err() == nil {
			_ = clock.Sleep(ctx, minRetryDelay)
		}
	}
}

// isSameFile reports whether a file has been neither removed nor replaced. On error it returns false, so the reader
// tries again.
func isSameFile(path string, before os.FileInfo) bool {
	now, err := os.Stat(path)
	return err == nil && os.SameFile(before, now)
}

func (f *Follower) clearFailure() {
	f.cfg.Folder.saveFailure(nil)
	f.failure.Store(nil)
	f.cfg.Log.Info("reading has resumed")
}
