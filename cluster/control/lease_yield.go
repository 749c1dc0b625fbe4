package control

import (
	"context"
	"fmt"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// An operator can yield production to a node outside the cluster. Until TakeOver, the state accepts no lease with a
// slot that the other node may sign (fsm/yield.go).

// Yield hands production to an outside node and returns the entry's index. The holder finishes our current window and
// then releases the lease; the caller waits for that.
func (m *Manager) Yield(ctx context.Context, reason, key string) (uint64, error) {
	s, _ := m.cluster.View()
	return m.cluster.Propose(ctx, fsm.Yield{From: planYield(s, m.slotNow()), Reason: reason}, key)
}

// planYield returns the first slot that the other node may sign. That slot follows our current window, or our next
// window if that one begins too soon for the other node to take over. If no member is signing, it is the next slot. The
// state machine moves it past any slots already granted.
func planYield(s *fsm.State, now chain.Slot) chain.Slot {
	switch {
	case !s.Lease.Open():
		return max(now, s.LostLeaseEnd) + 1 // a member of a lost history may still be signing [S15]
	case chain.Gapless(s.Round.Schedule, s.Cluster.Ours):
		return (now + 1).WindowLast() + 1
	}
	return max(planAwait(s, "safe", now), now+1)
}

// isYielded reports whether the cluster has no slot left to sign before the other node's first one.
func isYielded(s *fsm.State, now chain.Slot) bool {
	if s.Yielded == nil {
		return false
	}
	next, _ := now.Next(s.Round.Schedule, s.Cluster.Ours) // 0 for none; the current slot's block may be late
	return now >= s.Yielded.From || next >= s.Yielded.From
}

// ExplainYield returns a message if production has been yielded to a node outside this cluster, even if that node has yet to
// start. The message says since when, and what to do. Otherwise it returns "".
func ExplainYield(s *fsm.State) string {
	if s.Yielded == nil {
		return ""
	}
	if s.Lease.Epoch == 0 {
		return notBegunReason
	}
	return fmt.Sprintf("production is with a node outside of this cluster since %s; to take it back, stop that node first, then: roundtable takeover", chain.UTC(s.Yielded.From.UnixMilli()))
}

// WindowMissedOutside detects an outside node that is not producing. It returns the first slot of our last finished window if
// production is yielded and the outside node signed nothing in that window.
func WindowMissedOutside(s *fsm.State, peers map[string]health.Peer, now chain.Slot) (first chain.Slot, ok bool) {
	schedule := s.Round.Schedule
	if s.Yielded == nil || len(schedule) == 0 || now < countDelaySlots+chain.WindowSlots {
		return 0, false
	}
	first, scheduled := lastFinishedWindow(s, now)
	if !scheduled {
		return 0, false
	}
	if first < lastScheduleChange(s) { // that window may have been another producer's
		return neglectedByCount(s, now)
	}
	if first < s.Yielded.From {
		return 0, false
	}
	// If our nodes are behind, they have not seen the window. But if every slot is ours, an idle outside node halts the
	// chain.
	if BestHead(s, peers) < first && !chain.Gapless(schedule, s.Cluster.Ours) {
		return 0, false
	}
	newest, _ := foreignBlock(s, peers, now) // slot 0 if there is none
	return first, newest.Slot < first
}

// lastFinishedWindow returns the first slot of our last window that can be counted, according to the present schedule;
// false if there is none.
func lastFinishedWindow(s *fsm.State, now chain.Slot) (chain.Slot, bool) {
	first := (now - countDelaySlots).WindowFirst()
	for range s.Round.Schedule {
		if first < chain.WindowSlots {
			break
		}
		first -= chain.WindowSlots
		if ours(s, first) {
			return first, true
		}
	}
	return 0, false
}

// lastScheduleChange returns the slot in which the state's schedule replaced another; 0 if the history shows no change.
func lastScheduleChange(s *fsm.State) (slot chain.Slot) {
	_, complete := s.RecentHistory()
	hasPredecessor := !complete
	for _, e := range s.History {
		if e.Kind != "round.schedule" {
			continue
		}
		if hasPredecessor {
			slot = chain.SlotAt(e.At)
		}
		hasPredecessor = true
	}
	return slot
}

// neglectedByCount is WindowMissedOutside for the round after a change of the schedule. It judges the last window that
// was counted, unless that is from an earlier time in the schedule.
func neglectedByCount(s *fsm.State, now chain.Slot) (first chain.Slot, ok bool) {
	if len(s.Round.Windows) == 0 {
		return 0, false
	}
	last := s.Round.Windows[len(s.Round.Windows)-1]
	recent := last.First.WindowLast()+2*roundSlots(s.Round.Schedule)+countDelaySlots >= now
	return last.First, recent && last.First >= s.Yielded.From && last.Signed == 0
}
