package control

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/cluster/health"
	"roundtable/fsm"
)

// inMaintenance is world with the cluster in maintenance.
func inMaintenance() (*group, *fsm.State) {
	s, peers := world()
	s.Cluster.Maintenance = true
	g := newGroup(s, peers)
	return g, s
}

// TestMaintenanceMovesNothing tries every automatic move of the lease while the cluster is in maintenance.
func TestMaintenanceMovesNothing(t *testing.T) {
	t.Run("the running holder extends", func(t *testing.T) {
		g, _ := inMaintenance()
		m := newMachine(t, g, "a", incA)
		m.permit(t)
		m.reconcile(t, &extendController{Manager: m.Manager})
		if g.State.Lease.Last != 108 {
			t.Errorf("got lease %+v, want it extended to slot 108", g.State.Lease)
		}
	})
	t.Run("the holder dies: nobody, and it is said", func(t *testing.T) {
		g, s := inMaintenance()
		g.Reports["a"] = health.Peer{}
		for _, released := range []bool{false, true} {
			s.Lease.Released = released
			d := planLease(leaseInput{state: s, peers: g.Reports, now: 300, at: testNow, since: 10, offsets: map[string]time.Duration{"b": 0, "c": 0}})
			if d.grant != nil || !strings.Contains(d.reason, "maintenance") {
				t.Errorf("released %v: %+v", released, d)
			}
		}
	})
	t.Run("the holder is back: it, not a better one", func(t *testing.T) {
		g, s := inMaintenance()
		a, c := s.Members["a"], s.Members["c"]
		a.Incarnation, c.Priority = strings.Repeat("e", 32), 9
		s.Members["a"], s.Members["c"] = a, c
		p := g.Reports["a"]
		p.Report.Incarnation = a.Incarnation
		g.Reports["a"] = p
		s.Lease.Released = true
		d := planLease(leaseInput{state: s, peers: g.Reports, now: 110, at: testNow, since: 10, offsets: map[string]time.Duration{"b": 0, "c": 0}})
		if d.grant == nil || d.grant.Holder != "a" {
			t.Errorf("got %+v, want a grant to a", d)
		}
	})
	t.Run("the holder is cut off: it keeps what nobody would take over", func(t *testing.T) {
		for _, on := range []bool{true, false} {
			g, s := inMaintenance()
			s.Cluster.Maintenance = on
			for _, id := range []string{"b", "c"} {
				p := g.Reports[id]
				p.Report.Head.Slot = 120
				g.Reports[id] = p
			}
			m := newMachine(t, g, "a", incA)
			c := &releaseController{Manager: m.Manager}
			m.permit(t)
			m.reconcile(t, c)
			m.offset = cutOffTimeout
			for id, p := range g.Reports {
				p.Seen = m.now()
				g.Reports[id] = p
			}
			m.reconcile(t, c)
			if released := g.State.Lease.Released; released == on {
				t.Errorf("maintenance %v: released %v", on, released)
			}
		}
	})
	t.Run("a planned handoff goes", func(t *testing.T) {
		g, _ := inMaintenance()
		m := newMachine(t, g, "a", incA)
		for _, to := range []string{"b", ""} {
			id, err := m.Handoff(t.Context(), to, "now", "")
			if err != nil {
				t.Fatalf("to %q: %v", to, err)
			}
			if _, err := m.Change(t.Context(), fsm.FinishOperation{ID: id, Step: fsm.StepValidate, Outcome: fsm.Canceled}, ""); err != nil {
				t.Fatal(err)
			}
		}
	})
}

func TestAStoppingHolderHandsOverInMaintenance(t *testing.T) {
	for want, excluded := range map[string][]string{"b": nil, "c": {"a", "b"}, "": {"b", "c"}} {
		synctest.Test(t, func(t *testing.T) {
			g, s := inMaintenance()
			for _, id := range excluded {
				member := s.Members[id]
				member.Maintenance = true
				s.Members[id] = member
			}
			m := newMachine(t, g, "a", incA)
			m.permit(t)
			ctx, cancel := context.WithTimeout(t.Context(), time.Second) // no leader drives the handoff here
			defer cancel()
			if err := m.GiveUpLease(ctx); want == "" && err != nil {
				t.Fatal(err)
			}
			got := ""
			if o, ok := g.State.HandoffOf("a"); ok {
				got = o.Handoff.To
			}
			if got != want || !g.State.Lease.Released {
				t.Errorf("%v in maintenance: got a handoff to %q and lease %+v, want %q", excluded, got, g.State.Lease, want)
			}
			if r := g.BeforeLast; r.Fit || !r.Leaving { // otherwise the leader would grant the lease to it again at once
				t.Errorf("reported before the release: %+v", r)
			}
		})
	}
}

// The holder's handoff may have failed.
func TestALeaseThatACleanStopReleasedMovesInMaintenance(t *testing.T) {
	leaving := func(c *scene) { c.s.Lease.Cause = fsm.ReleaseStop }
	failed := func(c *scene) { c.s.Lease.Cause = fsm.ReleaseFault }
	reportsStop := reports("a", func(r *health.Report) { r.Leaving = true })
	excluded := func(id string) func(*scene) { return record(id, func(m *fsm.Member) { m.Maintenance = true }) }
	base := all(atSlot(110), nodeOf("a", "stopped"), func(c *scene) { c.s.Cluster.Maintenance = true })
	rows[string]{
		"while it stops":              {all(leaseReleased, leaving), "grant to b"},
		"after it has stopped":        {all(leaseReleased, leaving, dead("a")), "grant to b"},
		"a standby is in maintenance": {all(leaseReleased, leaving, excluded("b")), "grant to c"},
		"both are":                    {all(leaseReleased, leaving, excluded("b"), excluded("c")), "no fit candidate"},
		"only its node has failed":    {leaseReleased, "the cluster is in maintenance"},
		"it has released nothing":     {dead("a"), "the cluster is in maintenance"},
		"it stops after a fault":      {all(leaseReleased, failed, reportsStop), "the cluster is in maintenance"},
		"the log records no causes":   {all(leaseReleased, reportsStop), "grant to b"},
	}.check(t, base, leaseOutcome)
}

// TestAMemberInMaintenance gets no lease automatically, accepts a planned handoff, and as the holder continues.
func TestAMemberInMaintenance(t *testing.T) {
	s, peers := world()
	for _, id := range []string{"a", "b"} {
		m := s.Members[id]
		m.Maintenance = true
		s.Members[id] = m
	}
	g := newGroup(s, peers)
	m := newMachine(t, g, "a", incA)
	m.permit(t)
	m.slot = 104
	m.reconcile(t, &extendController{Manager: m.Manager})
	if g.State.Lease.Last != 106 {
		t.Errorf("the holder does not extend: %+v", g.State.Lease)
	}
	m.reconcile(t, &releaseController{Manager: m.Manager})
	if g.State.Lease.Released {
		t.Error("the holder gave the lease up for its maintenance")
	}
	d := planLease(leaseInput{state: s, peers: peers, now: 110, at: testNow, since: 10, offsets: map[string]time.Duration{"b": 0, "c": 0}})
	if d.grant == nil || d.grant.Holder != "c" {
		t.Errorf("the range was used up: %+v", d)
	}
	if _, err := m.Handoff(t.Context(), "b", "now", ""); err != nil {
		t.Errorf("planned: %v", err)
	}
}
