package drill

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"roundtable/drill/stall"
)

// conclude prints what was found in the ledgers and the chain, and decides: each event may miss as many slots as its
// limit, and no other slot may be missed. Missed slots that coincide with a measured stall of the machine are reported
// but not judged, and so are false failovers. Safety is judged regardless.
func (r Report) conclude(w io.Writer, what string, limits []int, stalls []stall.Stall) error {
	fmt.Fprintf(w, "\nFrom the nodes' own ledgers and the chain:\n")
	fmt.Fprintf(w, "  slots due      %d\n", r.SlotsDue)
	explained := func(slots []uint64) int { return len(slots) - len(stall.Unexplained(slots, stalls)) }
	var all error
	excused := false // it would have failed without the stalls
	exceeds := func(count, stalled, limit int) bool {
		excused = excused || count > limit && count-stalled <= limit
		return count-stalled > limit
	}
	stalledElsewhere := explained(r.MissedSlots)
	for i, e := range r.Events {
		done := e.What
		if e.To != e.From {
			done += fmt.Sprintf(" (%s -> %s)", e.From, e.To)
		}
		limit := fmt.Sprintf("at most %d", limits[i])
		if limits[i] == uncounted {
			limit = "which is not judged"
		}
		stalled := explained(e.MissedSlots)
		stalledElsewhere -= stalled
		fmt.Fprintf(w, "  missed         %d by the %s, %s%s", e.Missed, done, limit, duringStall(stalled))
		if e.FirstBlockMs > 0 {
			fmt.Fprintf(w, "; the next holder's first block came %d ms after it began", e.FirstBlockMs)
		}
		fmt.Fprintln(w)
		if limits[i] != uncounted && exceeds(e.Missed, stalled, limits[i]) {
			all = errors.Join(all, fmt.Errorf("drill: the %s missed %d slots, more than %d", done, e.Missed, limits[i]))
		}
	}
	fmt.Fprintf(w, "  missed besides %d%s\n", r.Elsewhere, duringStall(stalledElsewhere))
	fmt.Fprintf(w, "  signed twice   %d\n", r.Doubled)
	if exceeds(r.Elsewhere, stalledElsewhere, 0) {
		all = errors.Join(all, fmt.Errorf("drill: %d slots were missed although nothing was done to the cluster", r.Elsewhere))
	}
	var grants []uint64
	for _, e := range r.unprovoked {
		grants = append(grants, slotAt(e.At))
	}
	if r.FalseFailovers > 0 {
		fmt.Fprintf(w, "  false failovers %d%s\n", r.FalseFailovers, duringStall(explained(grants)))
	}
	r.CostlyFailovers = 0 // in this copy only: their slots were judged above
	if r.Doubled > 0 {
		all = errors.Join(all, fmt.Errorf("drill: %d slots were signed twice", r.Doubled))
	}
	for _, s := range stalls {
		if slices.ContainsFunc(slices.Concat(r.MissedSlots, grants), s.Covers) {
			fmt.Fprintf(w, "  this machine   %s\n", s)
		}
	}
	if !r.Passed() {
		r.Write(w)
		all = errors.Join(all, errors.New("drill: it did not pass"))
	}
	switch {
	case all != nil:
	case excused:
		fmt.Fprintf(w, "\nNo slot was signed twice. %s passed, but this machine stalled, and what that cost is not judged.\n"+
			"Run it on an idle machine for exact counts.\n", what)
	default:
		fmt.Fprintf(w, "\nNo slot was signed twice, none was lost by what was planned. %s passed.\n", what)
	}
	return all
}

func duringStall(n int) string {
	if n == 0 {
		return ""
	}
	return fmt.Sprintf(" (%d while this machine stalled)", n)
}
