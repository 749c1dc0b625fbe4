package reading

import (
	"slices"
	"strings"
	"time"
)

const (
	// consoleErrorMarker appears in nodeos' log when it rejects a block because it cannot print a transaction's trace.
	consoleErrorMarker = "MAX_SIZE_OF_BYTE_ARRAYS"
	// stuckAfter is how long the reader must go without a block before the log is searched for consoleErrorMarker.
	stuckAfter = 5 * time.Second
)

// consoleWatch detects a node that is stuck at a block in which a contract printed too much.
type consoleWatch struct {
	head  uint32
	since time.Time
	stuck bool
}

// observe reports whether the node is stuck. Once true, it stays true until the reader's head moves.
func (w *consoleWatch) observe(head uint32, now time.Time, log func() []string) bool {
	if head != w.head || w.since.IsZero() {
		*w = consoleWatch{head: head, since: now}
	}
	if !w.stuck && now.Sub(w.since) >= stuckAfter {
		w.stuck = slices.ContainsFunc(log(), func(line string) bool {
			return strings.Contains(line, consoleErrorMarker)
		})
	}
	return w.stuck
}
