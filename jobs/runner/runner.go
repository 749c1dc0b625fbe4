package runner

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"roundtable/fsm"
	"roundtable/internal/logkey"
	"roundtable/internal/panics"
)

// stopReportTimeout is how long a stopping runner tries to report that its attempts have ended.
const stopReportTimeout = 2 * time.Second

// Cluster is the subset of cluster.Cluster that the runner uses.
type Cluster interface {
	View() (*fsm.State, <-chan struct{})
	Propose(ctx context.Context, c fsm.Command, key string) (uint64, error)
}

// Config configures a Runner. Its functions and Log are required.
type Config struct {
	Member      string
	Incarnation string
	Cluster     Cluster
	Executors   map[fsm.JobKind]Executor

	Dir  string // contains a folder for each job that needs one
	Logs Logs   // "": output is dropped
	Node string // the URL of this member's chain API

	// Placeholders returns what expands the placeholders that earlier releases stored for a job.
	Placeholders func(job string) *strings.Replacer

	Started func(delay time.Duration) // receives the delay of each run's first attempt
	Now     func() time.Time
	Log     *slog.Logger
}

// Runner runs this process's attempts.
type Runner struct{ cfg Config }

// New returns a runner. It touches no file until an attempt needs one.
func New(cfg Config) *Runner {
	return &Runner{cfg}
}

type launchedAttempt struct {
	job    string
	cancel context.CancelFunc
	ended  bool
}

// Run runs attempts until ctx is canceled, then ends them with fsm.EndLater, so that a planned stop raises no alert.
func (r *Runner) Run(ctx context.Context) {
	var wg sync.WaitGroup
	launched := map[uint64]*launchedAttempt{}
	ended := make(chan uint64)
	reporting, stopReporting := context.WithCancel(context.WithoutCancel(ctx))
	defer stopReporting()
	var known map[string]fsm.Job
	checked := map[string]bool{}
	for {
		state, changed := r.cfg.Cluster.View()
		r.dropLogs(known, state.Jobs)
		known = state.Jobs
		r.dropEarlierClustersLogs(state, checked)
		stopping := cancelGone(launched, state)
		for id, job := range state.Jobs {
			if job.Firing == nil || stopping[id] {
				continue
			}
			for _, piece := range job.Firing.Pieces {
				if !r.isMine(piece) || launched[piece.Attempt.ID] != nil {
					continue
				}
				current, cancel := context.WithCancel(reporting)
				launched[piece.Attempt.ID] = &launchedAttempt{job: id, cancel: cancel}
				wg.Go(func() {
					defer panics.Recover(ctx)
					defer cancel()
					newAttempt(r.cfg, job, piece).run(ctx, current)
					select {
					case ended <- piece.Attempt.ID:
					case <-ctx.Done():
					}
				})
			}
		}
		if ctx.Err() != nil { // checked last, so that newly assigned attempts are handed back
			defer time.AfterFunc(stopReportTimeout, stopReporting).Stop()
			wg.Wait()
			return
		}
		select {
		case <-ctx.Done():
		case <-changed:
		case id := <-ended:
			launched[id].ended = true
		}
	}
}

func (r *Runner) isMine(p fsm.Piece) bool {
	return p.Attempt != nil && p.Attempt.On == fsm.Runner{Member: r.cfg.Member, Incarnation: r.cfg.Incarnation}
}

// cancelGone cancels attempts that are no longer in the state. It returns the jobs whose canceled work is still
// running: their next attempts must wait.
func cancelGone(launched map[uint64]*launchedAttempt, state *fsm.State) (stopping map[string]bool) {
	for id, a := range launched {
		switch _, current := state.Jobs[a.job].PieceOf(id); {
		case current:
		case a.ended:
			delete(launched, id)
		default:
			a.cancel()
			if stopping == nil {
				stopping = map[string]bool{}
			}
			stopping[a.job] = true
		}
	}
	return stopping
}

// dropEarlierClustersLogs deletes the output that an earlier cluster left in this home, once for each job. An attempt's
// number is its log index, so that output would count as the newest, and displace this cluster's. checked has the jobs
// that are done.
func (r *Runner) dropEarlierClustersLogs(state *fsm.State, checked map[string]bool) {
	// A state that knows this process also has every attempt that ran here before.
	caughtUp := state.Members[r.cfg.Member].Incarnation == r.cfg.Incarnation
	if !caughtUp || r.cfg.Logs == "" {
		return
	}
	for id := range state.Jobs {
		if checked[id] {
			continue
		}
		checked[id] = true
		if err := r.cfg.Logs.dropNewerThan(id, state.Index); err != nil {
			r.cfg.Log.Warn("cannot delete the output that an earlier cluster left", "job", id, logkey.Err, err)
		}
	}
}

// dropLogs deletes the output of removed jobs. Their folders stay: they hold the user's data.
func (r *Runner) dropLogs(before, now map[string]fsm.Job) {
	for id := range before {
		if _, ok := now[id]; !ok && r.cfg.Logs != "" {
			if err := os.RemoveAll(filepath.Join(string(r.cfg.Logs), id)); err != nil {
				r.cfg.Log.Warn("cannot delete the output of a removed job", "job", id, logkey.Err, err)
			}
		}
	}
}
