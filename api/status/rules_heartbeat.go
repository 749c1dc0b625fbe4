package status

import (
	"cmp"
	"fmt"

	"roundtable/api/wire"
	"roundtable/cluster/control"
)

// Vitals reports whether the heartbeat may be sent, and if not, why. The cluster must be ready to sign, and either
// produce or have no slots. In a cluster without a producer, a node must serve recent blocks instead.
func (s *Snapshot) Vitals() (ok bool, problem string) {
	switch {
	case s.Removed:
		problem = removedText
	case s.NoProducer():
		if s.service().Verdict == wire.VerdictOut {
			problem = "no node serves recent blocks"
		}
	default:
		problem = cmp.Or(s.unreadyReason(), s.unprovenReason())
	}
	return problem == "", problem
}

// unreadyReason returns why our next slot may not be signed, or "".
func (s *Snapshot) unreadyReason() string {
	holder := s.State.Lease.Holder
	peer := s.Peers[holder]
	best := min(control.OthersHead(s.State, s.Peers, holder), s.slot())
	switch unfit := control.NodeUnfit(s.State, holder, peer, best, s.Now); {
	case s.Leaderless():
		return "no leader is known"
	case !s.Held():
		return "no member holds the lease"
	case unfit != "" && !s.awaitsFork(holder):
		return fmt.Sprintf("the holder %s is not fit: %s", holder, unfit)
	case peer.Report.Paused || peer.Report.Withheld != "":
		return "production is paused on the holder " + holder
	case len(s.State.Round.Schedule) == 0:
		return "the producer schedule is not known"
	}
	if _, lost := s.chainIsolation(); lost {
		return "the cluster has lost the chain"
	}
	return ""
}

// unprovenReason returns why the verdict allows no heartbeat, or "".
func (s *Snapshot) unprovenReason() string {
	switch p := s.Production(); p.Verdict {
	case wire.VerdictOut:
		return fmt.Sprintf("we are not producing: %d slots were missed", p.Missed)
	case wire.VerdictUnknown:
		return "the chain shows no recent block of ours"
	}
	return ""
}

func (s *Snapshot) checkHeartbeats(alerts *Alerts) {
	for _, id := range s.State.MemberIDs() {
		if p := s.Peers[id]; p.Alive && p.Report.Heartbeat.Problem != "" {
			alerts.Add(wire.AlertHeartbeatFailed, "member %s cannot send the heartbeat", id).
				Detail(": %s", p.Report.Heartbeat.Problem).Member(id)
		}
	}
}
