package status

import (
	"fmt"
	"slices"

	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// Vitals reports whether the cluster is confirmed to be alive and producing, and if not, why. That requires a leader, a
// fit holder, and that each scheduled producer signed over half the slots of its latest window. This tolerates a
// failover or a late block from the adjacent producer, but not an outage. An unscheduled producer has no slots, so it
// only has to be ready to sign. Anything unknown counts as not producing. In a cluster without a producer, a node must
// serve recent blocks instead.
func (s *Snapshot) Vitals() (ok bool, problem string) {
	if s.Removed {
		return false, removedText
	}
	if s.NoProducer() {
		current := func(id string) bool { return !s.hasOldHead(s.Peers[id].Report) }
		if !slices.ContainsFunc(s.Serving(), current) {
			return false, "no node serves recent blocks"
		}
		return true, ""
	}
	holder := s.State.Lease.Holder
	peer := s.Peers[holder]
	best := min(control.OthersHead(s.State, s.Peers, holder), s.slot())
	switch unfit := control.NodeUnfit(s.State, holder, peer, best, s.Now); {
	case s.Leaderless():
		return false, "no leader is known"
	case !s.Held():
		return false, "no member holds the lease"
	case unfit != "" && !s.awaitsFork(holder):
		return false, fmt.Sprintf("the holder %s is not fit: %s", holder, unfit)
	case peer.Report.Paused || peer.Report.Withheld != "":
		return false, "production is paused on the holder " + holder
	case len(s.State.Round.Schedule) == 0:
		return false, "the producer schedule is not known"
	}
	if _, lost := s.chainIsolation(); lost {
		return false, "the cluster has lost the chain"
	}
	if _, overdue := s.UncountedSince(); overdue {
		return false, "our slots are not being counted"
	}
	for _, producer := range s.State.Cluster.Producers {
		if !slices.Contains(s.State.Round.Schedule, producer) {
			continue
		}
		switch w, found := s.latestWindow(producer); {
		case !found:
			return false, producer + " has not finished a window yet"
		case 2*w.Signed <= w.Due && !s.lostToNeighbors(w):
			return false, fmt.Sprintf("%s missed %d of the %d slots of its last window", producer, w.Missed, w.Due)
		}
	}
	return true, ""
}

// lostToNeighbors reports whether a producer's latest window missed slots at its start or end, as adjacent producers
// routinely cause. The losses must be within normal limits, and the cluster must have had no known fault of its own.
func (s *Snapshot) lostToNeighbors(latest fsm.Window) bool {
	var series health.LossSeries
	for _, w := range s.windows() {
		if w.Producer == latest.Producer {
			series = series.Add(s.slotsForEdgeCheck(w), w.Missed)
		}
	}
	first, last := health.LostAtEdges(s.slotsForEdgeCheck(latest))
	return first+last > 0 && series.Ordinary() && !s.failedDuring(latest, incidents(s.State.History, s.Now.UnixMilli()))
}

// latestWindow returns a producer's last counted window, unless it predates the producer's current stint in the
// schedule. A schedule change can put almost two rounds between consecutive windows.
func (s *Snapshot) latestWindow(producer string) (fsm.Window, bool) {
	maxAge := chain.Slot(2*len(s.State.Round.Schedule)+1)*chain.WindowSlots + countGraceSlots
	for _, w := range slices.Backward(s.windows()) {
		if w.Producer == producer && w.Due > 0 {
			return w, w.First+maxAge >= s.slot()
		}
	}
	return fsm.Window{}, false
}

func (s *Snapshot) checkHeartbeats(alerts *Alerts) {
	for _, id := range s.State.MemberIDs() {
		if p := s.Peers[id]; p.Alive && p.Report.Heartbeat.Problem != "" {
			alerts.Add(wire.AlertHeartbeatFailed, "member %s cannot send the heartbeat", id).
				Detail(": %s", p.Report.Heartbeat.Problem).Member(id)
		}
	}
}
