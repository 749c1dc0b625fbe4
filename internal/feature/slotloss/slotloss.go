// Package slotloss distinguishes routine missed slots from those that need attention, and keeps the evidence that
// explains them (arrivals.go). A window is written with one character for each slot: s signed, m missed, . not counted.
package slotloss

import (
	"strings"

	"roundtable/chain"
)

const (
	// Tolerated is how many missed slots are accepted as a transient glitch.
	Tolerated = 3
	// Forks with an adjacent producer are no longer treated as random after causing misses in this many windows in a
	// row, or costing more than this many slots. If they hit three rounds in ten, eight in a row happen about once a
	// month.
	maxSeriesWindows = 8
	maxSeriesSlots   = 2 * chain.WindowSlots
)

// AtEdges returns how many slots are missing at the start and at the end of a window, which is where a fork with the
// previous or the next producer costs them. A fork cannot explain a window with no blocks at all.
func AtEdges(slots string) (first, last int) {
	if !strings.Contains(slots, "s") {
		return 0, 0
	}
	return len(slots) - len(strings.TrimLeft(slots, "m")), len(slots) - len(strings.TrimRight(slots, "m"))
}

// Series tracks one producer's windows with missed slots since its last complete one.
type Series struct{ windows, missed, atEdges int }

// Add returns the series after the producer's next window. slots is "" if only the number of misses is known.
func (s Series) Add(slots string, missed int) Series {
	if missed == 0 {
		return Series{}
	}
	first, last := AtEdges(slots)
	return Series{s.windows + 1, s.missed + missed, s.atEdges + first + last}
}

// Ordinary reports whether such losses are normal for any producer.
func (s Series) Ordinary() bool {
	return s.windows < maxSeriesWindows && s.missed <= maxSeriesSlots && s.missed-s.atEdges <= Tolerated
}
