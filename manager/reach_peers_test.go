package manager

import (
	"net/netip"
	"slices"
	"testing"

	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/netutil"
	"roundtable/node"
)

func TestOnlyOutsidePeersCount(t *testing.T) {
	ip := func(text string) []netip.Addr { return []netip.Addr{netip.MustParseAddr(text)} }
	facts := peerFacts{
		peers: []string{
			"M2.example:9876:blk", "me.example:9876", "localhost:9876", "host3:9876", "203.0.113.2:9876",
			"m2.example:9877", "peer.example:9876", "unknown.example:9876",
		},
		own:       []string{"0.0.0.0:9876"},
		members:   []string{"10.0.0.1:9876", "10.0.0.2:9876"},
		announced: []uint32{addressTag("host3:9876")},
		names: netutil.HostNames{
			netutil.ThisHost: ip("192.0.2.1"), "me.example": ip("192.0.2.1"), "m2.example": ip("10.0.0.2"),
			"peer.example": ip("203.0.113.9"),
		},
		answers: map[string]responder{"203.0.113.2:9876": byMember},
	}
	var book peerBook
	var inside map[string]bool
	check := func(when string, want ...string) {
		t.Helper()
		inside = facts.insiders(inside)
		book.ignored.Store(&inside)
		if got := book.counted(facts.peers, nil); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", when, got, want)
		}
	}
	outside := facts.peers[5:]
	check("at first", outside...)
	facts.names = nil
	facts.answers = nil
	check("while the members and the name server are down", outside...)
	facts.answers = map[string]responder{"203.0.113.2:9876": byOutsider}
	check("after an outsider has answered at a member's address", facts.peers[4:]...)
}

func TestOnlyAChainsSoleProducerKeepsItsUncheckedPeers(t *testing.T) {
	s := fsm.New()
	s.Cluster.Producers = []string{"ours"}
	for _, c := range []struct {
		schedule []string
		want     bool
	}{{nil, false}, {[]string{"ours"}, true}, {[]string{"ours", "theirs"}, false}} {
		s.Round.Schedule = c.schedule
		if got := hasAllProducers(s, new(node.View)); got != c.want {
			t.Errorf("%q: got %v, want %v", c.schedule, got, c.want)
		}
	}
	got := excusedPeers([]string{"old:1:blk", "removed:1"}, []string{"old:1:blk", "new:1"}, nil)
	if want := []string{"old:1"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestUncheckedPeersDoNotCountBeforeTheProducersAreKnown(t *testing.T) {
	got := new(peerBook).counted([]string{"old:1", "new:1"}, []string{"old:1"})
	if want := []string{"new:1"}; !slices.Equal(got, want) {
		t.Errorf("at a manager's start: got %q, want %q", got, want)
	}
	for _, c := range []struct {
		ours, schedule []string
		want           bool
	}{
		{nil, []string{"ours"}, false},
		{[]string{"ours"}, nil, false},
		{[]string{"ours"}, []string{"ours", "theirs"}, true},
	} {
		s := fsm.New()
		s.Cluster.Producers = c.ours
		s.Round.Schedule = c.schedule
		if got := knowsProducers(s, new(node.View)); got != c.want {
			t.Errorf("%q in the schedule %q: got known = %t, want %t", c.ours, c.schedule, got, c.want)
		}
	}
}

func TestOnlyRelaysTakeAnOverlayThatAProducerRefuses(t *testing.T) {
	for _, relays := range []bool{false, true} {
		m := &manager{cfg: config.Default()}
		m.cfg.Cluster.NoProducer = relays
		for _, line := range []string{"read-only-threads = 4", "read-mode = irreversible", "validation-mode = light"} {
			if err := m.overlayCheck()(line); (err == nil) != relays {
				t.Errorf("%s: got %v, want it accepted: %v", line, err, relays)
			}
		}
		if m.overlayCheck()("producer-name = eve") == nil {
			t.Errorf("relays %v: got a producer's name accepted, want it refused", relays)
		}
	}
}
