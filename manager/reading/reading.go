// Package reading is the manager's side of a reader (docs/design/reader.md). It supervises the child process that does
// the work, rotates the file that nodeos writes for it, keeps the node stopped while the child cannot keep up, and
// makes the node replay blocks to fill gaps. Start with reading.go; monitor.go has the readers' routes, alerts and
// metrics.
//
// Nothing here blocks the manager: the child has its own goroutines, and other goroutines only read its last status.
package reading

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"roundtable/api/wire"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/child"
	"roundtable/internal/notify"
	"roundtable/internal/security"
	"roundtable/node"
)

// Node is the part of node.Supervisor that a reader needs.
type Node interface {
	Status() node.Status
	ReloadIfSafe() bool
	Cycle()
}

// Config is what a reader needs from its manager.
type Config struct {
	Settings func() *config.Config // returns the current settings
	Identity security.Files        // zero in a cluster without TLS
	// State returns the cluster's state once it is known to be current.
	State func() (*fsm.State, bool)
	// Rewind makes the node replay blocks: see runner.Runner.Rewind.
	Rewind func(ctx context.Context, first, limit uint32) (from uint32, err error)
	// NodeLog returns the last lines of nodeos' log.
	NodeLog func() []string
	Log     *slog.Logger
}

// Reading is one member's reader. Its methods are safe for concurrent use.
type Reading struct {
	cfg Config
	dir string

	runWorker       func(context.Context, child.Helper) error
	access          notify.Value[clusterSettings]
	child           notify.Value[childState] // written by one goroutine at a time
	hold            notify.Value[hold]
	backlog         atomic.Int64 // as measured on disk
	replaying       atomic.Bool
	consoleOverflow atomic.Bool            // the node is stuck on a contract's oversized console output
	replayBlocker   atomic.Pointer[string] // why the node cannot replay a gap

	mu              sync.Mutex // serializes rotations and decisions to keep the node stopped
	reloadPending   bool       // nodeos has not been notified of the last rotation
	lastFolderError string     // the last problem with the folder that was logged
}

// New returns a reader, without starting anything or touching a file.
func New(cfg Config) *Reading {
	return &Reading{cfg: cfg, dir: cfg.Settings().ReaderDir(), runWorker: runWorker}
}

// Run runs the child and manages the node until ctx ends.
func (r *Reading) Run(ctx context.Context, n Node) {
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // otherwise wg.Wait would block during a panic
	wg.Go(func() { r.supervise(ctx) })
	wg.Go(func() { r.replayGaps(ctx, n) })
	var resync resyncPlanner
	var console consoleWatch
	every(ctx, manageInterval, func() {
		r.manageNode(n)
		if r.cfg.Settings().Reader.Console {
			r.consoleOverflow.Store(console.observe(r.child.Load().last.Head, time.Now(), r.cfg.NodeLog))
		}
		restartNow := resync.advance(r.child.Load(), n.Status().State, time.Now())
		if restartNow {
			r.cfg.Log.Warn("deep-mind lines were lost: restarting the node, which then prints its ABIs again")
			n.Cycle()
		}
	})
}

const manageInterval = 250 * time.Millisecond

func every(ctx context.Context, d time.Duration, do func()) {
	tick := time.NewTicker(d)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			do()
		}
	}
}

// Status returns the child's last status, extended with the manager's own information. It never blocks.
func (r *Reading) Status() wire.Reader {
	c := r.cfg.Settings()
	child := r.child.Load()
	s := child.last
	switch {
	case child.exitReason != "":
		s.State = wire.ReaderStopped
		s.Error = child.exitReason
		s.Hint = "it will be restarted; see the manager's log"
		s.Listen = ""
		s.Streams = 0
	case child.lastReport.IsZero():
		s.State = wire.ReaderStarting
		s.Error = ""
		s.Hint = ""
	case !child.isCurrent(time.Now()):
		s.State = wire.ReaderUnknown
	}
	if !child.isCurrent(time.Now()) {
		s.BacklogBytes = r.backlog.Load()
	}
	if why := r.replayBlocker.Load(); why != nil && len(s.Gaps) > 0 {
		if s.FillError != "" {
			s.FillError += "; "
		}
		s.FillError += *why
	}
	if r.consoleOverflow.Load() {
		s.Advice = wire.AdviceNoConsole
	}
	s.Member = c.Manager.ID
	s.Restarts = child.restarts
	s.Held = r.hold.Load().cause
	s.Replaying = r.replaying.Load()
	s.StartBlock, s.StopBlock = blockNumber(c.Reader.StartBlock), blockNumber(c.Reader.StopBlock)
	return s
}

// Needs returns the blocks that the node may have to replay for the reader: the start of each gap, and the first block
// not yet safely stored. known is false until the child has reported.
func (r *Reading) Needs() (blocks []uint32, known bool) {
	s := r.child.Load().last
	if s.Head == 0 {
		return nil, false
	}
	for _, gap := range s.Gaps {
		blocks = append(blocks, gap.From)
	}
	return append(blocks, max(s.LastUploaded+1, s.First)), true
}

func blockNumber(n int) uint32 { return uint32(n) } // package config has checked the range
