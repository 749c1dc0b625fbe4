package status

import (
	"slices"

	"roundtable/api/wire"
)

// logProblem returns why a live member's raft log does not advance, or "".
func (s *Snapshot) logProblem(id string) string {
	switch p := s.Peers[id]; {
	case !p.Alive:
		return ""
	case p.Report.Stalled:
		return "its disk does not respond"
	default:
		return p.Report.LogProblem
	}
}

// outdated reports whether the others may have gone on without the local member, whose state then says nothing about
// the present.
func (s *Snapshot) outdated() bool { return s.quorumLost() || s.logProblem(s.Self) != "" }

// signsElsewhere reports whether another member says that its node is producing.
func (s *Snapshot) signsElsewhere() bool {
	return slices.ContainsFunc(s.State.MemberIDs(), func(id string) bool {
		return id != s.Self && s.State.Members[id].MaySign() && s.nodeRunning(id) && !s.Peers[id].Report.Paused
	})
}

func (s *Snapshot) checkLogs(alerts *Alerts) {
	for _, id := range s.State.MemberIDs() {
		if problem := s.logProblem(id); problem != "" {
			alerts.Add(wire.AlertLogStuck, "the raft log of member %s does not advance", id).Detail(": %s", problem).Member(id)
		}
	}
}
