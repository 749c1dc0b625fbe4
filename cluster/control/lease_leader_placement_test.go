package control

import (
	"context"
	"slices"
	"testing"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

func TestPlanLeaderPlacement(t *testing.T) {
	for _, c := range []struct {
		name   string
		five   bool
		state  func(*fsm.State)
		report func(*health.Peer) // of b
		to     string
		ok     bool
	}{
		{name: "any voter", ok: true},
		{name: "the fixed lease outlasts an election", state: func(s *fsm.State) { s.Cluster.FixedLease = true }},
		{name: "during a handoff", state: func(s *fsm.State) {
			s.Operations = []fsm.Operation{{ID: 9, Outcome: fsm.Running, Handoff: &fsm.Handoff{}}}
		}},
		{name: "a nonvoter is no help", state: func(s *fsm.State) { m := s.Members["b"]; m.Nonvoter = true; s.Members["b"] = m }},
		{name: "a dead voter", report: func(p *health.Peer) { p.Alive = false }},
		{name: "a silent one", report: func(p *health.Peer) { p.Seen = testNow.Add(-2 * Fresh) }},
		{name: "a stalled one", report: func(p *health.Peer) { p.Report.Stalled = true }},
		{name: "one that stops", report: func(p *health.Peer) { p.Report.Leaving = true }},
		{name: "one with a wrong clock", report: func(p *health.Peer) { p.Report.OffsetMs = -501 }},
		{name: "five can do without it", five: true, report: func(p *health.Peer) { p.Alive = false }, to: "c", ok: true},
	} {
		s, peers := world()
		if c.five {
			s.Members["d"], s.Members["e"], peers["d"], peers["e"] = s.Members["c"], s.Members["c"], peers["c"], peers["c"]
		}
		if c.state != nil {
			c.state(s)
		}
		if b := peers["b"]; c.report != nil {
			c.report(&b)
			peers["b"] = b
		}
		if to, ok := planLeaderPlacement(s, peers, "a", testNow); to != c.to || ok != c.ok {
			t.Errorf("%s: got %q, %v; want %q, %v", c.name, to, ok, c.to, c.ok)
		}
	}
}

// transferring is a group that calls a function at each transfer of the leadership, which stays where it is.
type transferring struct {
	*group
	transfer func()
}

func (g transferring) TransferLeadership(context.Context, string) error { g.transfer(); return nil }

func TestAHolderPassesTheLeadershipOn(t *testing.T) {
	for _, row := range []struct {
		name, id string
		want     []chain.Slot
	}{
		{"the holder", "a", []chain.Slot{106, 108, 112, 120}},
		{"a standby", "b", nil},
	} {
		s, peers := world()
		g := newGroup(s, peers)
		m := newMachine(t, g, row.id, s.Members[row.id].Incarnation)
		var got []chain.Slot
		m.SetCluster(transferring{g, func() { got = append(got, m.slot) }})
		c := &separationLeader{Manager: m.Manager}
		for m.slot = 103; m.slot < 130; m.slot++ {
			g.Report(func(_ string, p *health.Peer) { p.Seen = m.now() })
			if m.slot%2 == 0 { // in the other slots the lease has no room
				g.Set(func(s *fsm.State) { s.Lease.Last = m.slot + 1 })
			}
			m.reconcile(t, c)
		}
		if !slices.Equal(got, row.want) {
			t.Errorf("%s transfers in slots %v, want %v", row.name, got, row.want)
		}
	}
}
