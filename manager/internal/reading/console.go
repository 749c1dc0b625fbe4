package reading

import (
	"slices"
	"strings"
	"time"
)

const (
	// consoleRefusal is in nodeos' log when it cannot print a transaction's trace, and so rejects its block.
	consoleRefusal = "MAX_SIZE_OF_BYTE_ARRAYS"
	// stuckAfter is how long the reader must get no block before that is taken for the cause.
	stuckAfter = 5 * time.Second
)

// consoleWatch notices a node that cannot pass a block because a contract has printed too much in it.
type consoleWatch struct {
	head  uint32
	since time.Time
	stuck bool
}

// observe reports whether the node is stuck in that way. It stays so until the reader's head moves.
func (w *consoleWatch) observe(head uint32, now time.Time, log func() []string) bool {
	if head != w.head || w.since.IsZero() {
		*w = consoleWatch{head: head, since: now}
	}
	if !w.stuck && now.Sub(w.since) >= stuckAfter {
		w.stuck = slices.ContainsFunc(log(), func(line string) bool { return strings.Contains(line, consoleRefusal) })
	}
	return w.stuck
}
