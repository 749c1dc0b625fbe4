package status

import (
	"roundtable/api/wire"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// checkNodeHistories reports nodes that stay stopped so as not to lose their chain history.
func (s *Snapshot) checkNodeHistories(alerts *Alerts) {
	for _, id := range s.State.MemberIDs() {
		h := s.Peers[id].Report.Watch.History
		if !s.Peers[id].Alive || !h.Waits() || s.beingRestored(id) {
			continue
		}
		d := alerts.Add(wire.AlertSnapshotNeeded, "the node of member %s waits for a chain snapshot that fits its %s",
			id, h.Kinds).Member(id).Detail(": %s", h.Needs())
		switch {
		case h.Bootstrap:
			d.Detail("; the source in [bootstrap] does not fit: configure one that does, or remove it")
		case h.Fit.Empty() && !h.Rejected:
			d.Detail("; repair the logs; for a block log, use spring-util block-log")
		case !h.Fit.Empty():
			d.Detail("; put one into %s, as an uncompressed .bin file", h.Folder)
		}
		if h.Rejected {
			d.Detail("; nodeos rejects the block log, which stays in place: repair it with spring-util block-log")
		}
	}
}

func (s *Snapshot) beingRestored(id string) bool {
	for _, o := range s.State.RunningOperations() {
		if o.Kind == fsm.KindRestore && o.Task.Member == id {
			return true
		}
	}
	return false
}

// historyView describes a node's chain history and how a restore affects it; nil if it keeps none.
func historyView(r health.Report) *wire.NodeHistory {
	h := r.History()
	if !h.Kept() {
		return nil
	}
	view := &wire.NodeHistory{Keeps: h.Kinds.Names(), Loss: h.Loss()}
	if !h.Fit.Empty() {
		view.FitsFrom = max(h.Fit.From, 1)
		view.FitsTo = h.Fit.To
	}
	return view
}
