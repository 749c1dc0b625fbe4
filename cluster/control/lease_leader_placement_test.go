package control

import (
	"cmp"
	"context"
	"fmt"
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
		{name: "one with fewer links", report: func(p *health.Peer) { p.Report.Links = []string{"b"} }, to: "c", ok: true},
		{name: "five can do without it", five: true, report: func(p *health.Peer) { p.Alive = false }, to: "c", ok: true},
	} {
		s, peers := world()
		changePeer(peers, "a", func(p *health.Peer) { p.Report.Links = []string{"a", "c"} })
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
		to, ok := "", shouldSeparate(s, peers, "a", testNow)
		if ok {
			to, ok = planLeaderPlacement(s, peers, "a", 2, testNow)
		}
		if to != c.to || ok != c.ok {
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
		c := &placementLeader{Manager: m.Manager}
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

func TestAReportListsTheLinks(t *testing.T) {
	c := newScene(t)
	for _, id := range []string{"a", "c"} {
		c.peer(id, func(p *health.Peer) { p.Linked = true })
	}
	if got, want := c.report(c.s).Links, []string{"a", "c"}; !slices.Equal(got, want) {
		t.Errorf("got the links %v, want %v", got, want)
	}
}

// targeted is a group that records who is offered the leadership.
type targeted struct {
	*group
	offered *string
}

func (g targeted) TransferLeadership(_ context.Context, to string) error {
	*g.offered = cmp.Or(to, "any")
	return nil
}

// The leader a has no link with b, and c holds the lease.
func TestALeaderMakesWayForABetterLinkedVoter(t *testing.T) {
	links := func(id string, members ...string) func(*scene) {
		return reports(id, func(r *health.Report) { r.Links = members })
	}
	onlyItself := all(links("a", "a"), links("c", "b", "c"), func(c *scene) { c.s.Lease.Holder, c.s.Lease.Incarnation = "a", incA })
	base := all(links("a", "a", "c"), links("b", "b", "c"), links("c", "a", "b", "c"), func(c *scene) { c.s.Lease.Holder, c.s.Lease.Incarnation = "c", incC })
	rows[string]{
		"the third has both links":    {unchanged, "to c after 3.5s"},
		"b is dead":                   {all(dead("b"), links("c", "a", "c")), ""},
		"c has died with its links":   {dead("c"), ""},
		"c does not report its links": {links("c"), ""},
		"only a reaches the holder":   {onlyItself, ""},
		"that holder has released":    {all(onlyItself, leaseReleased), "to any after 3.5s"},
		"only c, whose clock is off, can reach the fit b": {
			all(leaseReleased, reports("c", func(r *health.Report) { r.OffsetMs = 900 })), "to c after 3.5s"},
		"the clock of c is off": {reports("c", func(r *health.Report) { r.OffsetMs = 900 }), ""},
	}.check(t, base, func(c *scene) string {
		var offered string
		c.SetCluster(targeted{c.group, &offered})
		controller := &placementLeader{Manager: c.Manager}
		for slot := chain.Slot(110); slot < 130; slot++ {
			atSlot(slot)(c)
			c.s.Lease.Last = slot + 2
			if c.reconcile(t, controller); offered != "" {
				return fmt.Sprint("to ", offered, " after ", timeOf(slot).Sub(timeOf(110)))
			}
		}
		return ""
	})
}
