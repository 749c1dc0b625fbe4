package control

import (
	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// Members that are cut off together still agree with each other, and our own blocks keep their heads advancing. Only
// other producers' blocks show that a node is connected to the chain.

// emptyWindowSlots is how many slots of a window must have passed before it can count as empty.
const emptyWindowSlots = 8

// planIsolation examines the last round of a node's chain. The node is isolated if that round lacks blocks from more
// than a third of the producers, which stops finality, or from all other producers. before is the previous result.
func planIsolation(
	s *fsm.State, n NodeView, owner ownerFinder, blocks blockCounter, now chain.Slot, before health.Isolation,
) health.Isolation {
	round := roundSlots(n.Schedule)
	if len(n.Schedule) == 0 || n.Head.Num == 0 || now < round+emptyWindowSlots {
		return before
	}
	newChain := chain.Slot(n.Head.Num) < round && before.Absent == 0 // the chain is younger than one round
	var found health.Isolation
	others := 0
	for back := chain.Slot(0); back < round; back += chain.WindowSlots {
		first := (now - emptyWindowSlots).WindowFirst() - back
		if name, known := owner(first); !known || s.Cluster.Ours(name) { // the schedule may have changed since
			continue
		}
		others++
		if count, known := blocks(first, first.WindowLast()); first > n.Head.Slot || (known && count == 0 && !newChain) {
			found.Since = first
			found.Absent++
		}
	}
	if found.Absent == 0 || (found.Absent < others && 3*found.Absent <= len(n.Schedule)) {
		return health.Isolation{}
	}
	found.Since = min(found.Since, n.Head.Slot.WindowLast()+1)
	if before.Absent > 0 {
		found.Since = min(found.Since, before.Since)
	}
	return found
}

// rejoinSlots is how long a node is still reported as isolated after it reconnects, so that the status of our orphaned
// blocks changes directly from unconfirmed to missed.
const rejoinSlots = 3 * countIntervalSlots

// updateIsolation records whether the node is isolated, for this member's reports.
func (c *reportController) updateIsolation(s *fsm.State, now chain.Slot) {
	next := planIsolation(s, c.node.View(), c.seenBlocks.owner, c.node.Signed, now, c.last.Isolation)
	if next.Absent > 0 {
		c.isolated = now
	}
	if next.Absent > 0 || now > c.isolated+rejoinSlots {
		c.isolation.Store(&next)
	}
}
