package status

import (
	"fmt"
	"slices"
	"strings"

	"roundtable/api/wire"
)

// logProblem returns why a live member's raft log is not advancing, or "".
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

// stateIsStale reports whether the local state may have fallen behind the other members'.
func (s *Snapshot) stateIsStale() bool { return s.quorumLost() || s.logProblem(s.Self) != "" }

// stateFromPreviousRun reports whether the state is still the one that this manager loaded from disk.
func (s *Snapshot) stateFromPreviousRun() bool {
	recorded := s.State.Members[s.Self].Incarnation
	own := s.Peers[s.Self].Report.Incarnation
	return recorded != "" && recorded != own
}

func (s *Snapshot) anotherMemberProducing() bool {
	return slices.ContainsFunc(s.State.MemberIDs(), func(id string) bool {
		return id != s.Self && s.State.Members[id].MaySign() && s.nodeRunning(id) && !s.Peers[id].Report.Paused
	})
}

func (s *Snapshot) checkLogs(alerts *Alerts) {
	s.checkHistoryConflict(alerts)
	for _, id := range s.State.MemberIDs() {
		if problem := s.logProblem(id); problem != "" && s.Peers[id].Report.DisagreesWith == "" {
			alerts.Add(wire.AlertLogStuck, "the raft log of member %s does not advance", id).Detail(": %s", problem).
				optionalDetail("; ", s.wrongClockText(id)).Member(id)
		}
	}
}

// knownMembers returns the ids of the members and of the servers in raft's configuration, because the state may be
// empty after a restart without a leader.
func (s *Snapshot) knownMembers() []string {
	ids := s.State.MemberIDs()
	for _, server := range s.Servers {
		ids = append(ids, server.ID)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// historyConflict returns a live member and the other member whose raft history it rejects; "" if there are none.
func (s *Snapshot) historyConflict() (id, other string) {
	for _, id := range s.knownMembers() {
		if p := s.Peers[id]; p.Alive && p.Report.DisagreesWith != "" {
			return id, p.Report.DisagreesWith
		}
	}
	return "", ""
}

// checkHistoryConflict reports an unresolved conflict between two raft histories. A member that is down may break the
// tie when it returns.
func (s *Snapshot) checkHistoryConflict(alerts *Alerts) {
	id, other := s.historyConflict()
	if id == "" {
		return
	}
	d := alerts.Add(wire.AlertHistoriesDiffer, "members %s and %s have conflicting raft histories",
		min(id, other), max(id, other)).
		Detail(", as happens when hosts are restored from VM snapshots; the majority's history wins")
	if !s.Leaderless() || s.anotherMemberProducing() {
		d.Severity(wire.Warning).Detail(", once %s can reach the raft port of %s", id, other)
		return
	}
	var missing []string
	longest := id
	for _, member := range s.knownMembers() {
		if p := s.Peers[member]; !p.Alive {
			missing = append(missing, member)
		} else if p.Report.Committed > s.Peers[longest].Report.Committed {
			longest = member
		}
	}
	if len(missing) > 0 {
		d.Detail(", so start %s if you can", strings.Join(missing, ", "))
	}
	lost := slices.DeleteFunc(s.knownMembers(), func(id string) bool { return id == longest })
	command := fmt.Sprintf("roundtable recover --lost %s", strings.Join(lost, ","))
	d.Detail("; otherwise stop all members and recover on the host of %s, which has the longest history", longest)
	if longest == s.Self {
		d.Hint("%s", command)
	} else {
		d.Command(": ", "%s", command)
	}
}
