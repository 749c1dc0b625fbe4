package localnode

import (
	"time"

	"roundtable/chain"
	"roundtable/internal/feature/slotloss"
)

// Arrivals reports how late recent blocks reached the node.
func (n *Node) Arrivals() *slotloss.Arrivals { return &n.arrivals }

// recordArrival records a block that nodeos logged as received, or as the best head while producing. Either may be its
// own block, which it reapplies when it returns to that fork.
func (n *Node) recordArrival(b chain.Block, producer string, latency time.Duration) {
	if n.Gate != nil {
		if _, own := n.Gate.Record(b.Slot); own {
			return
		}
	}
	n.arrivals.Add(producer, slotloss.Arrival{Slot: b.Slot, Latency: latency}, chain.SlotAt(n.now().UnixMilli()))
}
