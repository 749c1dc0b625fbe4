package nodefiles

import (
	"fmt"
	"time"
)

// Peers may prune their block logs. This file says how far back they can be expected to serve blocks.

// The documented recommendation for a pruned block log's length, in time and in blocks.
const (
	PeerLogDuration = 48 * time.Hour
	PeerLogBlocks   = 345_600
)

// ExplainPeerLogs says why a node is stuck at an old head, and how to fix it.
func ExplainPeerLogs(head uint32) string {
	return fmt.Sprintf("its peers may no longer have block %d; restore a recent snapshot, "+
		"or add a peer with a longer block log", head+1)
}
