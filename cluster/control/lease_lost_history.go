package control

import (
	"fmt"
	"slices"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// A log restored from a VM snapshot lacks the leases granted since. A new lease must not overlap those missing leases,
// even in a takeover: an operator can confirm that an outside node has stopped, but cannot override a member that is
// signing [S15].

// lostLeaseReason returns why a lease that is missing from the log may still be active, or "".
func lostLeaseReason(s *fsm.State, peers map[string]health.Peer, now chain.Slot) string {
	if now <= s.LostLeaseEnd {
		return "waiting for a lease that is missing from the Raft log (lost history) to expire at " +
			chain.Clock(s.LostLeaseEnd.UnixMilli())
	}
	for _, id := range s.MemberIDs() {
		// The member may have extended its lease since this report. Implausible slots are ignored, so they cannot stop
		// production forever.
		if last := unloggedSlot(s, peers[id].Report); last != 0 && now <= last+fsm.MaxLease && last <= now+2*fsm.MaxLease {
			return fmt.Sprintf("member %s is signing under a lease that is not in this log: "+
				"were hosts restored from VM snapshots?", id)
		}
	}
	return ""
}

// unloggedSlot returns the last slot beyond the log's leases that a member has signed or may sign, or 0.
func unloggedSlot(s *fsm.State, r health.Report) chain.Slot {
	last := r.Signed.Slot
	released := func(l fsm.Lease) bool { return l.Epoch == r.Epoch && l.Incarnation == r.Incarnation && l.Released }
	if !released(s.Lease) && !slices.ContainsFunc(s.Past, released) {
		last = max(last, r.LeaseEnd)
	}
	if last <= s.Lease.Last {
		return 0
	}
	return last
}

// silentSigner returns a member that has not reported but may be signing. It applies only if all running managers
// started after the last lease ended, since the log may then be an old copy. Any lease missing from the log was
// committed before the last of the running managers started, so it ends by the returned slot.
func silentSigner(s *fsm.State, peers map[string]health.Peer, now chain.Slot) (id string, until chain.Slot) {
	for _, other := range s.MemberIDs() {
		switch m, r := s.Members[other], peers[other].Report; {
		case r.Incarnation == m.Incarnation && outlivedLease(m, s.Lease):
			return "", 0
		case r.Incarnation == m.Incarnation && chain.SlotAt(m.Started) <= now+1: // a later start means a wrong clock
			until = max(until, chain.SlotAt(m.Started)+fsm.MaxLease)
		case r.Incarnation == "" && m.MaySign() && s.Lease.Epoch > 0:
			id = other
		}
	}
	if id == "" {
		return "", 0
	}
	return id, until
}
