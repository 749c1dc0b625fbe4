package control

import (
	"strings"
	"testing"
	"time"

	"roundtable/cluster/health"
	"roundtable/fsm"
)

// strandedWorld has no holder any more: a released the lease and is gone, and the cluster is in maintenance.
func strandedWorld() (*fsm.State, map[string]health.Peer) {
	s, peers := world()
	s.Cluster.Maintenance, s.Lease.Last, s.Lease.Released = true, 102, true
	delete(peers, "a")
	return s, peers
}

// TestHandoffWithoutAHolder: the leader grants the lease to the target, under the conditions of any other grant.
func TestHandoffWithoutAHolder(t *testing.T) {
	for _, c := range []struct {
		name    string
		change  func(*fsm.State, map[string]health.Peer)
		failure string
	}{
		{name: "in maintenance", change: func(*fsm.State, map[string]health.Peer) {}},
		{name: "only nofailover members are left", change: func(s *fsm.State, _ map[string]health.Peer) {
			s.Cluster.Maintenance = false
			for id, m := range s.Members {
				m.NoFailover = true
				s.Members[id] = m
			}
		}},
		{name: "the target does not know the last round", failure: "not known yet", change: func(_ *fsm.State, peers map[string]health.Peer) {
			p := peers["c"]
			p.Report.Unsure = "its node is 7 blocks behind its p2p peers"
			peers["c"] = p
		}},
		{name: "another node produces", failure: "another node produces", change: func(s *fsm.State, peers map[string]health.Peer) {
			p := peers["b"]
			p.Report.Foreign = &health.ForeignBlock{Producer: "bp", Since: 103, Slot: 103, Until: 200}
			peers["b"] = p
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, peers := strandedWorld()
			c.change(s, peers)
			m := newMachine(t, newGroup(s, peers), "b", incB)
			id, err := m.Handoff(t.Context(), "c", "safe", "")
			if err != nil {
				t.Fatal(err)
			}
			m.reconcile(t, &handoffLeader{m.Manager})
			m.reconcile(t, &leaseController{Manager: m.Manager})
			if c.failure != "" {
				m.offset = time.Minute
				m.reconcile(t, &handoffLeader{m.Manager})
			}
			o, _ := m.group.State.Operation(id)
			moved := m.group.State.Lease.Holder == "c" && o.Current().Name == fsm.StepStart
			if moved != (c.failure == "") || !strings.Contains(o.Reason, c.failure) {
				t.Errorf("got lease %+v and operation %+v, want moved to c = %v and a reason containing %q",
					m.group.State.Lease, o, c.failure == "", c.failure)
			}
		})
	}
}

func TestPlannedHandoffWithoutAHolder(t *testing.T) {
	s, peers := strandedWorld()
	s.Handoffs = map[string]fsm.PlannedHandoff{"h": {To: "c", When: "safe", At: testNow.UnixMilli()}}
	fire, ok := planScheduledHandoff(s, peers, "h", testNow, testNow)
	if !ok || fire.Start == nil || !fire.Start.Vacant || fsm.MinVersionOf(fire) != 6 {
		t.Errorf("got %+v, %v; want true and a vacant start that needs entry version 6", fire, ok)
	}
}
