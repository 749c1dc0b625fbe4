package control

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"roundtable/chain"
	"roundtable/fsm"
)

// The reason of a grant by TakeOver starts with one of these.
const (
	takenBack = "taken back by an operator"
	takenOver = "taken over by an operator"
)

// grantReason returns why the lease is granted to a member, for the history. A failover names the holder that was lost.
func grantReason(in leaseInput, id string) string {
	l := in.state.Lease
	switch {
	case l.Epoch == 0:
		return "first lease"
	case in.takeOver && in.state.Yielded != nil:
		return takenBack + " from a node outside of this cluster"
	case in.takeOver:
		return takenOver
	case l.Fenced():
		return "the first lease after a recovery"
	case id != l.Holder && l.Released:
		return fsm.Failover(l.Holder, "the lease was released: "+releaseReason(in.state))
	case id != l.Holder:
		return fsm.Failover(l.Holder, lostHolder(in))
	case l.Released:
		return "the lease was released"
	case in.state.Members[l.Holder].Incarnation != l.Incarnation:
		return "the holder was restarted"
	}
	return "the holder's range was used up"
}

// releaseReason returns the holder's reason for its release, from the history.
func releaseReason(s *fsm.State) string {
	return cmp.Or(reasonInHistory(s, "lease.released", s.Lease.Epoch), "no reason is known")
}

// reasonInHistory returns the reason of an epoch's grant or release; "" if the history has none.
func reasonInHistory(s *fsm.State, kind string, epoch uint64) string {
	prefix := fmt.Sprintf("epoch %d,", epoch)
	for _, e := range slices.Backward(s.History) {
		if e.Kind == kind && strings.HasPrefix(e.Text, prefix) {
			_, reason, _ := strings.Cut(e.Text, ": ")
			return reason
		}
	}
	return ""
}

// lostHolder returns why the holder does not extend its lease, as far as the leader knows.
func lostHolder(in leaseInput) string {
	l := in.state.Lease
	m, known := in.state.Members[l.Holder]
	p := in.peers[l.Holder]
	r, ahead := p.Report, in.offsets[l.Holder]
	switch {
	case !known:
		return "it was removed"
	case m.Incarnation != l.Incarnation && m.Started != 0:
		return "its manager was restarted at " + chain.Clock(m.Started)
	case m.Incarnation != l.Incarnation:
		return "its manager was restarted"
	case p.Seen.IsZero():
		return "not heard, and its lease ended at " + chain.Clock(l.Last.UnixMilli())
	case !p.Alive || in.at.Sub(p.Seen) > Fresh:
		return notHeard(p.Seen.UnixMilli(), r.Leaving)
	case r.Stalled:
		return "its disk does not respond"
	case ahead.Abs() > maxOffset:
		return fmt.Sprintf("its clock is %d ms off the median", ahead.Milliseconds())
	case r.Sealed != "":
		return "its gate is sealed: " + r.Sealed
	case r.Node != "running":
		return "its node is " + r.Node + detail(r.Reason)
	case !r.Fit:
		return "its node is not fit" + detail(r.Reason)
	}
	return "it is heard, but did not extend its lease beyond " + chain.Clock(l.Last.UnixMilli())
}

// notHeard describes a silence since a time in Unix ms.
func notHeard(since int64, leaving bool) string {
	text := "not heard since " + chain.Clock(since)
	if leaving {
		text += ": its manager was stopped"
	}
	return text
}

func detail(reason string) string {
	if reason == "" {
		return ""
	}
	return ": " + reason
}
