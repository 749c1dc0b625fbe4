package control

import (
	"slices"
	"time"

	"roundtable/fsm"
)

// A host that pauses, or commits slowly, costs slots while it holds the lease. So each member counts its recent stalls,
// and reports the number.

// stallThreshold is the shortest delay that counts as a stall. It would cost slots if the lease had no reserve.
const stallThreshold = 700 * time.Millisecond

// stallLog has the start of each stall of the last 24 hours.
type stallLog []time.Time

// observe takes a delay: the time from when a run or an extension was due until it was done. A delay that is longer
// than any lease is an outage, not a stall.
func (l *stallLog) observe(s *fsm.State, began, ended time.Time) {
	*l = slices.DeleteFunc(*l, func(at time.Time) bool { return ended.Sub(at) > 24*time.Hour })
	length := ended.Sub(began)
	if length < stallThreshold || length > time.Duration(outageSlots(s))*slotTime {
		return
	}
	if !slices.ContainsFunc(*l, began.Equal) { // a late run is measured again when its extension is committed
		*l = append(*l, began)
	}
}
