package health

import (
	"strings"

	"roundtable/chain"
)

// Even a healthy producer misses some slots. This file tells those from the ones that need attention, and
// slot_loss_arrivals.go keeps the evidence that explains them. A window is written with one character for each slot: s
// signed, m missed, . not counted.

const (
	// ToleratedLoss is how many missed slots are accepted as a transient glitch.
	ToleratedLoss = 3
	// Forks with an adjacent producer no longer count as random once they cause misses in maxSeriesWindows consecutive
	// windows, or cost more than maxSeriesSlots. If three rounds in ten have a fork, eight such rounds in a row occur
	// about once a month.
	maxSeriesWindows = 8
	maxSeriesSlots   = 2 * chain.WindowSlots
)

// LostAtEdges counts the missed slots at the start and end of a window, where forks with the previous or next producer
// cause misses. A fork cannot explain a fully missed window.
func LostAtEdges(slots string) (first, last int) {
	if !strings.Contains(slots, "s") {
		return 0, 0
	}
	return len(slots) - len(strings.TrimLeft(slots, "m")), len(slots) - len(strings.TrimRight(slots, "m"))
}

// LossSeries tracks a producer's consecutive windows with missed slots.
type LossSeries struct{ windows, missed, atEdges int }

// Add returns the series after the producer's next window. slots is "" if only the number of misses is known.
func (s LossSeries) Add(slots string, missed int) LossSeries {
	if missed == 0 {
		return LossSeries{}
	}
	first, last := LostAtEdges(slots)
	return LossSeries{s.windows + 1, s.missed + missed, s.atEdges + first + last}
}

// Ordinary reports whether the series' losses are normal for any producer.
func (s LossSeries) Ordinary() bool {
	return s.windows < maxSeriesWindows && s.missed <= maxSeriesSlots && s.missed-s.atEdges <= ToleratedLoss
}
