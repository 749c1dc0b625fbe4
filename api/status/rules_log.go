package status

import (
	"cmp"
	"slices"
	"strings"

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
		if p := s.Peers[id]; p.Alive && p.Report.DisagreesWith != "" {
			s.addDisagreement(alerts, id, p.Report.DisagreesWith)
		} else if problem := s.logProblem(id); problem != "" {
			alerts.Add(wire.AlertLogStuck, "the raft log of member %s does not advance", id).Detail(": %s", problem).Member(id)
		}
	}
}

// addDisagreement reports two histories of which neither has won yet. A missing member may decide between them.
func (s *Snapshot) addDisagreement(alerts *Alerts, id, other string) {
	d := alerts.Add(wire.AlertHistoriesDiffer, "members %s and %s disagree about the past", id, other).Member(id).
		Detail(", as happens when hosts are put back from images; the history that has a majority wins")
	missing := slices.DeleteFunc(s.State.MemberIDs(), func(id string) bool { return s.Peers[id].Alive })
	switch {
	case !s.Leaderless() || s.signsElsewhere():
		d.Severity(wire.Warning).Detail(", once %s can reach the raft port of %s", id, other)
		return
	case len(missing) > 0:
		d.Detail(", so start %s if you can", strings.Join(missing, ", "))
	}
	alive := slices.DeleteFunc(s.State.MemberIDs(), func(id string) bool { return !s.Peers[id].Alive })
	longest := slices.MaxFunc(alive, func(a, b string) int {
		return cmp.Compare(s.Peers[a].Report.Committed, s.Peers[b].Report.Committed)
	})
	others := slices.DeleteFunc(s.State.MemberIDs(), func(id string) bool { return id == longest })
	d.Detail("; otherwise stop all members and recover on %s, which has the longest history", longest).
		Hint("roundtable recover --lost %s", strings.Join(others, ","))
}
