package node

import (
	"time"

	"roundtable/internal/backoff"
)

// Budget spaces out the restarts of a node that exits on its own.
type Budget struct {
	Exits  int           // after this many unexpected exits ...
	Window time.Duration // ... within this time, the node is marked failed and retried at the maximum delay
	Min    time.Duration // delay before the first restart; doubled for each further exit in the window
	Max    time.Duration // maximum delay
}

func (b Budget) withDefaults() Budget {
	if b.Exits == 0 {
		b.Exits = 5
	}
	if b.Window == 0 {
		b.Window = 10 * time.Minute
	}
	if b.Min == 0 {
		b.Min = 500 * time.Millisecond
	}
	if b.Max == 0 {
		b.Max = 30 * time.Second
	}
	return b
}

// next records an exit and returns the delay before the next start; ok is false if the budget is used up.
func (b Budget) next(exits []time.Time, now time.Time) (kept []time.Time, pause time.Duration, ok bool) {
	for _, t := range exits {
		if now.Sub(t) < b.Window {
			kept = append(kept, t)
		}
	}
	kept = append(kept, now)
	if len(kept) >= b.Exits {
		return kept, b.Max, false
	}
	return kept, backoff.Delay(b.Min, b.Max, len(kept)-1), true
}

// maxRebuildDelay is the longest pause between two rebuilds of a node that does not stay up.
const maxRebuildDelay = 24 * time.Hour

// afterRebuilds returns the delay after n consecutive rebuilds that did not keep the node up, or 0 if n is within the
// budget. On mainnet a single rebuild takes longer than Window, so Budget.next would never slow such a loop down.
func (b Budget) afterRebuilds(n int, took time.Duration) time.Duration {
	allowed := max(b.Exits-1, 1) // the first exit came before any rebuild
	if n < allowed {
		return 0
	}
	return backoff.Delay(max(b.Max, 2*took), maxRebuildDelay, n-allowed)
}
