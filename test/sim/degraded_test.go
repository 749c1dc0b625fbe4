package sim_test

import (
	"cmp"
	"time"
)

// The faults of this file leave every process alive.

// slowDisk makes each write of one member, or of all, take a while.
func (w *world) slowDisk(st step, m *member) (func() error, error) {
	set := func(d span) error {
		for _, o := range w.members {
			if m == nil || m == o {
				o.disk.slow.Store(int64(d))
			}
		}
		return nil
	}
	return func() error { return set(0) }, set(st.By)
}

// slowDisks is the limit for slowDisk: one slow disk costs no more than one that hangs.
func slowDisks(st step) int {
	if st.Who == "" {
		return unlimited
	}
	return stalled(st)
}

// fillDisk makes a member's writes of entries fail at once.
func (w *world) fillDisk(_ step, m *member) (func() error, error) {
	m.disk.full.Store(true)
	return func() error { m.disk.full.Store(false); return nil }, nil
}

// never is the delay of a block that is lost.
const never = time.Duration(-1)

// holdBlocks delays the blocks that one member's node sends, or those of all; without a delay they are lost. The node keeps
// its peers and receives their blocks.
func (w *world) holdBlocks(st step, m *member) (func() error, error) {
	set := func(d time.Duration) {
		w.peers.mu.Lock()
		defer w.peers.mu.Unlock()
		for _, o := range w.members {
			if m == nil || m == o {
				w.peers.held[o.id] = d
			}
		}
	}
	set(cmp.Or(time.Duration(st.By), never))
	return func() error { set(0); w.peers.meet(); return nil }, nil
}

// loseChain cuts all members off from the other producers, both ways or one. They keep each other.
func (w *world) loseChain(st step, _ *member) (func() error, error) {
	add := func(n int) {
		w.mu.Lock()
		defer w.mu.Unlock()
		for _, m := range w.members {
			if st.Way != "in" {
				w.p2pCuts[[2]string{m.id, rivals}] += n
			}
			if st.Way != "out" {
				w.p2pCuts[[2]string{rivals, m.id}] += n
			}
		}
	}
	add(1)
	return func() error { add(-1); w.peers.meet(); return nil }, nil
}

// diskEpisodes draw a disk that is slow or full.
var diskEpisodes = []func(dice) []step{
	func(d dice) []step {
		return []step{{After: d.gap(), Kind: "disk-slow", Who: pick(d.Rand, "holder", "leader", "other"),
			For: d.long(2*time.Second, 30*time.Second), By: d.long(20*time.Millisecond, 300*time.Millisecond)}}
	},
	func(d dice) []step {
		return one("disk-full", pick(d.Rand, "holder", "leader", "other"), time.Second, 30*time.Second)(d)
	},
}

// chainEpisodes draw faults between our nodes and the other producers, for up to three rounds.
var chainEpisodes = []func(dice) []step{
	one("blocks-lost", "holder", 10*time.Second, time.Minute),
	func(d dice) []step {
		steps := one("blocks-late", "holder", 10*time.Second, time.Minute)(d)
		steps[0].By = d.between(1500*time.Millisecond, 5*time.Second)
		return steps
	},
	func(d dice) []step {
		steps := one("chain-lost", "", 10*time.Second, time.Minute)(d)
		steps[0].Way = pick(d.Rand, "", "out", "in")
		return steps
	},
}
