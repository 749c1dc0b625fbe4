package localnode

import (
	"time"

	"roundtable/chain"
	"roundtable/internal/feature/slotloss"
)

// Arrivals tells how late the recent blocks reached the node.
func (n *Node) Arrivals() *slotloss.Arrivals { return &n.arrivals }

// arrived records a block that nodeos' log names as received, or as the best head while it produces. Either may be a
// block that it made itself: it applies those again when it returns to their fork.
func (n *Node) arrived(b chain.Block, producer string, latency time.Duration) {
	if n.Gate != nil {
		if _, own := n.Gate.Record(b.Slot); own {
			return
		}
	}
	n.arrivals.Add(producer, slotloss.Arrival{Slot: b.Slot, Latency: latency}, chain.SlotAt(n.now().UnixMilli()))
}
