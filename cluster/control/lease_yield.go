package control

import (
	"context"
	"fmt"

	"roundtable/chain"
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

// Supersede holds the cluster, because a repository has a record of a later generation. A cluster that cannot store a
// hold yet only yields.
func (m *Manager) Supersede(ctx context.Context, later int64) error {
	s, _ := m.cluster.View()
	var c fsm.Command = fsm.HoldCluster{Later: later, From: m.slotNow()}
	if s.VersionInUse() < fsm.HoldSince {
		if s.Yielded != nil || s.Cluster.NoProducer {
			return nil
		}
		c = fsm.Yield{From: m.slotNow(), Reason: fsm.SupersededReason}
	}
	_, err := m.cluster.Propose(ctx, c, "")
	return err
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
	if s.Hold != nil {
		return "the cluster is held; if no other cluster or node signs for you, run on a member's host: roundtable takeover"
	}
	if s.Lease.Epoch == 0 {
		return notBegunReason
	}
	return fmt.Sprintf("production is with a node outside of this cluster since %s; to take it back, stop that node first, then: roundtable takeover", chain.UTC(s.Yielded.From.UnixMilli()))
}
