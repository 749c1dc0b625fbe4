package control

import (
	"context"
	"fmt"
	"maps"

	"roundtable/chain"
	"roundtable/fsm"
)

// maxLoggedSlots is the number of slots whose logged blocks are kept.
const maxLoggedSlots = 256

// NoteLoggedBlock receives a block that the local node's log mentions: produced, applied, or received while the node was
// producing, whether or not it stayed on the chain. It never blocks and is safe for concurrent use.
func (m *Manager) NoteLoggedBlock(b chain.Block, producer string) {
	m.watch.mu.Lock()
	defer m.watch.mu.Unlock()
	if len(m.watch.fromLog) < maxLoggedSlots {
		m.watch.fromLog = append(m.watch.fromLog, seenBlock{block: b, producer: producer})
	}
}

// checkLoggedBlocks looks for two different blocks in one of our slots. If this cluster's block wins the fork, the
// other block never appears in the node's API, only in its log. Since a peer can forge a log line, this only raises an
// alarm in the history; it neither counts as a double signing nor closes the gate.
func (c *doubleSignWatcher) checkLoggedBlocks(ctx context.Context, s *fsm.State, heard []seenBlock) {
	if c.logged == nil {
		c.logged = map[chain.Slot]seenBlock{}
	}
	for _, b := range heard {
		if !s.Cluster.Ours(b.producer) {
			continue
		}
		first, known := c.logged[b.block.Slot]
		if !known {
			c.logged[b.block.Slot] = b
			continue
		}
		if first.problem != "" || first.producer != b.producer || chain.SameID(first.block.ID, b.block.ID) {
			continue
		}
		first.problem = fmt.Sprintf("two blocks for slot %d: %d %s and %d %s, according to this node's log; signing continues",
			b.block.Slot, first.block.Num, first.block.ID, b.block.Num, b.block.ID)
		c.logged[b.block.Slot] = first // reported once
		if now := c.now(); now.Sub(c.alarmed) >= unverifiedAlarmInterval {
			c.alarmed = now
			c.log.Error("two blocks of ours for one slot", "problem", first.problem, "producer", b.producer)
			c.raise(ctx, b, "logged", first.problem)
		}
	}
	if len(c.logged) > 2*maxLoggedSlots {
		maps.DeleteFunc(c.logged, func(slot chain.Slot, _ seenBlock) bool { return slot+maxLoggedSlots < c.slotNow() })
	}
}
