package control

import (
	"fmt"
	"strings"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// The fence between a recovered cluster and the group that it replaced (docs/design/cluster.md, "Recovery"). A group that
// was switched off and starts without one of its members cannot know whether that member was recovered meanwhile. So it
// resumes on its own only for resumeSlots. The survivor waits until that time and a round have passed, and stays out if
// the chain shows that the old group did resume.

// resumeSlots is how long after its last lease a restarted group may resume without one of its members: 45 seconds. Both
// sides of the fence rely on it, so it is not configurable.
const resumeSlots = 90

// RecoveredFrom returns the first slot in which a recovered cluster may grant its lease. s must have a fenced lease.
func RecoveredFrom(s *fsm.State) chain.Slot {
	return s.Lease.Last + resumeSlots + roundOf(s.Round.Schedule) + settleSlots
}

// Fence returns a message if the fence keeps the cluster from granting the lease: why, and what to do. "" if it does not.
func Fence(s *fsm.State, peers map[string]health.Peer, now chain.Slot) string {
	if wait := survivorWaits(s, now); wait != "" {
		return wait
	}
	return maybeSuperseded(s, peers, now)
}

// survivorWaits is the recovered cluster's side of the fence. No takeover shortens it: an operator can see that the lost
// members are off, but not that they will stay off.
func survivorWaits(s *fsm.State, now chain.Slot) string {
	if !s.Lease.Fenced() || now >= RecoveredFrom(s) {
		return ""
	}
	return fmt.Sprintf("after the recovery, production starts automatically at %s, when the lost members can no longer resume it",
		chain.Clock(RecoveredFrom(s).UnixMilli()))
}

// maybeSuperseded is the old group's side of the fence.
func maybeSuperseded(s *fsm.State, peers map[string]health.Peer, now chain.Slot) string {
	missing := possibleSurvivors(s, peers, now)
	if len(missing) == 0 {
		return ""
	}
	return fmt.Sprintf("the cluster was down and restarted without %[1]s, where `roundtable recover` may have been run; "+
		"start %[1]s, or make sure that nobody ran it there, then: roundtable takeover", strings.Join(missing, ", "))
}

// possibleSurvivors returns the members that may have continued alone, long enough ago to sign by now. A recovery needs a
// moment in which all other members are off, so one manager that has been running all the time rules it out.
func possibleSurvivors(s *fsm.State, peers map[string]health.Peer, now chain.Slot) []string {
	var silent []fsm.Member
	runningSince := now
	for _, id := range s.MemberIDs() {
		// A recovered member may be heard in gossip, but its process has no record in this group's log.
		if m := s.Members[id]; peers[id].Report.Incarnation == m.Incarnation {
			runningSince = min(runningSince, chain.SlotAt(m.Started))
		} else {
			silent = append(silent, m)
		}
	}
	var ids []string
	for _, m := range silent {
		if known := max(s.Lease.Last, chain.SlotAt(m.Started)); runningSince > known && now > known+resumeSlots {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// oldGroupResumed reports whether the account has signed elsewhere between a recovery and the first lease after it. The leader
// then yields, so that only a takeover lets this cluster sign: the old group resumes by itself after a pause, and a round
// without its blocks does not show that it is gone.
func (m *Manager) oldGroupResumed(in leaseInput) bool {
	s := in.state
	if !s.Lease.Fenced() || s.Yielded != nil {
		return false
	}
	_, _, seenHere := m.sights.foreign(s) // a report has only the last round
	_, reported := foreignBlock(s, in.peers, in.now)
	return seenHere || reported
}
