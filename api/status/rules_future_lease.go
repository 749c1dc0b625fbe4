package status

import (
	"time"

	"roundtable/api/wire"
)

// maxLeaseLead is more than any lease ends ahead of a correct clock.
const maxLeaseLead = 30 * time.Second

// leaseIsInTheFuture reports whether a clock that was ahead has granted the lease, or else this member's is behind.
// Later leases must begin after it, since its slots may have been signed.
func (s *Snapshot) leaseIsInTheFuture() bool {
	l := s.State.Lease
	plausibleFrom := l.Last.UnixMilli() - maxLeaseLead.Milliseconds()
	if l.Epoch == 0 || s.Now.UnixMilli() >= plausibleFrom {
		return false
	}
	holder := s.Peers[l.Holder]
	return !holder.Alive || holder.Report.At < plausibleFrom // otherwise the holder signs by its own clock
}

func (s *Snapshot) futureLeaseReason() string {
	return "a clock was ahead, or this one is behind: the lease lies in the future, at " +
		timeText(s.State.Lease.Last.UnixMilli())
}

func (s *Snapshot) addFutureLease(alerts *Alerts) {
	alerts.Add(wire.AlertNoHolder, "no member may sign").Detail(": %s", s.futureLeaseReason()).
		Detail("; its slots may have been signed, so it cannot be taken back").
		Detail("; correct the clocks, and if they are right, wait until then or found a new cluster").
		Hint(hintLease)
}
