package node

import (
	"time"

	"roundtable/internal/backoff"
)

// Budget limits the restarts of a node that exits on its own.
type Budget struct {
	Exits  int           // after this many unexpected exits ...
	Window time.Duration // ... within this time the node stays down until Start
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

// next adds an exit at now and returns the delay before the next start, or false if the node must stay down.
func (b Budget) next(exits []time.Time, now time.Time) (kept []time.Time, pause time.Duration, ok bool) {
	for _, t := range exits {
		if now.Sub(t) < b.Window {
			kept = append(kept, t)
		}
	}
	kept = append(kept, now)
	if len(kept) >= b.Exits {
		return kept, 0, false
	}
	return kept, backoff.Delay(b.Min, b.Max, len(kept)-1), true
}
