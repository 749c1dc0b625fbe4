package sim_test

import (
	"fmt"
	"slices"
	"time"

	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/cluster/health"
)

// checkChain checks invariants once a slot while time passes. It also tells the nodes which block the state calls final,
// so that they report a signature that would replace it.
func (w *world) checkChain() {
	now, s := chain.SlotAt(time.Now().UnixMilli()), w.newest()
	if now == w.audited || s == nil {
		return
	}
	w.audited = now
	if known := w.peers.recorded.Load(); s.Final.Num != 0 && (known == nil || s.Final.Slot > known.Slot) {
		w.peers.recorded.Store(&s.Final)
	}
	if w.peers.gaps() && len(w.events) > 0 {
		w.checkStatus(now - chain.Slot(len(w.peers.producers))*chain.WindowSlots - 1)
	}
}

// checkStatus requires that every member warns or mentions missed slots if the chain lacks our block for a slot.
func (w *world) checkStatus(slot chain.Slot) {
	if w.peers.owner(slot) != producer || uint64(slot) < w.events[0].at {
		return
	}
	i := slices.IndexFunc(w.peers.nodes, func(n *node) bool { return n.id == rivals })
	if blocks, _ := w.peers.nodes[i].Signed(slot, slot); blocks > 0 {
		return
	}
	tells := func(a wire.Alert) bool { return a.Severity != wire.Info || a.Code == wire.AlertSlotsMissed }
	for _, m := range w.members {
		if m.up() && !slices.ContainsFunc(w.alerts(m), tells) {
			w.fail(fmt.Errorf("%s says ok a round after slot %d, which the chain lacks", m.id, slot))
		}
	}
}

// snapshot is the input of a member's status.
func (m *member) snapshot() *status.Snapshot {
	raft := m.cluster.Metrics()
	s := &status.Snapshot{
		Self: m.id, Now: m.clock.Now(), Uptime: time.Hour, Peers: m.cluster.Peers(), Servers: m.cluster.Raft().Peers,
		Led: raft.Led, Elections: raft.Recent, Candidates: m.manager.Candidates(),
		Owner: m.manager.ProducerOf,
	}
	s.State, _ = m.cluster.View()
	s.Leader, _ = m.cluster.Leader()
	return s
}

// alerts returns what a member's status shows.
func (w *world) alerts(m *member) []wire.Alert {
	e, err := status.NewEvaluator(m.snapshot)
	if err != nil {
		w.fail(err)
		return nil
	}
	return e.Alerts()
}

// checkWindows requires that one fault of one member damages at most one window of ours. If it begins so late in a
// window that it costs no more than a hiccup, it may also reach into the next, for a window's slots in all.
func (e event) checkWindows() error {
	if len(e.steps) > 1 || e.steps[0].Who == "" || len(e.missed) == 0 {
		return nil
	}
	last := uint64(chain.Slot(slices.Max(e.missed)).WindowFirst())
	earlier := slices.DeleteFunc(slices.Clone(e.missed), func(slot uint64) bool { return slot >= last })
	if len(earlier) > health.ToleratedLoss || len(e.missed) > chain.WindowSlots {
		return fmt.Errorf("%s damaged more than one window", e.kind())
	}
	return nil
}
