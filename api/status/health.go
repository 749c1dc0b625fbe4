package status

import (
	"cmp"

	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/cluster/health"
	"roundtable/cluster/serving"
)

// maxSyncedLag is how many slots a synced node may be behind. Package control uses the same limit for candidates.
const maxSyncedLag = 2

// Health returns why the local member fails a check, or "" if it passes. known is false unless check is one of these:
//
//	ready    it is a member, it knows the leader, and its node, if it has one, is running
//	synced   its node is healthy, and its head is close to the highest head
//	holder   it may sign the current slot
//	standby  it is not the holder, but could take over
//	leader   it is the raft leader
//	yielded  it knows the leader, production was yielded to a node outside the cluster, and no member may sign
//
// A relay is ready while it is serving, with or without a majority. For synced, see relaySyncProblem.
func (s *Snapshot) Health(check string) (problem string, known bool) {
	type condition struct {
		met     bool
		problem string
	}
	record, isMember := s.State.Members[s.Self]
	m := s.Member(s.Self)
	report := s.Peers[s.Self].Report
	holds := s.Held() && s.State.Lease.Holder == s.Self && m.Sealed == ""
	joined := condition{isMember && !s.Removed, "this manager has not joined the cluster yet"}
	if s.Removed {
		joined.problem = removedText
	}

	var conditions []condition
	if isRelay := report.Unserved != "" || s.Peers[s.Self].Serves(); isRelay && (check == "ready" || check == "synced") {
		if check == "synced" && report.Unserved == "" {
			return s.relaySyncProblem(report), true
		}
		return report.Unserved, true
	}
	switch check {
	case "ready":
		conditions = []condition{
			joined,
			{!s.Leaderless(), "no leader is known"},
			{!record.HasNode() || m.Node == "running", "the node is " + health.NodeStateText(m.Node)},
		}
	case "synced":
		conditions = []condition{
			joined,
			{report.Fit, "the node is not healthy: " + cmp.Or(report.Reason, "its state is not known yet")},
			{!s.staleAndAlone(report.Head), "the head block is old, and there is no other node to compare it with"},
			{m.Lag <= maxSyncedLag, "the head is behind"},
		}
	case "holder":
		conditions = []condition{joined, {holds, "this member does not hold the lease"},
			{s.State.Lease.Last >= s.slot(), "its lease extension is late"}} // only one member may pass at a time
	case "standby":
		conditions = []condition{joined, {!holds, "this member holds the lease"}, {m.Fit, "not fit: " + m.Reason}}
	case "leader":
		conditions = []condition{{s.Leading, "this member is not the raft leader"}}
	case "yielded":
		yielded := !s.Leaderless() && s.State.Yielded != nil && !s.Held()
		conditions = []condition{{yielded, "the cluster is not known to have yielded production"}}
	default:
		return "", false
	}
	for _, c := range conditions {
		if !c.met {
			return c.problem, true
		}
	}
	return "", true
}

// relaySyncProblem is the strict "synced" check for a serving relay. It can fail even on the healthiest member.
func (s *Snapshot) relaySyncProblem(r health.Report) string {
	switch {
	case !r.Fit:
		return "the node is not healthy: " + r.Reason
	case s.hasOldHead(r):
		return "the node has no recent block"
	case s.Lag(r.Head) > serving.MaxLag:
		return "the head is behind"
	}
	return ""
}

// staleAndAlone reports whether head is more than a round old while no other node is visible. The local head is then
// trivially the highest, so a lag of 0 proves nothing.
func (s *Snapshot) staleAndAlone(head chain.Block) bool {
	producers := len(s.State.Round.Schedule)
	round := chain.Slot(producers+1) * chain.WindowSlots
	return producers > 1 && head.Slot+round < s.slot() && control.OthersHead(s.State, s.Peers, s.Self) == 0
}
