package control

import (
	"strings"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

func TestPlanPlanned(t *testing.T) {
	due := testNow.UnixMilli()
	busy := fsm.Operation{ID: 9, Kind: fsm.KindHandoff, Handoff: &fsm.Handoff{From: "a", To: "c"}, Outcome: fsm.Running, Steps: []fsm.Step{{Name: fsm.StepStart}}}
	for name, c := range map[string]struct {
		to     string
		change func(*fsm.State, map[string]health.Peer)
		after  time.Duration
		want   string
		led    time.Time
	}{
		"begins":               {"b", nil, 0, "to b", time.Time{}},
		"begins with the best": {"", nil, 0, "to b", time.Time{}},
		"begins a little late": {"b", nil, maxHandoffDelay, "to b", time.Time{}},
		"nobody led": {"b", func(s *fsm.State, _ map[string]health.Peer) { s.Lease.Released = true },
			maxHandoffDelay + 1, "skip: it was due at 2000-01-01 00:00:51 UTC: the cluster had no leader at that time",
			testNow.Add(maxHandoffDelay + 1)},
		"its start was refused": {"b", nil,
			maxHandoffDelay + 1, "skip: it was due at 2000-01-01 00:00:51 UTC: it could not be started in time", time.Time{}},
		"the target produces": {"a", nil, 0, "skip: a was already the holder", time.Time{}},
		"another one runs":    {"b", func(s *fsm.State, _ map[string]health.Peer) { s.Operations = append(s.Operations, busy) }, 0, "wait", time.Time{}},
		"another one runs for long": {"b",
			func(s *fsm.State, _ map[string]health.Peer) { s.Operations = append(s.Operations, busy) },
			maxHandoffDelay + 1, "skip: it was due at 2000-01-01 00:00:51 UTC: handoff 9 was under way", time.Time{}},
		"nobody produces":       {"b", func(s *fsm.State, _ map[string]health.Peer) { s.Lease.Released = true }, 0, "wait", time.Time{}},
		"the target is not fit": {"b", func(_ *fsm.State, p map[string]health.Peer) { delete(p, "b") }, 0, "wait", time.Time{}},
		"the target stays unfit": {"b", func(_ *fsm.State, p map[string]health.Peer) { delete(p, "b") },
			maxHandoffDelay + 1, "skip: it was due at 2000-01-01 00:00:51 UTC: handoff.unfit: b is not alive in gossip",
			time.Time{}},
		"the target has been removed": {"x", nil, 0, "skip: x is no longer a member", time.Time{}},
	} {
		s, peers := world()
		s.Handoffs = map[string]fsm.PlannedHandoff{"h": {To: c.to, When: "safe", At: due}}
		if c.change != nil {
			c.change(s, peers)
		}
		now := testNow.Add(c.after)
		s.Lease.Last += chain.Slot(2 * c.after / time.Second) // it is extended
		for id, p := range peers {
			p.Seen = now
			peers[id] = p
		}
		got := "wait"
		if fire, ok := planScheduledHandoff(s, peers, "h", c.led, now); ok && fire.Start != nil {
			got = "to " + fire.Start.Handoff.To
		} else if ok {
			got = "skip: " + fire.Skip
		}
		if got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

// TestAPlannedHandoffBeginsAtItsTime, once, whoever leads.
func TestAPlannedHandoffBeginsAtItsTime(t *testing.T) {
	s, peers := world()
	s.Handoffs = map[string]fsm.PlannedHandoff{"handoff-9": {To: "b", When: "now", At: testNow.UnixMilli()}}
	g := newGroup(s, peers)
	leaders := []*machine{newMachine(t, g, "a", incA), newMachine(t, g, "b", incB)}
	for slot := chain.Slot(100); slot < 106; slot++ {
		for _, m := range leaders {
			m.slot = slot
			m.reconcile(t, &scheduledHandoffLeader{Manager: m.Manager})
		}
		want := 0
		if slot >= 103 {
			want = 1
		}
		if s, _ := g.View(); len(s.Operations) != want || len(s.Handoffs) != 1-want {
			t.Fatalf("slot %d: %d handoffs began, %d are planned", slot, len(s.Operations), len(s.Handoffs))
		}
	}
}

func TestMaintenanceEndsAtItsTime(t *testing.T) {
	s, peers := world()
	b := s.Members["b"]
	b.Maintenance, b.Until = true, testNow.UnixMilli()
	s.Members["b"] = b
	s.Cluster.Maintenance, s.Cluster.MaintenanceUntil = true, testNow.UnixMilli()
	g := newGroup(s, peers)
	m := newMachine(t, g, "a", incA)
	m.slot = 102
	m.reconcile(t, &maintenanceLeader{m.Manager})
	if s, _ := g.View(); !s.Cluster.Maintenance || len(g.Log) != 0 {
		t.Fatalf("it ended early: %v", g.Log)
	}
	for m.slot = 103; m.slot < 106; m.slot++ {
		m.reconcile(t, &maintenanceLeader{m.Manager})
		m.reconcile(t, &maintenanceLeader{newMachine(t, g, "b", incB).Manager}) // another leader
	}
	s, _ = g.View()
	var ended []string
	for _, e := range s.History {
		ended = append(ended, e.Kind+" "+e.Subject)
	}
	if s.Cluster.Maintenance || s.Members["b"].Maintenance || strings.Join(ended, ", ") != "maintenance.ended t, maintenance.ended b" {
		t.Errorf("the history has: %v", ended)
	}
}
