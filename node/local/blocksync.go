package local

import (
	"context"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"roundtable/internal/clock"
	"roundtable/internal/logkey"
	"roundtable/internal/notify"
	"roundtable/node/nodeapi"
)

// The raft log records our newest final block, and no node without that block may sign [L17]. nodeos never syncs its
// block log, so after a power loss no node might have it. The manager therefore syncs the log whenever a block of ours
// has become final, and the controllers record only what has been synced. Signing never waits for this.

// blockSync is the state of followFinalBlocks.
type blockSync struct {
	wake       chan struct{}
	newestOurs atomic.Uint32 // our newest applied block
	done       notify.Value[syncedBlocks]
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

// appendDelay is how long nodeos may take to append a block that it has announced as final.
const appendDelay = 50 * time.Millisecond

// followFinalBlocks syncs the block log until ctx ends.
func (n *Node) followFinalBlocks(ctx context.Context) {
	failing := false
	for {
		select {
		case <-n.blockSync.wake:
		case <-ctx.Done():
			return
		}
		complete, err := n.syncFinalBlocks()
		if !complete && clock.Sleep(ctx, appendDelay) == nil {
			_, err = n.syncFinalBlocks()
		}
		if err != nil && !failing {
			n.log.Warn("cannot sync the block log: a power loss may take final blocks", logkey.Err, err)
		}
		failing = err != nil
	}
}

// syncFinalBlocks syncs the block log if that may secure a block of ours. complete is false if the log still lacks a
// final block.
func (n *Node) syncFinalBlocks() (complete bool, err error) {
	run := n.Supervisor.Status().Starts
	view, _ := n.Monitor.View()
	synced := n.blockSync.lastSynced(run)
	if !view.Running || synced >= min(view.LIB, n.blockSync.newestOurs.Load()) {
		return true, nil
	}
	last, err := n.Supervisor.Layout().SyncBlocks(synced)
	if err != nil { // record the blocks anyway: waiting for an operator after a power loss is safer than a split chain
		last = math.MaxUint32
	}
	n.blockSync.done.Store(syncedBlocks{run: run, last: max(synced, min(last, view.LIB))})
	return last >= view.LIB, err
}
