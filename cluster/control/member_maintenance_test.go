package control

import (
	"strings"
	"testing"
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

// TestMaintenanceMovesNothing tries every path that moves the lease while the cluster is in maintenance.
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
	t.Run("the holder stops: it gives up, and hands to nobody", func(t *testing.T) {
		g, _ := inMaintenance()
		m := newMachine(t, g, "a", incA)
		m.permit(t)
		if err := m.StepAside(t.Context()); err != nil {
			t.Fatal(err)
		}
		if l := g.State.Lease; !l.Released || l.Holder != "a" || len(g.State.Operations) != 0 {
			t.Errorf("%+v, %d operations", l, len(g.State.Operations))
		}
		if r := g.BeforeLast; r.Fit || r.Reason != "its manager is stopping" { // otherwise the leader would grant the lease to it again at once
			t.Errorf("told before: %+v", r)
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
	if g.State.Lease.Last != 105 {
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
