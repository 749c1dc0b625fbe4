package action

import (
	"context"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"roundtable/fsm"
	"roundtable/internal/clock"
	"roundtable/node/nodeapi"
)

const (
	// followInterval is the polling interval for a node without a block log. Under Savanna, a block is reversible for
	// about a second.
	followInterval = 100 * time.Millisecond
	// shortLogBlocks is the block log length below which a transaction's block may be pruned before another member
	// searches for it.
	shortLogBlocks = 2400
	// retainedBlocks is how many irreversible blocks are kept for a signed but uncommitted transaction.
	retainedBlocks = 60
	// maxReversible limits the blocks kept while finality is stalled.
	maxReversible = 1200
)

// blockCache caches blocks for a node whose block log is short or absent. It reads them by id while they are
// reversible, and treats a block as irreversible once it is the node's last irreversible block or an ancestor of it.
type blockCache struct {
	node Node

	mu           sync.Mutex
	reversible   map[string]numberedBlock // by id
	irreversible map[uint32]block
}

type numberedBlock struct {
	block
	num uint32
}

// prunesQuickly reports whether a node keeps few blocks. A complete block log starts at block 1 or 2.
func prunesQuickly(info nodeapi.Info) bool {
	return info.Earliest > 2 && info.Earliest+shortLogBlocks > info.LIBNum
}

// read fetches missing blocks from the head backwards, and records which have become irreversible. A block that cannot
// be fetched leaves a gap, which the search reports.
func (r *blockCache) read(ctx context.Context, info nodeapi.Info) {
	if !prunesQuickly(info) {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.reversible == nil {
		r.reversible = map[string]numberedBlock{}
		r.irreversible = map[uint32]block{}
	}
	for id, num := info.HeadID, info.HeadNum; num > info.LIBNum; num-- {
		b, known := r.reversible[id]
		if !known {
			fetched, err := getBlock(ctx, r.node, rawBlockPath, id)
			if err != nil || len(r.reversible) >= maxReversible {
				break
			}
			b = numberedBlock{fetched, num}
			r.reversible[id] = b
		}
		id = b.Previous
	}
	for b, known := r.reversible[info.LIBID]; known; b, known = r.reversible[b.Previous] {
		r.irreversible[b.num] = b.block
	}
	maps.DeleteFunc(r.reversible, func(_ string, b numberedBlock) bool { return b.num <= info.LIBNum })
}

// block returns an irreversible block, if it is cached.
func (r *blockCache) block(num uint32) (block, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	b, kept := r.irreversible[num]
	return b, kept
}

// firstAfter returns the number of the next irreversible block in the cache, or math.MaxUint32 if there is none.
func (r *blockCache) firstAfter(num uint32) uint32 {
	r.mu.Lock()
	defer r.mu.Unlock()
	first := uint32(math.MaxUint32)
	for kept := range r.irreversible {
		if kept > num {
			first = min(first, kept)
		}
	}
	return first
}

// evictUnneeded drops the irreversible blocks that no search for these transactions needs.
func (r *blockCache) evictUnneeded(unresolved []fsm.Transaction, lib uint32) {
	r.mu.Lock()
	defer r.mu.Unlock()
	needed := map[uint32]bool{}
	nums := slices.Sorted(maps.Keys(r.irreversible))
	for _, t := range unresolved {
		expired := false
		for _, num := range nums {
			if num > t.LIB && !expired {
				needed[num], expired = true, r.irreversible[num].Time.UnixMilli() > t.Expires
			}
		}
	}
	maps.DeleteFunc(r.irreversible, func(num uint32, _ block) bool { return !needed[num] && num+retainedBlocks < lib })
}

func (r *blockCache) clear() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reversible = nil
	r.irreversible = nil
}

// Follow caches the blocks of a node without a block log while any member is sending an action, so that this member can
// finish the search if the sender dies. It runs until ctx ends.
func (s *Sender) Follow(ctx context.Context) {
	for ctx.Err() == nil {
		state, changed := s.cfg.Cluster.View()
		unresolved, signing := actionsInFlight(state)
		if len(unresolved) == 0 && !signing {
			s.recent.clear()
			select {
			case <-ctx.Done():
			case <-changed:
			}
			continue
		}
		pause := time.Second // for a node that has a block log, or is not responding
		if info, err := s.cfg.Node.Info(ctx); err == nil && prunesQuickly(info) {
			s.recent.read(ctx, info)
			s.recent.evictUnneeded(unresolved, info.LIBNum)
			pause = followInterval
		}
		_ = clock.Sleep(ctx, pause) // the loop checks ctx
	}
}

// actionsInFlight returns the unresolved transactions, and whether an attempt is about to sign one.
func actionsInFlight(state *fsm.State) (unresolved []fsm.Transaction, signing bool) {
	for _, j := range state.Jobs {
		if j.Firing != nil && j.Firing.Tx != nil {
			unresolved = append(unresolved, *j.Firing.Tx)
		} else if j.Spec.Kind == fsm.JobAction && j.Firing.Running() > 0 {
			signing = true
		}
	}
	return unresolved, signing
}
