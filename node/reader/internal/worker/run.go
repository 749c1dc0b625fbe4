package worker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"roundtable/api/wire"
	"roundtable/backup/store"
	"roundtable/internal/clock"
	"roundtable/internal/logkey"
	"roundtable/internal/notify"
	"roundtable/internal/security"
	"roundtable/node/reader/internal/archive"
	"roundtable/node/reader/internal/firehose"
	"roundtable/node/reader/internal/follow"
)

const (
	retryInterval  = 2 * time.Second // for errors that only an operator or another process can fix
	reportInterval = 250 * time.Millisecond

	// How long clients have to receive their last blocks. After a normal shutdown they can resume later.
	shutdownDrainTimeout  = 2 * time.Second
	stopBlockDrainTimeout = time.Minute
)

// child is the reader process. Its components are assigned before opened is set, and never change.
type child struct {
	job             atomic.Pointer[Job]
	log             *slog.Logger
	checkpointBytes int64 // 0 except in tests
	stop            func()

	opened       atomic.Bool
	archive      *archive.Archive
	follower     *follow.Follower
	server       *firehose.Server
	certificates *certificates
	tokens       security.TokenUses

	mu        sync.Mutex                // serializes updates of ownStatus
	ownStatus notify.Value[wire.Reader] // the child's state, errors and address
}

// Run reads one Job per line from stdin, writes one wire.Reader per line to stdout, and logs to stderr. It shuts down
// cleanly when stdin or ctx ends.
func Run(ctx context.Context, stdin io.Reader, stdout, stderr io.Writer) error {
	return new(child).run(ctx, stdin, stdout, stderr)
}

func (c *child) run(ctx context.Context, stdin io.Reader, stdout, stderr io.Writer) error {
	jobs := json.NewDecoder(stdin)
	job := new(Job)
	if err := jobs.Decode(job); err != nil {
		return fmt.Errorf("cannot read the job: %w", err)
	}
	if job.Dir == "" {
		return errors.New("the job does not specify a folder")
	}
	c.job.Store(job)
	c.log = slog.New(slog.NewJSONHandler(stderr, &slog.HandlerOptions{Level: job.LogLevel}))
	lock, err := archive.LockFolder(job.Dir)
	if err != nil {
		return err
	}
	defer lock.Close()

	ctx, c.stop = context.WithCancel(ctx)
	defer c.stop()
	go func() { // not awaited, because a read from stdin cannot be interrupted
		defer c.stop()
		c.receiveJobs(jobs)
	}()
	c.setState(wire.ReaderStarting)
	stopReporting := spawn(context.WithoutCancel(ctx), func(ctx context.Context) { c.report(ctx, stdout) })
	if !c.openWithRetry(ctx) {
		stopReporting()
		return nil
	}
	c.work(ctx)
	stopReporting()
	return c.archive.Close()
}

// spawn runs the functions concurrently. stop cancels and waits for them, and may be called repeatedly.
func spawn(ctx context.Context, functions ...func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	for _, f := range functions {
		running.Go(func() { f(ctx) })
	}
	return func() {
		cancel()
		running.Wait()
	}
}

// receiveJobs applies job updates until stdin ends.
func (c *child) receiveJobs(jobs *json.Decoder) {
	for {
		var update Job
		if err := jobs.Decode(&update); err != nil {
			if !errors.Is(err, io.EOF) {
				c.log.Error("cannot read the manager's job", logkey.Err, err)
			}
			return
		}
		job := *c.job.Load()
		job.ChainID = update.ChainID
		job.Tokens = update.Tokens
		job.TokensKnown = update.TokensKnown
		job.Admitted = update.Admitted
		job.Removed = update.Removed
		job.Peers = update.Peers
		c.job.Store(&job)
		if c.opened.Load() {
			c.server.Reauthorize()
		}
	}
}

// openWithRetry retries instead of exiting, so that the error stays visible in the status. It returns false if ctx ends
// first.
func (c *child) openWithRetry(ctx context.Context) bool {
	for {
		err := c.open()
		if err == nil {
			c.opened.Store(true)
			c.setState(wire.ReaderRunning)
			return true
		}
		c.fail(err, "check the disk and the permissions. If "+c.blocksDir()+" is damaged, set reader.start_block "+
			"and move the folder away: blocks missing from the store become a gap, which is then filled")
		if clock.Sleep(ctx, retryInterval) != nil {
			return false
		}
	}
}

