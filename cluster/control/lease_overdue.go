package control

import (
	"time"

	"roundtable/fsm"
)

// The missing extension is the failure detector [L13].

const (
	// grantDelay is how long after the time of its last slot the leader replaces a holder. nodeos builds the next slot
	// if it is resumed before that slot's time, which leaves 250 ms for the commit and the resume.
	grantDelay = 250 * time.Millisecond
	// grantSlots is the length of a new lease, whose holder needs time for a first extension.
	grantSlots = 2
)

// newLeaseSlots returns how far a grant or a transfer reaches beyond the current slot.
func newLeaseSlots(s *fsm.State) uint64 {
	if s.FixedLease() {
		return s.Cluster.Slots
	}
	return min(grantSlots, s.Cluster.Slots)
}

// holderTime returns the earliest of the leader's time, the median and the holder's time. So clock offsets can only
// delay a grant. This matters because they are wrong for a while after the round-trip time changes.
func holderTime(in leaseInput) time.Time {
	behind := max(0, in.ahead, in.ahead-in.offsets[in.state.Lease.Holder])
	return in.at.Add(-min(behind, maxOffset))
}

// overdue reports whether it is time to replace a holder that has not extended. changed is when the leader last saw the
// lease change. It matters because after a log stall, the response to one late extension is soon followed by the next
// extension.
func overdue(in leaseInput, changed time.Time) bool {
	return holderTime(in).Sub(timeOf(in.state.Lease.Last)) >= grantDelay && in.at.Sub(changed) >= grantDelay
}

// leaderLogIsSlow reports whether an extension is stuck in the leader's own log. A grant would only lengthen that
// queue.
func leaderLogIsSlow(in leaseInput, e *fsm.Extend) bool {
	l := in.state.Lease
	return e != nil && e.Epoch == l.Epoch && e.Last > l.Last && e.Last <= l.Last+fsm.MaxLease &&
		in.now <= e.Last+extensionWaitSlots
}

// untilOverdue returns the time until the next moment at which a holder may become overdue.
func untilOverdue(in leaseInput) time.Duration {
	return untilNextSlot(holderTime(in).Add(-grantDelay))
}
