package manager

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"roundtable/chain/nodeargs"
	"roundtable/node/nodeapi"
)

func TestSortLinks(t *testing.T) {
	others := []memberAddress{{id: "m2", ip: "10.0.0.2", p2p: "m2.vpn:9876", announced: addressTag("host2:9876")}}
	for _, c := range []struct{ name, dialed, ip, announced, want string }{
		{"a member", "m2.vpn:9876", "10.0.0.2", "host2:9876", "[m2] [] 0"},
		{"a member by its public address", "203.0.113.2:9876", "203.0.113.2", "host2:9876", "[m2] [] 0"},
		{"a member that has dialed us", "", "10.0.0.2", "host2:9876", "[m2] [] 0"},
		{"a relay on a member's host", "10.0.0.2:9877", "10.0.0.2", "host2:9877", "[] [m2] 0"},
		{"another producer", "peer.example.org:9876", "203.0.113.9", "peer.example.org:9876", "[] [] 1"},
	} {
		const format = `[{"peer":%q,"remote_ip":%q,"is_socket_open":true,
			"last_handshake":{"generation":1,"p2p_address":"%s - 1a2b3c4"}}]`
		var connections []nodeapi.Connection
		if err := json.Unmarshal(fmt.Appendf(nil, format, c.dialed, c.ip, c.announced), &connections); err != nil {
			t.Fatal(err)
		}
		links := classifyLinks(connections, others)
		if got := fmt.Sprint(links.Members, links.Hosts, len(links.Outside)); got != c.want {
			t.Errorf("%s: got %s as members, hosts and outside peers, want %s", c.name, got, c.want)
		}
	}
}

// peerLook describes a node's connections. "a" is a peer that it has dialed, "-a" one that does not answer, and "+a"
// one that has dialed in. m2 is a member.
func peerLook(start int, peers string) linkInput {
	in := linkInput{
		now: time.Unix(1000, 0), started: time.Unix(int64(start), 0), others: []memberAddress{{id: "m2", p2p: "m2:1"}},
	}
	for word := range strings.FieldsSeq(peers) {
		var c nodeapi.Connection
		address := strings.TrimLeft(word, "+-") + ":1"
		if word[0] != '+' {
			c.Peer = address
			in.settings = append(in.settings, nodeargs.Setting{Key: "p2p-peer-address", Value: address})
		}
		if word[0] != '-' {
			c.Open, c.Handshake.Generation, c.Handshake.Address = true, 1, address+" - 1a2b3c4"
		}
		in.connections = append(in.connections, c)
	}
	return in
}

func TestWhoHasDialedWhom(t *testing.T) {
	for _, c := range []struct{ name, looks, want string }{ // "," separates looks, and "|" processes
		{"producers and strangers are left out", "a +bp +x", "1"},
		{"it only accepts connections", "+a", "1 incoming"},
		{"and dials members", "-m2 +a", "1 incoming"},
		{"a wrong address", "-a m2 +bp", "1 incoming unanswered"},
		{"two nodes dial each other", "-a +a +bp", "1"},
		{"its only address was deleted", "a +bp | +bp", "1 incoming unanswered"},
		{"a wrong address replaces it", "a +bp | -b +bp", "1 incoming unanswered b:1"},
		{"while it also dials the producer", "a bp | -b bp", "1 b:1"},
		{"a second wrong address", "a bp | -b bp | -c bp", "1 c:1"},
		{"the rollback", "a bp | -b bp | -a bp", "1"},
		{"the operator keeps it", "a c | -b c | -b c", "1"},
		{"the new peer has answered once", "a c | -b c, b c, -b c", "1"},
		{"one of the new peers answers", "a | -b c -d", "1"},
		{"many peers remain", "a c d e f g | -b c d e f g", "2"},
		{"a dead address is added", "a | a -b", "1"},
		{"a dead address is replaced", "a -b | a -c", "1"},
		{"a peer is removed", "a b -c | a -c", "1"},
		{"a peer goes down during a restart", "a | -a", "0"},
	} {
		var watch linkWatch
		var got string
		for start, process := range strings.Split(c.looks, "|") {
			for peers := range strings.SplitSeq(process, ",") {
				links := watch.sample(peerLook(start, peers))
				got = fmt.Sprint(len(links.Outside))
				if links.Incoming {
					got += " incoming"
				}
				if links.Unanswered {
					got += " unanswered"
				}
				got = strings.TrimSpace(got + " " + links.Misdialed)
			}
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestAFullNode(t *testing.T) {
	var watch linkWatch
	for _, c := range []struct {
		start, second, clients int
		limit                  string
		want                   int
	}{
		{0, 0, 25, "", 0}, {1, 0, 24, "25", 0}, {1, 3, 25, "25", 25}, {1, 6, 24, "25", 25}, {1, 60, 24, "25", 0},
		{2, 63, 3, "3", 3}, {3, 66, 3, "50", 0}, {4, 69, 40, "0", 0},
	} {
		in := peerLook(c.start, "a"+strings.Repeat(" +x", c.clients))
		in.now = in.now.Add(time.Duration(c.second) * time.Second)
		if c.limit != "" {
			in.settings = append(in.settings, nodeargs.Setting{Key: "max-clients", Value: c.limit})
		}
		if got := watch.sample(in).Full; got != c.want {
			t.Errorf("%+v: got %d as the limit that it has reached, want %d", c, got, c.want)
		}
	}
}