func (c *child) blocksDir() string { return filepath.Join(c.job.Load().Dir, "blocks") }

func (c *child) open() (err error) {
	job := c.job.Load()
	var env []string
	if job.EnvFile != "" {
		if env, err = store.ReadEnv(job.EnvFile); err != nil {
			return fmt.Errorf("reader.env_file: %w", err)
		}
	}
	c.archive, err = archive.Open(archive.Config{
		Dir: c.blocksDir(), Store: job.Store, Env: env, EnvFile: job.EnvFile, Suffix: job.Member,
		Start: job.StartBlock, Stop: job.StopBlock, OneBlocks: job.OneBlocks, PruneOneBlocks: job.PruneOneBlocks,
		ChainID: func() string { return c.job.Load().ChainID }, Log: c.log,
	})
	if err != nil {
		return err
	}
	c.follower, err = follow.New(follow.Config{
		Folder: follow.In(job.Dir), Sink: sink{c.archive, c.stop}, CheckpointBytes: c.checkpointBytes, Log: c.log,
		Stop: job.StopBlock,
	})
	if err != nil {
		return errors.Join(err, c.archive.Close())
	}
	c.certificates = &certificates{job: c.job.Load, log: c.log}
	span, _ := c.archive.Span()
	server := firehose.Config{
		Source: c.archive, ChainName: job.ChainName, AskPeers: c.askPeers, Restarted: span.First != 0,
		Limits: firehose.Limits{Streams: job.MaxStreams}, Log: c.log,
	}
	if !job.Open {
		server.Authorize = c.admit
	}
	c.server = firehose.NewServer(server)
	return nil
}

// work runs the components until ctx ends, and stops them in order: sources of blocks, streams, uploads.
func (c *child) work(ctx context.Context) {
	defer spawn(context.WithoutCancel(ctx), c.upload, c.archive.Audit)()
	stopListening := spawn(ctx, c.listen)
	stopReading := spawn(ctx, c.follower.Run, c.fillGaps)
	complete := c.awaitStopBlock(ctx)
	c.setState(wire.ReaderStopping)
	stopReading()

	drainCtx := context.WithoutCancel(ctx)
	drainTimeout := shutdownDrainTimeout
	if complete {
		drainCtx = ctx
		drainTimeout = stopBlockDrainTimeout
	}
	drainCtx, cancel := context.WithTimeout(drainCtx, drainTimeout)
	defer cancel()
	if err := c.server.Drain(drainCtx); err != nil {
		c.log.Warn("some clients did not get their last blocks", logkey.Err, err)
	}
	stopListening()

	if complete {
		c.finish(ctx)
		<-ctx.Done() // stay alive, or the manager would restart the child
	}
}

func (c *child) upload(ctx context.Context) {
	_ = c.archive.Run(ctx) // it retries forever, and reports its errors in its status
}

// awaitStopBlock returns true when all blocks up to the stop block are present and final, or false when ctx ends.
func (c *child) awaitStopBlock(ctx context.Context) bool {
	if c.job.Load().StopBlock == 0 {
		<-ctx.Done()
		return false
	}
	for {
		if s := c.archive.Status(); s.StopFinal && len(s.Gaps) == 0 {
			return true
		}
		if clock.Sleep(ctx, reportInterval) != nil {
			return false
		}
	}
}

// finish uploads everything, and only then lets the manager stop the node.
func (c *child) finish(ctx context.Context) {
	for {
		err := sink{c.archive, c.stop}.check(c.archive.Finish(ctx))
		if err == nil {
			c.log.Info("the stop block is final and uploaded", "block", c.job.Load().StopBlock)
			c.setState(wire.ReaderFinished)
			return
		}
		if ctx.Err() != nil {
			return
		}
		c.fail(fmt.Errorf("cannot upload the last files: %w", err), "examine the store with: roundtable reader check")
		_ = clock.Sleep(ctx, retryInterval)
	}
}
