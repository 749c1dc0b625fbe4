package control

import (
	"testing"

	"roundtable/cluster/health"
	"roundtable/fsm"
)

// The holder a is dead. b's node has no connection, and still lists the address that c had when b joined.
func TestTheLastNodeTakesOverAlthoughItListsAFormerMember(t *testing.T) {
	removed := func(fsm.Member) fsm.Command { return fsm.RemoveMember{ID: "c", Ban: true} }
	moved := func(c fsm.Member) fsm.Command { c.P2P = "new:9876"; return fsm.PutMember{Member: c} }
	for name, c := range map[string]struct {
		change   func(c fsm.Member) fsm.Command
		peer     string
		schedule []string
		want     bool
	}{
		"removed":                    {removed, "c:9876", []string{"bp"}, true},
		"moved":                      {moved, "c:9876", []string{"bp"}, true},
		"an outside peer is missing": {removed, "relay:9876", []string{"bp"}, false},
		"others produce too":         {removed, "c:9876", []string{"bp", "other"}, false},
	} {
		t.Run(name, func(t *testing.T) {
			s, peers := world()
			s.Members["w"] = fsm.Member{ID: "w", Witness: true, Incarnation: "w", EntryVersion: fsm.EntryVersion}
			for _, id := range []string{"a", "b", "c"} {
				m := s.Members[id]
				m.P2P = id + ":9876"
				s.Members[id] = m
			}
			g := newGroup(s, peers)
			if _, err := g.Propose(t.Context(), c.change(s.Members["c"]), ""); err != nil {
				t.Fatal(err)
			}
			b := newMachine(t, g, "b", incB)
			b.slot = 110
			n := &b.node.Info
			n.Schedule = c.schedule
			n.Head = blockOf(104)
			n.Configured = []string{"a:9876", c.peer}
			n.Connected = []string{}
			n.Peers = 0
			s, _ = g.View()
			reports := map[string]health.Peer{
				"b": {Alive: true, Seen: b.now(), Report: b.report(s)},
				"w": {Alive: true, Seen: b.now(), Report: health.Report{Incarnation: "w", Node: "none"}},
			}
			grant, why := PlanGrant(s, reports, b.slot, b.now())
			if (grant != nil) != c.want || MissesPeers(s, *n) == c.want {
				t.Errorf("got the grant %+v (%s), want one: %v", grant, why, c.want)
			}
		})
	}
}
