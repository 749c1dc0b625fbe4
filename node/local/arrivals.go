package local

import (
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
)

// Arrivals reports how late recent blocks reached the node.
func (n *Node) Arrivals() *health.Arrivals { return &n.arrivals }

// recordArrival records a block that nodeos logged as received or, while producing, as the best head. It skips the
// node's own blocks, which nodeos reapplies when it switches back to their fork.
func (n *Node) recordArrival(b chain.Block, producer string, latency time.Duration) {
	if n.Gate != nil {
		if _, own := n.Gate.Record(b.Slot); own {
			return
		}
	}
	n.arrivals.Add(producer, health.Arrival{Slot: b.Slot, Latency: latency}, chain.SlotAt(n.now().UnixMilli()))
}
