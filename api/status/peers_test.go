package status

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/cluster/health"
)

func peerGroup(state, addresses string) health.PeerGroup {
	return health.PeerGroup{State: state, Addresses: strings.Fields(addresses)}
}

func withPeers(groups ...health.PeerGroup) func(*health.Report) {
	return func(r *health.Report) {
		r.Reach = &health.Connectivity{Links: &health.Links{}, Configured: append([]health.PeerGroup{}, groups...)}
	}
}

func TestAMembersConfiguredPeers(t *testing.T) {
	const unknown = "&{[{unknown [x:1 y:1] 7}]}"
	for name, c := range map[string]struct {
		change func(*health.Peer)
		want   string
	}{
		"as reported":        {func(*health.Peer) {}, "&{[{down [y:1] 7} {connected [x:1] 0}]}"},
		"it is not alive":    {func(p *health.Peer) { p.Alive = false }, unknown},
		"its node has ended": {func(p *health.Peer) { p.Report.Node = "backoff" }, unknown},
		"its node is new":    {func(p *health.Peer) { p.Report.Reach.Links = nil }, unknown},
		"it has none":        {func(p *health.Peer) { withPeers()(&p.Report) }, "&{[]}"},
		"an older release":   {func(p *health.Peer) { p.Report.Reach.Configured = nil }, "<nil>"},
	} {
		f := newFixture(t)
		down := health.PeerGroup{State: wire.PeerDown, Addresses: []string{"y:1"}, Omitted: 7}
		f.report(withPeers(down, peerGroup(wire.PeerConnected, "x:1")), "b")
		f.peer("b", c.change)
		if got := fmt.Sprint(f.Member("b").ConfiguredPeers); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestAlertsNameThePeersThatAreDown(t *testing.T) {
	wantEnd := func(f *fixture, code, member, end string) {
		f.Helper()
		if a := f.alert(code, member); !strings.HasSuffix(a.Text, end) || strings.Contains(a.Summary, ":1") {
			f.Errorf("got %q with the summary %q, want only the text to end with %q", a.Text, a.Summary, end)
		}
	}
	lost := func(a, others func(*health.Report), end string) func(*fixture) {
		return func(f *fixture) {
			f.report(isolate, "a", "b", "c")
			f.report(a, "a")
			f.report(others, "b", "c")
			wantEnd(f, wire.AlertChainLost, "", end)
		}
	}
	down := func(addresses string) func(*health.Report) { return withPeers(peerGroup(wire.PeerDown, addresses)) }
	run(t, map[string]func(*fixture){
		"each once":    lost(down("y:1"), down("x:1 y:1"), "; no connection to the p2p peers x:1, y:1"),
		"of many, few": lost(down("a:1 b:1 c:1"), down("d:1 e:1 f:1"), "peers a:1, b:1, c:1, d:1, e:1 and others"),
		"not one that another node reaches": lost(down("x:1 y:1"), withPeers(peerGroup(wire.PeerConnected, "x:1")),
			"; no connection to the p2p peer y:1"),
		"not an unknown one": lost(down("y:1"), withPeers(peerGroup(wire.PeerUnknown, "x:1")), "the p2p peer y:1"),
		"an unstable one": lost(down("y:1"), withPeers(peerGroup(wire.PeerUnstable, "x:1")),
			"the p2p peer y:1; an unstable connection to the p2p peer x:1"),
		"not those of a dead member": func(f *fixture) {
			f.down(now.Add(-time.Minute), "b", "c")
			lost(down("y:1"), down("x:1"), "the p2p peer y:1")(f)
		},
		"a node without peers": func(f *fixture) {
			f.report(down("x:1"), "b")
			f.report(down("y:1"), "c")
			f.unfit("its node has no p2p peers", "b")
			wantEnd(f, wire.AlertMemberUnfit, "b", "has no p2p peers; no connection to the p2p peer x:1")
		},
		"a node that is unfit for another reason": func(f *fixture) {
			f.report(down("x:1"), "b")
			f.report(func(r *health.Report) { r.Peers = 2 }, "b")
			f.unfit("its clock is wrong", "b")
			wantEnd(f, wire.AlertMemberUnfit, "b", "its clock is wrong")
		},
		"a node without blocks": func(f *fixture) {
			f.report(down("x:1"), "b")
			f.report(func(r *health.Report) { r.Watch.Behind = 90 }, "b")
			wantEnd(f, wire.AlertNodeWithoutBlocks, "b", "the p2p peer x:1")
		},
	})
}
