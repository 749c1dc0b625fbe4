// Package peerlogs says how far back a node's peers can be expected to serve blocks.
package peerlogs

import (
	"fmt"
	"time"
)

// The documented recommendation for a pruned block log's length, in time and in blocks.
const (
	Kept   = 48 * time.Hour
	Blocks = 345_600
)

// Explain says why a node is stuck at an old head, and how to fix it.
func Explain(head uint32) string {
	return fmt.Sprintf("its peers may no longer have block %d; restore a recent snapshot, "+
		"or add a peer with a longer block log", head+1)
}
