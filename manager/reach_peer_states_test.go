package manager

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/chain/nodeargs"
	"roundtable/cluster/health"
	"roundtable/node/nodeapi"
)

// The entries of /v1/net/connections for the peer p.example:1, and for others (facts 82 to 84).
const (
	dialRefused = `{"peer":"p.example:1"}`
	dialPending = `{"peer":"p.example:1","connecting":true}`
	dialSilent  = `{"peer":"p.example:1","remote_ip":"203.0.113.1","connecting":true,"is_socket_open":true}`
	dialClosed  = `{"peer":"p.example:1","remote_ip":"203.0.113.1"}`
)

func openEntry(dialed, ip, announced string) string {
	const format = `{"peer":%q,"remote_ip":%q,"is_socket_open":true,"last_handshake":{"generation":1,"p2p_address":%q}}`
	return fmt.Sprintf(format, dialed, ip, announced)
}

var (
	dialOpen       = openEntry("p.example:1", "203.0.113.1", "inner:9 - aaaaaaa")
	callerBehindIP = openEntry("", "198.51.100.1", "inner:9 - aaaaaaa")
	callerStranger = openEntry("", "198.51.100.2", "other:9 - ccccccc")
)

// peerSample is a sample of a node with one configured peer, some seconds after its first sample.
func peerSample(t *testing.T, second int, address, entries string) linkInput {
	t.Helper()
	in := linkInput{
		started: time.Unix(900, 0), now: time.Unix(1000+int64(second), 0), own: "m1.vpn:1",
		settings: []nodeargs.Setting{{Key: "p2p-peer-address", Value: address}},
		others:   []memberAddress{{id: "m2", p2p: "m2.vpn:1", announced: addressTag("host2:1")}},
	}
	if err := json.Unmarshal([]byte("["+entries+"]"), &in.connections); err != nil {
		t.Fatal(err)
	}
	return in
}

func TestTheStateOfAConfiguredPeer(t *testing.T) {
	closedAnd := func(entry string) string { return dialClosed + "," + entry }
	for _, c := range []struct {
		name    string
		samples []string // 15 s apart
		want    string
	}{
		{"it answers", []string{dialOpen}, "connected"},
		{"it refuses", []string{dialRefused}, "down"},
		{"the first attempt runs", []string{dialPending}, "connecting"},
		{"Leap looks up its name", []string{""}, "connecting"},
		{"a firewall drops the packets", []string{dialPending, dialPending}, "down"},
		{"it accepts and says nothing", []string{dialSilent, dialSilent}, "down"},
		{"nodeos has dropped it", []string{dialOpen, ""}, "down"},
		{"it has dialed us", []string{closedAnd(openEntry("", "198.51.100.1", "p.example:1 - aaaaaaa"))}, "connected"},
		{"from its IP address", []string{closedAnd(openEntry("", "203.0.113.1", "inner:1 - aaaaaaa"))}, "connected"},
		{"under a second name", []string{closedAnd(openEntry("q.example:1", "203.0.113.1", "inner:9 - aaaaaaa"))}, "connected"},
		{"another node on its host", []string{closedAnd(openEntry("q.example:2", "203.0.113.1", "q:2 - bbbbbbb"))}, "down"},
		{"a caller may be it", []string{closedAnd(callerBehindIP)}, "unknown"},
		{"a caller has its node id", []string{dialOpen, closedAnd(callerBehindIP)}, "connected"},
		{"a caller has its name", []string{dialOpen, closedAnd(openEntry("", "198.51.100.1", "inner:9 - bbbbbbb"))}, "unknown"},
		{"the caller is another", []string{dialOpen, closedAnd(callerStranger)}, "down"},
		{"it refuses while others call", []string{dialRefused + "," + callerStranger}, "down"},
		{"a stranger comes and goes", []string{closedAnd(callerStranger), dialClosed}, "unknown"},
		{"it was lost once", []string{dialOpen, dialClosed, dialOpen}, "connected"},
	} {
		var watch peerWatch
		var got []health.PeerGroup
		for i, entries := range c.samples {
			got = watch.sample(peerSample(t, 15*i, "p.example:1", entries))
		}
		if want := "[{" + c.want + " [p.example:1] 0}]"; fmt.Sprint(got) != want {
			t.Errorf("%s: got %v, want %s", c.name, got, want)
		}
	}
}

func TestMembersAmongTheConfiguredPeers(t *testing.T) {
	const closed = `{"peer":"m2.vpn:1","remote_ip":"10.0.0.2"},`
	for _, c := range []struct{ address, entries, want string }{
		{"m1.vpn:1", "", wire.PeerSelf},
		{"m2.vpn:1", closed + openEntry("", "192.0.2.2", "host2:1 - bbbbbbb"), wire.PeerConnected},
		{"m2.vpn:1", closed + callerStranger, wire.PeerDown},
	} {
		var watch peerWatch
		if got := watch.sample(peerSample(t, 0, c.address, c.entries)); got[0].State != c.want {
			t.Errorf("%s with %s: got %v, want %s", c.address, c.entries, got, c.want)
		}
	}
}

func TestAFlappingPeerKeepsOneState(t *testing.T) {
	var watch peerWatch
	var states []string
	for second := 0; second < 900; second += 3 {
		entry := dialClosed
		if second < 600 && second%30 < 6 {
			entry = dialOpen
		}
		states = append(states, watch.sample(peerSample(t, second, "p.example:1", entry))[0].State)
	}
	const want = "connected down connected down unstable down"
	if got := strings.Join(slices.Compact(states), " "); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestARestartOfTheNodeIsNotThePeersFault(t *testing.T) {
	var watch peerWatch
	for start := range 5 {
		for i, c := range []struct{ entry, want string }{{dialPending, wire.PeerConnecting}, {dialOpen, wire.PeerConnected}} {
			in := peerSample(t, 20*start+3*i, "p.example:1", c.entry)
			in.started = time.Unix(int64(start), 0)
			if got := watch.sample(in); got[0].State != c.want {
				t.Errorf("start %d: got %v, want %s", start, got, c.want)
			}
		}
	}
}

func TestAReportOfManyPeersCountsWhatItOmits(t *testing.T) {
	in := peerSample(t, 0, "p.example:1", dialOpen)
	for i := range 500 {
		address := fmt.Sprintf("peer-%03d.example.org:9876", i)
		in.settings = append(in.settings, nodeargs.Setting{Key: "p2p-peer-address", Value: address})
		in.connections = append(in.connections, nodeapi.Connection{Peer: address})
	}
	var watch peerWatch
	got := watch.sample(in)
	if len(got) != 2 || len(got[0].Addresses) != maxPeersPerState || got[0].Omitted != 450 || got[1].State != wire.PeerConnected {
		t.Errorf("got %v, want 50 of 500 peers that are down, and then the connected one", got)
	}
}

func TestThePeersOfANodeThatDoesNotAnswer(t *testing.T) {
	if got := fmt.Sprint(unknownPeers([]string{"b:1", "a:1", "b:1"})); got != "[{unknown [a:1 b:1] 0}]" {
		t.Errorf("got %s, want each once, as unknown", got)
	}
	if unknownPeers(nil) == nil {
		t.Error("a node without peers reports nil, which means an older release")
	}
}

func TestALoginInAPeersAddressIsNotReported(t *testing.T) {
	var watch peerWatch
	got := watch.sample(peerSample(t, 0, "ana:hunter2@p.example:1", ""))
	if len(got) != 1 || strings.Contains(fmt.Sprint(got), "hunter2") {
		t.Errorf("got %v, want one peer without its address", got)
	}
}
