package manager

import (
	"encoding/json"
	"fmt"
	"testing"

	"roundtable/node"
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
		var connections []node.Connection
		if err := json.Unmarshal(fmt.Appendf(nil, format, c.dialed, c.ip, c.announced), &connections); err != nil {
			t.Fatal(err)
		}
		links := sortLinks(connections, others)
		if got := fmt.Sprint(links.Members, links.Hosts, len(links.Outside)); got != c.want {
			t.Errorf("%s: got %s as members, hosts and outside peers, want %s", c.name, got, c.want)
		}
	}
}
