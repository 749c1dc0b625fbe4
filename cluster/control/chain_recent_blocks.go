package control

import (
	"cmp"
	"slices"
	"sync"

	"roundtable/chain"
	"roundtable/fsm"
)

const (
	keptSlots     = 1024 // slots whose blocks are kept: four rounds of 21 producers
	keptSchedules = 8
)

// recentBlocks holds the newest blocks of the local node's chain with their producers, and the node's schedules. It is
// used to find the producer of a past slot, even after a schedule change, and to detect foreign blocks: blocks by our
// producers that this cluster cannot have signed. Safe for concurrent use.
type recentBlocks struct {
	mu           sync.Mutex
	blocks       []seenBlock // by ascending slot, at most one for each
	newest       chain.Slot
	schedules    []seenSchedule // ascending
	foreignSince chain.Slot     // first slot of the current run of foreign blocks; 0: none
}

// seenSchedule is a schedule and the head slot at which the node first reported it; it may have been active earlier.
type seenSchedule struct {
	at    chain.Slot
	names []string
}

func (t seenSchedule) owner(slot chain.Slot) string { return t.names[slot.Owner(len(t.names))] }

func (t seenSchedule) agrees(b seenBlock) bool { return t.owner(b.block.Slot) == b.producer }

func (k *recentBlocks) add(b seenBlock) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if i, found := k.search(b.block.Slot); found {
		k.blocks[i] = b
	} else {
		k.blocks = slices.Insert(k.blocks, i, b)
	}
	k.newest = max(k.newest, b.block.Slot)
	if len(k.blocks) > keptSlots+keptSlots/8 {
		oldest, _ := k.search(k.newest - keptSlots)
		k.blocks = slices.Delete(k.blocks, 0, oldest)
	}
}

// search returns the position of the first block at or after a slot, and whether it is in that slot. k.mu is held.
func (k *recentBlocks) search(slot chain.Slot) (int, bool) {
	return slices.BinarySearchFunc(k.blocks, slot, func(b seenBlock, slot chain.Slot) int {
		return cmp.Compare(b.block.Slot, slot)
	})
}

// confirmed returns a block if it has been seen, and otherwise zero. Until then, the blocks seen so far may belong to
// another fork.
func (k *recentBlocks) confirmed(b chain.Block) chain.Block {
	k.mu.Lock()
	defer k.mu.Unlock()
	if i, found := k.search(b.Slot); found && k.blocks[i].block.Num == b.Num {
		return b
	}
	return chain.Block{}
}

func (k *recentBlocks) recordSchedule(n NodeView) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if last := len(k.schedules) - 1; len(n.Schedule) == 0 || (last >= 0 && slices.Equal(k.schedules[last].names, n.Schedule)) {
		return
	}
	if len(k.schedules) == keptSchedules {
		k.schedules = slices.Delete(k.schedules, 0, 1)
	}
	k.schedules = append(k.schedules, seenSchedule{n.Head.Slot, slices.Clone(n.Schedule)})
}

// owner returns the producer of a slot; false if unknown. It uses a block in the slot's window if there is one.
// Otherwise it uses the schedule at that time, checked against the neighboring blocks in case the schedule changed.
func (k *recentBlocks) owner(slot chain.Slot) (string, bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	before, after := k.near(slot)
	for _, b := range []seenBlock{before, after} {
		if b.producer != "" && b.block.Slot.Window() == slot.Window() {
			return b.producer, true
		}
	}
	i := len(k.schedules) - 1
	for i > 0 && k.schedules[i].at > slot {
		i--
	}
	if i < 0 {
		return "", false
	}
	then := k.schedules[i]
	if after.producer == "" || then.agrees(after) {
		return then.owner(slot), true
	}
	if i+1 == len(k.schedules) {
		return "", false // the node has not reported the newer schedule yet
	}
	next := k.schedules[i+1]
	if next.owner(slot) == then.owner(slot) || (before.producer != "" && !then.agrees(before) && next.agrees(before)) {
		return next.owner(slot), true
	}
	return "", false
}

// mayOwn reports whether one of the last two schedules gives a slot to us, or none is known.
func (k *recentBlocks) mayOwn(ours func(string) bool, slot chain.Slot) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	recent := k.schedules[max(0, len(k.schedules)-2):]
	return len(recent) == 0 || slices.ContainsFunc(recent, func(t seenSchedule) bool { return ours(t.owner(slot)) })
}

// near returns the closest blocks at or before, and at or after, a slot. k.mu is held.
func (k *recentBlocks) near(slot chain.Slot) (before, after seenBlock) {
	hasProducer := func(b seenBlock) bool { return b.producer != "" } // block 1 has none
	next, found := k.search(slot)
	if found && hasProducer(k.blocks[next]) {
		return k.blocks[next], k.blocks[next]
	}
	for _, b := range slices.Backward(k.blocks[:next]) {
		if b.block.Slot+keptSlots <= slot {
			break
		}
		if hasProducer(b) {
			before = b
			break
		}
	}
	if i := slices.IndexFunc(k.blocks[next:], hasProducer); i >= 0 {
		after = k.blocks[next+i]
	}
	return before, after
}

// foreign returns the newest block by our producers beyond the last slot leased by this cluster, and the slot where
// this series of blocks began; false if there is none. It skips block 1, which has no signer.
func (k *recentBlocks) foreign(s *fsm.State) (b seenBlock, since chain.Slot, ok bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.newest <= s.Lease.Last { // fast path, since this runs for every report
		k.foreignSince = 0
		return b, 0, false
	}
	first := chain.Slot(0)
	unleased, _ := k.search(s.Lease.Last + 1)
	for _, o := range k.blocks[unleased:] {
		if o.block.Num <= 1 || !s.Cluster.Ours(o.producer) {
			continue
		}
		b = o
		if first == 0 {
			first = o.block.Slot
		}
	}
	switch {
	case first == 0:
		k.foreignSince = 0
	case k.foreignSince == 0 || k.foreignSince <= s.Lease.Last || first < k.foreignSince:
		k.foreignSince = first
	}
	return b, k.foreignSince, first != 0
}
