package control

import (
	"fmt"
	"slices"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// The reason for a TakeOver grant starts with one of these prefixes.
const (
	takenBackPrefix = "taken back by an operator"
	takenOverPrefix = "taken over by an operator"
)

// grantReason returns why the lease is granted to a member. Only takeovers and failovers have details.
func grantReason(in leaseInput, id string) (string, fsm.Details) {
	l := in.state.Lease
	text := "the holder's lease ran out"
	switch {
	case l.Epoch == 0:
		text = "first lease"
	case in.takeOver && in.state.Yielded != nil && !l.Fenced():
		return takeOverReason(takenBackPrefix + " from a node outside of this cluster")
	case in.takeOver:
		return takeOverReason(takenOverPrefix)
	case l.Fenced():
		text = "the first lease after a recovery"
	case l.Cause == fsm.ReleaseFork:
		text = "the first lease after a hard fork"
	case id != l.Holder && l.Released:
		return failoverReason(l.Holder, "the lease was released"+detail(l.Reason))
	case id != l.Holder:
		return failoverReason(l.Holder, lostHolderReason(in))
	case l.Released:
		text = "the lease was released"
	case in.state.Members[l.Holder].Incarnation != l.Incarnation:
		text = "the holder was restarted"
	}
	return text, fsm.Details{}
}

func takeOverReason(text string) (string, fsm.Details) {
	return text, fsm.Details{Cause: fsm.CauseTakeOver, Reason: text}
}

func failoverReason(lost, why string) (string, fsm.Details) {
	return fsm.Failover(lost, why), fsm.Details{Cause: fsm.CauseFailover, Lost: lost, Reason: why}
}

// grantDetails returns the details of an epoch's grant; zero if the history has none.
func grantDetails(s *fsm.State, epoch uint64) fsm.Details {
	for _, e := range slices.Backward(s.History) {
		if e.Kind == "lease.granted" && e.Details().Epoch == epoch {
			return e.Details()
		}
	}
	return fsm.Details{}
}

// lostHolderReason returns why the holder failed to extend its lease, as far as the leader knows.
func lostHolderReason(in leaseInput) string {
	l := in.state.Lease
	m, known := in.state.Members[l.Holder]
	p := in.peers[l.Holder]
	r := p.Report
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
		return silenceReason(p.Seen.UnixMilli(), r.Leaving)
	case r.Stalled:
		return "its disk does not respond"
	case r.LogProblem != "":
		return "its raft log does not advance: " + r.LogProblem
	case wrongClock(r):
		return fmt.Sprintf("its clock is %d ms off the median", r.OffsetMs)
	case r.Sealed != "":
		return "its gate is sealed: " + r.Sealed
	case r.Node != "running":
		return "its node is " + health.NodeStateText(r.Node) + detail(r.Reason)
	case !r.Fit:
		return "its node is not fit" + detail(r.Reason)
	case p.Seen.Before(timeOf(l.Last)): // a grant can come while a dead holder's last report is still fresh
		return silenceReason(p.Seen.UnixMilli(), r.Leaving)
	}
	return "it is reachable, but did not extend its lease beyond " + chain.Clock(l.Last.UnixMilli())
}

// silenceReason describes a member that has been silent since a time in Unix ms.
func silenceReason(since int64, leaving bool) string {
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
