package status

import (
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// relayFixture has three relays that serve, and that dial the outside peers 1 and 2.
func relayFixture(t *testing.T) *fixture {
	f := connectedFixture(t)
	f.State.Cluster.NoProducer, f.State.Cluster.Producers, f.State.Lease = true, nil, fsm.Lease{}
	for _, id := range nodes {
		f.member(id, func(m *fsm.Member) { m.Relay = true })
	}
	f.report(func(r *health.Report) { r.Service = health.Serving }, nodes...)
	return f
}

func TestWhichPeersAreAWayToTheChain(t *testing.T) {
	chosen, others := []uint32{1, 2}, []uint32{8, 9}
	dials := health.Links{Outside: chosen}
	accepts := health.Links{Outside: others, Incoming: true}
	unanswered := health.Links{Outside: others, Incoming: true, Unanswered: true}
	for name, c := range map[string]struct {
		lost, survivors health.Links
		want            string
	}{
		"all dial":                        {dials, dials, ""},
		"only consumers are left":         {dials, unanswered, wire.Warning},
		"a dialed producer may be left":   {dials, health.Links{Outside: chosen, Misdialed: "x:1"}, wire.Warning},
		"the chosen peers have dialed in": {dials, health.Links{Outside: chosen, Incoming: true, Unanswered: true}, ""},
		"all only accept connections":     {accepts, accepts, ""},
		"some only accept connections":    {dials, accepts, "unknown"},
		"all have a dead address":         {unanswered, unanswered, ""},
		"only one is dialed":              {accepts, health.Links{}, wire.Warning},
	} {
		for _, f := range []*fixture{connectedFixture(t), relayFixture(t)} {
			c.lost.Members, c.survivors.Members = nodes, nodes
			f.reach("a").Links, f.reach("b").Links, f.reach("c").Links = &c.lost, &c.survivors, &c.survivors
			var got string
			for _, risk := range f.risksWithout("a") {
				got += risk.Severity
			}
			if got != c.want {
				t.Errorf("%s, relays %t: got %v, want %q", name, f.NoProducer(), f.risksWithout("a"), c.want)
			}
		}
	}
}

func TestRelaysThatAreAllCutOffMayBeRestarted(t *testing.T) {
	f := relayFixture(t)
	f.setOutsidePeers(nil, nodes...)
	if got := f.risksWithout("a"); len(got) != 1 || got[0].Severity != "unknown" {
		t.Errorf("got %v, want one unknown risk", got)
	}
}

func TestAFullRelayIsAWarning(t *testing.T) {
	f := relayFixture(t)
	f.reach("b").Links.Full = 25
	f.want("warning relay_full: relay b is full, with 25 incoming p2p peers: *max-clients")
	for members, want := range map[string]bool{"": true, "a b": true, "a c": false} {
		if got := f.RestartRisk(strings.Fields(members)...); (got != "") != want {
			t.Errorf("a restart of %q: got %q, want a warning: %t", members, got, want)
		}
	}
}

func TestARelayOfAnotherChainIsNamed(t *testing.T) {
	f := relayFixture(t)
	f.State.Cluster.ChainID = strings.Repeat("c1", 32)
	f.report(func(r *health.Report) { r.Chain, r.Head.Slot = "ffff", slotNow+20 }, "c")
	if got := f.alert(wire.AlertMemberUnfit, "c").Text; !strings.Contains(got, "another chain: ffff") {
		t.Errorf("got %q, want the other chain", got)
	}
	if problem, _ := f.Health("synced"); problem != "" || len(f.Serving()) != 2 {
		t.Errorf("got the problem %q while %v serve, want none while a and b do", problem, f.Serving())
	}
}

func TestTheHintAfterTheResetOfAChain(t *testing.T) {
	for reset, want := range map[string]string{"b": "backup restore", "b c": "backup restore", "a b c": "set chain_id"} {
		f := newFixture(t)
		f.State.Cluster.ChainID = strings.Repeat("c1", 32)
		f.report(func(r *health.Report) { r.Chain = "c1c1" }, nodes...)
		f.report(func(r *health.Report) { r.Chain, r.Forked = "ffff", true }, strings.Fields(reset)...)
		f.unfit("its node is on another chain", strings.Fields(reset)...)
		if got := f.alert(wire.AlertMemberUnfit, "b").Hint; !strings.Contains(got, want) {
			t.Errorf("%s on the new chain: got the hint %q, want %q", reset, got, want)
		}
	}
}

func TestADeadMemberMakesNoProgress(t *testing.T) {
	f := newFixture(t)
	f.peer("b", func(p *health.Peer) {
		p.Alerts = []health.Alert{{Code: "node_working", Severity: wire.Info, Summary: "the node of b is making progress"}}
	})
	f.want("info node_working")
	f.down(now.Add(-time.Minute), "b")
	if f.hasAlert("node_working") {
		t.Errorf("got %v, want no progress", f.alerts())
	}
}
