package reading

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"reflect"
	"sync"
	"time"

	"roundtable/api/wire"
	"roundtable/internal/backoff"
	"roundtable/internal/child"
	"roundtable/internal/clock"
	"roundtable/internal/logkey"
	"roundtable/internal/proc"
	"roundtable/node/reader"
)

const (
	minRestartDelay = 250 * time.Millisecond // doubles while the child keeps exiting
	maxRestartDelay = 30 * time.Second
	stableUptime    = time.Minute     // uptime after which the backoff resets
	staleAfter      = 5 * time.Second // maximum age of a status; the child sends several a second
	hungAfter       = 2 * time.Minute
)

var (
	errReconfigured = errors.New("its configuration has changed")
	errHung         = fmt.Errorf("it has not reported for %s", hungAfter)
)

type childState struct {
	last       wire.Reader // the newest status, possibly of an earlier process
	lastReport time.Time   // when this process last reported, if ever
	exitReason string      // why the last process exited unexpectedly; cleared by the next report
	restarts   uint64
}

func (c childState) isCurrent(now time.Time) bool {
	return !c.lastReport.IsZero() && now.Sub(c.lastReport) < staleAfter
}

// supervise keeps a child running until ctx ends. Restarts are unlimited: reader.max_backlog bounds the cost of a crash
// loop.
func (r *Reading) supervise(ctx context.Context) {
	pauses := backoff.Backoff{First: minRestartDelay, Max: maxRestartDelay}
	for {
		began := time.Now()
		err := r.runChild(ctx)
		if ctx.Err() != nil {
			return
		}
		c := r.child.Load()
		c.lastReport = time.Time{}
		if errors.Is(err, errReconfigured) {
			r.child.Store(c)
			r.cfg.Log.Info("restarting the reader", logkey.Reason, err)
			continue
		}
		c.exitReason = err.Error()
		c.restarts++
		r.child.Store(c)
		if time.Since(began) >= stableUptime {
			pauses.Reset()
		}
		pause := pauses.Next()
		r.cfg.Log.Warn("the reader has exited and will be restarted", "in", pause, logkey.Err, err)
		if clock.Sleep(ctx, pause) != nil {
			return
		}
	}
}

// runChild runs one process and returns why it exited.
func (r *Reading) runChild(ctx context.Context) error {
	stdin, jobs, err := os.Pipe()
	if err != nil {
		return err
	}
	ctx, end := context.WithCancelCause(ctx)
	job := r.configuredJob()
	var wg sync.WaitGroup
	wg.Go(func() { r.sendJobs(ctx, jobs, job) })
	wg.Go(func() { r.watchChild(ctx, end, job) })
	log := logForwarder{log: r.cfg.Log}
	err = r.runWorker(ctx, child.Helper{
		Path: proc.OwnProgram, Args: []string{reader.Subcommand},
		Stdin: stdin, Stdout: r.handleStatus, Stderr: log.line,
	})
	end(log.explain(err))
	_, _ = stdin.Close(), jobs.Close() // also unblocks a write that the child never read
	wg.Wait()
	return context.Cause(ctx)
}

func runWorker(ctx context.Context, h child.Helper) error { return h.Run(ctx) }

// sendJobs sends the child its settings, and resends them whenever the cluster-derived part changes.
func (r *Reading) sendJobs(ctx context.Context, w io.Writer, job reader.Job) {
	for {
		a, changed := r.access.Watch()
		if json.NewEncoder(w).Encode(a.applyTo(job)) != nil {
			return // the child has exited
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// watchChild stops a child that is hung or has an outdated configuration. A child that has not reported yet is left
// alone, because opening a large archive can take a long time.
func (r *Reading) watchChild(ctx context.Context, end func(error), job reader.Job) {
	every(ctx, time.Second, func() {
		switch lastReport := r.child.Load().lastReport; {
		case !reflect.DeepEqual(job, r.configuredJob()):
			end(errReconfigured)
		case !lastReport.IsZero() && time.Since(lastReport) >= hungAfter:
			end(errHung)
		}
	})
}

func (r *Reading) handleStatus(line []byte) {
	var s wire.Reader
	if err := json.Unmarshal(line, &s); err != nil {
		r.cfg.Log.Warn("cannot read the reader's status", logkey.Err, err)
		return
	}
	if s.State == wire.ReaderStarting {
		return // it has no data yet, so keep using the previous process's status
	}
	r.child.Store(childState{last: s, lastReport: time.Now(), restarts: r.child.Load().restarts})
}
