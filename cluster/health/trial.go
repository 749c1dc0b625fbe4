package health

import (
	"slices"

	"roundtable/chain"
	"roundtable/fsm"
)

// An upgraded or reconfigured node is on trial until it has performed as the holder. The member, the rolling operation
// planner and holder selection must judge that alike, so they share these rules, which use the replicated state.

// InSchedule reports whether the cluster has windows to sign.
func InSchedule(s *fsm.State) bool {
	return s.Yielded == nil && slices.ContainsFunc(s.Round.Schedule, s.Cluster.Ours)
}

// IsMostlySigned reports whether most blocks of a window are on the chain. A healthy producer often loses the last one
// or two.
func IsMostlySigned(w fsm.Window) bool { return w.Signed > w.Missed }

// WindowsSince returns our complete windows that began after since (Unix ms).
func WindowsSince(s *fsm.State, since int64) []fsm.Window {
	return slices.DeleteFunc(slices.Clone(s.Round.Windows), func(w fsm.Window) bool {
		return w.Due < chain.WindowSlots || w.First.UnixMilli() < since
	})
}

// HolderOfWindow returns the member whose lease covered all of a window; "" if there is none.
func HolderOfWindow(s *fsm.State, w fsm.Window) string {
	covers := func(l fsm.Lease) bool { return l.First <= w.First && w.First.WindowLast() <= l.Last }
	if i := slices.IndexFunc(s.Past, covers); i >= 0 {
		return s.Past[i].Holder
	}
	if covers(s.Lease) {
		return s.Lease.Holder
	}
	return ""
}

// TrialInterrupted reports whether a window belongs to a lease that ended without a release, as when its holder's host
// failed. The slots that it missed then say nothing about the node.
func TrialInterrupted(s *fsm.State, w fsm.Window) bool {
	return slices.ContainsFunc(s.Past, func(l fsm.Lease) bool {
		return !l.Released && l.First <= w.First && w.First <= l.Last
	})
}

// TrialPassed reports whether a member signed a window after since (Unix ms), and afterward neither missed a window nor lost
// the lease in a failover.
func TrialPassed(s *fsm.State, id string, since int64) bool {
	for _, w := range slices.Backward(WindowsSince(s, since)) {
		if HolderOfWindow(s, w) == id {
			lost := func(f TrialFailover) bool { return f.Lost.Holder == id }
			return IsMostlySigned(w) && !slices.ContainsFunc(TrialFailovers(s, w.First.UnixMilli()), lost)
		}
	}
	return false
}

// TrialFailover is a holder change that was not a handoff.
type TrialFailover struct {
	Lost fsm.Lease
	At   int64 // Unix ms
}

// TrialFailovers returns the failovers after since (Unix ms).
func TrialFailovers(s *fsm.State, since int64) (list []TrialFailover) {
	leases := append(slices.Clone(s.Past), s.Lease)
	for i, next := range leases[1:] {
		lost := leases[i]
		handedOver := lost.Released && slices.ContainsFunc(s.Operations, func(o fsm.Operation) bool {
			return o.Handoff != nil && o.Handoff.Epoch == lost.Epoch && o.Handoff.To == next.Holder && movedLease(o)
		})
		if at := next.First.UnixMilli(); at > since && next.Holder != lost.Holder && !handedOver {
			list = append(list, TrialFailover{Lost: lost, At: at})
		}
	}
	return list
}

// movedLease reports whether a handoff got as far as moving the lease. If not, a failover may have chosen its target.
func movedLease(o fsm.Operation) bool {
	isStart := func(step fsm.Step) bool { return step.Name == fsm.StepStart }
	return o.Outcome == fsm.Done || slices.ContainsFunc(o.Steps, isStart)
}

// TrialPending reports whether a changed node is still on trial: it has yet to run for upgrade.min_ready without a crash, or
// to sign a window.
func TrialPending(own Stability) bool { return own.NotYetStable || own.Untried }

// SharesHoldersRisk returns the members that would probably fail in the same way as the holder, if the holder's upgrade
// or reconfiguration is still on trial.
func SharesHoldersRisk(s *fsm.State, peers map[string]Peer) []string {
	holder := s.Lease.Holder
	if !TrialPending(peers[holder].Report.Stability) {
		return nil
	}
	var unchanged []string
	for _, o := range s.RunningOperations() {
		if o.Rolling() && o.Current().Name == fsm.StepHandOver && !slices.Contains(s.RemainingMembers(o), holder) {
			unchanged = s.RemainingMembers(o)
		}
	}
	change := s.Homes[holder].Trial.Operation
	return slices.DeleteFunc(s.MemberIDs(), func(id string) bool {
		changed := (len(unchanged) > 0 && !slices.Contains(unchanged, id)) ||
			(change != 0 && s.Homes[id].Trial.Operation == change)
		return !changed || !TrialPending(peers[id].Report.Stability) || (id == holder && s.Lease.Open())
	})
}
