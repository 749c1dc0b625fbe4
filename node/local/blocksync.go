package local

import (
	"context"
	"log/slog"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"roundtable/internal/clock"
	"roundtable/internal/logkey"
	"roundtable/internal/notify"
	"roundtable/internal/stuck"
	"roundtable/node"
	"roundtable/node/nodeapi"
)

// The raft log records our newest final block, and no node without that block may sign [L17]. nodeos never syncs its
// block log, so after a power loss no node might have it. The manager therefore syncs the log whenever a block of ours
// has become final, and the controllers record only what has been synced. Signing never waits for this.

// blockSync syncs the block log, and remembers how far.
type blockSync struct {
	name    string // of the sync, in the alert about work that hangs
	log     *slog.Logger
	look    func() (run int, view *node.View)
	syncLog func(synced uint32) (last uint32, err error) // see node.Layout.SyncBlocks

	wake       chan struct{}
	newestOurs atomic.Uint32 // our newest applied block
	done       notify.Value[syncedBlocks]
	failing    bool // the last sync has failed; used only by followFinalBlocks
}

func (n *Node) newBlockSync() blockSync {
	return blockSync{
		name: "the sync of the block log of " + n.cfg.Node.DataDir, log: n.log, wake: make(chan struct{}, 1),
		look: func() (int, *node.View) {
			run := n.Supervisor.Status().Starts
			view, _ := n.Monitor.View()
			return run, view
		},
		syncLog: func(synced uint32) (uint32, error) { return n.Supervisor.Layout().SyncBlocks(synced) },
	}
}

// syncedBlocks says how far the block log is on the disk. It holds for one run, since a restore may replace the log.
type syncedBlocks struct {
	run  int
	last uint32
}

// lastSynced returns the newest block of a run that is known to be on the disk.
func (s *blockSync) lastSynced(run int) uint32 {
	if done := s.done.Load(); done.run == run {
		return done.last
	}
	return 0
}

// noteApplied wakes followFinalBlocks, because finality advances only with a new block. It does not block.
func (n *Node) noteApplied(b nodeapi.BlockInfo) {
	if slices.Contains(n.cfg.Node.Producers, b.Producer) {
		n.blockSync.newestOurs.Store(b.Num)
	}
	select {
	case n.blockSync.wake <- struct{}{}:
	default:
	}
}

const (
	// appendDelay is how long nodeos may take to append a block that it has announced as final.
	appendDelay = 50 * time.Millisecond
	// syncLimit is how long a sync may take before it counts as failed.
	syncLimit = 5 * time.Second
	// syncGrace is how long a sync is still awaited after that, or after the manager has begun to stop.
	syncGrace = 100 * time.Millisecond
)

// followFinalBlocks syncs the block log until ctx ends.
func (s *blockSync) followFinalBlocks(ctx context.Context) {
	for {
		select {
		case <-s.wake:
		case <-ctx.Done():
			return
		}
		complete := s.syncFinalBlocks(ctx)
		if !complete && clock.Sleep(ctx, appendDelay) == nil {
			s.syncFinalBlocks(ctx)
		}
	}
}

// syncFinalBlocks syncs the block log if that may secure a block of ours. complete is false if a final block is left to
// sync. On error it warns and counts the blocks as synced, since a final block that is not recorded is the greater risk.
func (s *blockSync) syncFinalBlocks(ctx context.Context) (complete bool) {
	run, view := s.look()
	synced := s.lastSynced(run)
	if !view.Running || synced >= min(view.LIB, s.newestOurs.Load()) {
		return true
	}
	last, err := s.syncInTime(ctx, synced)
	if ctx.Err() != nil { // the sync was cut short, which says nothing about the disk
		return false
	}
	if err != nil && !s.failing {
		s.log.Warn("cannot sync the block log: a power loss may take final blocks", logkey.Err, err)
	}
	s.failing = err != nil
	if err != nil { // record the blocks anyway: waiting for an operator after a power loss is safer than a split chain
		last = math.MaxUint32
	}
	s.done.Store(syncedBlocks{run: run, last: max(synced, min(last, view.LIB))})
	return last >= view.LIB
}

// syncInTime is syncLog with a time limit. Nothing interrupts a sync on a disk that hangs, so a late one is abandoned,
// and the following ones fail at once while package stuck holds them back.
func (s *blockSync) syncInTime(ctx context.Context, synced uint32) (last uint32, err error) {
	if stuck.Blocked(s.name) {
		return 0, stuck.ErrNoAnswer
	}
	ctx, cancel := context.WithTimeout(ctx, syncLimit)
	defer cancel()
	return stuck.Call(ctx, s.name, syncGrace, func() (uint32, error) { return s.syncLog(synced) })
}
