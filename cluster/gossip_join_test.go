package cluster

import (
	"errors"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"
)

// TestAddressesToTry: the founder has no addresses to join, so the members that found each other first must keep looking for
// it. A configured address that answers but matches no known manager is left alone for a while.
func TestAddressesToTry(t *testing.T) {
	self := memberlist.Node{Name: "m2", Addr: net.ParseIP("10.0.0.2"), Port: 9060}
	g := &gossip{
		id: "m2", cfg: Config{Join: []string{"m1:9060", "m2:9060", "m3:9060", "10.0.0.2:9060"}, GossipAdvertise: "m2:9060"},
		nodes: map[string]*Node{}, live: map[string]memberlist.Node{"m2": self},
	}
	answered := map[string]time.Time{}
	want := func(when string, list ...string) {
		t.Helper()
		if got := g.addressesToTry(answered); !slices.Equal(got, list) {
			t.Errorf("%s: %q, want %q", when, got, list)
		}
	}
	want("alone", "m1:9060", "m3:9060")

	g.nodes["m3"] = &Node{ID: "m3", Gossip: "m3:9060", Alive: true}
	g.live["m3"] = memberlist.Node{Name: "m3", Addr: net.ParseIP("10.0.0.3"), Port: 9060}
	want("m3 is found", "m1:9060")

	answered["m1:9060"] = time.Now()
	want("m1 answered, and goes by another name")
	answered["m1:9060"] = time.Now().Add(-2 * answeredSkipPeriod)
	want("that was long ago", "m1:9060")

	g.nodes["m1"] = &Node{ID: "m1", Gossip: "m1:9060", Alive: true}
	g.live["m1"] = memberlist.Node{Name: "m1", Addr: net.ParseIP("10.0.0.1"), Port: 9060}
	want("all are found")

	g.nodes["m3"].Alive = false
	delete(g.live, "m3")
	want("m3 is gone", "m3:9060")

	g.savedAddresses = map[string]string{"m4": "m4:9060", "m1": "m1:9060"}
	want("m4 was known before the restart", "m3:9060", "m4:9060")
}

// TestWhyAManagerIsNotReached: the status shows the error for a member that is not alive, such as a name that cannot be
// resolved yet.
func TestWhyAManagerIsNotReached(t *testing.T) {
	g := &gossip{nodes: map[string]*Node{"b": {Gossip: "bp2:9060"}}, savedAddresses: map[string]string{"c": "bp3:9060"}, joinErrors: map[string]string{}}
	g.noteJoin("bp2:9060", errors.New("1 error occurred:\n\t* failed to resolve bp2:9060: lookup bp2: no such host\n\n"))
	g.noteJoin("bp3:9060", errors.New("failed to join 10.0.0.3:9060: connection refused"))
	for id, want := range map[string]string{"b": "failed to resolve bp2:9060: lookup bp2: no such host", "c": "failed to join 10.0.0.3:9060: connection refused", "d": ""} {
		if got := g.joinError(id); got != want {
			t.Errorf("%s: %q, want %q", id, got, want)
		}
	}
	if g.noteJoin("bp2:9060", nil); g.joinError("b") != "" {
		t.Error("it was reached")
	}
}

func TestAFounderRecognizesAJoinAddressInAnySpelling(t *testing.T) {
	g := &gossip{
		cfg:  Config{Join: []string{"[2001:DB8:0::2]:9060", "[2001:db8::2]:9061", "[2001:db8::3]:9060"}},
		live: map[string]memberlist.Node{"m2": {Name: "m2", Addr: net.ParseIP("2001:db8::2"), Port: 9060}},
	}
	if got, want := g.silentJoinAddresses(t.Context()), g.cfg.Join[1:]; !slices.Equal(got, want) {
		t.Errorf("got the silent addresses %q, want %q", got, want)
	}
}

// TestAManagerFoundDuringStartupIsSaved: gossip listens before trackAddresses runs, and may already know a manager.
func TestAManagerFoundDuringStartupIsSaved(t *testing.T) {
	cfg := Config{ID: "m1", Dir: t.TempDir(), Found: true, RaftBind: "127.0.0.1:0", GossipBind: "127.0.0.1:0"}
	c, err := openWithStandIns(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Close(t.Context()); err != nil { // so that trackAddresses makes one pass
		t.Fatal(err)
	}
	const want = "127.0.0.1:1"
	c.gossip.nodes["m2"] = &Node{ID: "m2", Gossip: want}
	c.trackAddresses()
	if got := c.gossip.loadAddresses()["m2"]; got != want {
		t.Errorf("got the saved address %q, want %q", got, want)
	}
}

func TestAFounderCountsAnAnswerFromAnotherAddressOfAMember(t *testing.T) {
	const advertised, alias = "127.0.0.2:9060", "127.0.0.3:9060"
	g := &gossip{id: "m1", joinErrors: map[string]string{}, live: map[string]memberlist.Node{
		"m1": {Addr: net.IPv4(127, 0, 0, 1), Port: 9060}, "m2": {Addr: net.IPv4(127, 0, 0, 2), Port: 9060},
	}}
	expect := func(when string, join []string, want ...string) {
		t.Helper()
		g.cfg.Join = join
		if got := g.silentJoinAddresses(t.Context()); !slices.Equal(got, want) {
			t.Errorf("%s: got the silent addresses %q, want %q", when, got, want)
		}
	}
	expect("before an answer", []string{alias}, alias)
	g.noteJoin(alias, nil)
	expect("after it", []string{alias, "127.0.0.1:9060"})
	expect("with one manager for two addresses", []string{advertised, alias}, alias)
}
