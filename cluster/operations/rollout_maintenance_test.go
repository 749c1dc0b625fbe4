package operations

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/fsm"
)

func TestARolloutSkipsANodeThatIsDownForMaintenance(t *testing.T) {
	for state, want := range map[string][]string{
		"running":  {"a", "b", "c"},
		"stopping": {"a", "c"},
		"stopped":  {"a", "c"},
		"failed":   {"a", "c"},
	} {
		t.Run(state, func(t *testing.T) {
			s, peers := world()
			s.Homes = map[string]fsm.Home{}
			for _, id := range []string{"a", "b", "c"} {
				s.Homes[id] = fsm.Home{Reported: fsm.NodeReport{Tag: "v1", Config: "old", OfferedConfig: "new", Auto: true}}
			}
			b := s.Members["b"]
			b.Maintenance = true
			s.Members["b"] = b
			peer := peers["b"]
			peer.Report.Node = state
			peers["b"] = peer

			got := slices.Sorted(maps.Keys(planRollout(s, peers, testNow)))
			if !slices.Equal(got, want) {
				t.Fatalf("got a rollout to %v, want %v", got, want)
			}

			for _, id := range got {
				s.Homes[id] = fsm.Home{Config: "new", Reported: fsm.NodeReport{Tag: "v1", Config: "new", Auto: true}}
			}
			status := StatusOfRollout(s, peers, testNow)
			blocked := status.State == RolloutBlocked && strings.Contains(status.Reason, "b is in maintenance")
			if blocked != (state != "running") {
				t.Errorf("got the status %+v after the rollout", status)
			}
		})
	}
}

func TestAWrongVersionIsCorrectedOnlyAfterTheMaintenance(t *testing.T) {
	for maintenance, want := range map[bool]int{true: 0, false: 1} {
		s, peers := world()
		s.Homes = map[string]fsm.Home{"b": {Tag: "v2", Reported: fsm.NodeReport{Tag: "v1"}}}
		b := s.Members["b"]
		b.Maintenance = maintenance
		s.Members["b"] = b
		peer := peers["b"]
		peer.Report.Node = "stopped"
		peers["b"] = peer

		m := newMachine(t, newGroup(s, peers), "a", incA)
		m.leading.Store(true)
		c := &wrongVersionController{Coordinator: m.Coordinator}
		m.reconcile(t, c)
		c.since["b"] = testNow.Add(-time.Minute)
		m.reconcile(t, c)

		s, _ = m.group.View()
		if got := len(s.RunningOperations()); got != want {
			t.Errorf("maintenance %t: got %d restarts, want %d", maintenance, got, want)
		}
	}
}

func TestARequestedRolloutSkipsANodeThatIsDownForMaintenance(t *testing.T) {
	s, peers := world()
	offers := fsm.Home{Reported: fsm.NodeReport{Tag: "v1", Config: "old", OfferedConfig: "new"}}
	s.Homes = map[string]fsm.Home{"b": offers}
	b := s.Members["b"]
	b.Maintenance = true
	s.Members["b"] = b
	peer := peers["b"]
	peer.Report.Node = "stopped"
	peers["b"] = peer
	m := newMachine(t, newGroup(s, peers), "a", incA)

	_, err := m.Rollout(t.Context(), RequestOptions{})
	if want := "b is in maintenance"; err == nil || !strings.Contains(err.Error(), want) {
		t.Fatalf("got %v, want a refusal with %q", err, want)
	}

	m.group.Set(func(s *fsm.State) { s.Homes = map[string]fsm.Home{"b": offers, "c": offers} })
	id, err := m.Rollout(t.Context(), RequestOptions{})
	if err != nil {
		t.Fatal(err)
	}
	s, _ = m.group.View()
	if o, _ := s.Operation(id); !slices.Equal(o.Roll.Members, []string{"c"}) {
		t.Errorf("got a rollout to %v, want one to c", o.Roll.Members)
	}
}

func TestANodeThatIsStoppedForMaintenanceIsNotRestoredAutomatically(t *testing.T) {
	for maintenance, want := range map[bool]int{true: 0, false: 1} {
		s, peers := world()
		s.Cluster.ChainID = someStored.ChainID
		s.Backups = map[string]fsm.Backup{
			"done": {ID: "done", Copies: fsm.CopiesData, Repository: "main", State: fsm.BackupDone, Of: someStored},
		}
		b := s.Members["b"]
		b.Maintenance = maintenance
		s.Members["b"] = b
		m := newMachine(t, newGroup(s, peers), "b", incB)
		got := 0
		m.group.Before = func(c fsm.Command) error {
			if _, starts := c.(fsm.StartOperation); starts {
				got++
			}
			return errLost
		}
		m.node.Info.State = "stopped"
		vault := newFakeVault()
		vault.dirty = "database dirty flag set"
		m.backups = vault

		m.reconcile(t, &dirtyController{Coordinator: m.Coordinator})

		if got != want {
			t.Errorf("maintenance %t: got %d requests for a restore, want %d", maintenance, got, want)
		}
	}
}
