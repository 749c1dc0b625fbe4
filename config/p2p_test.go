package config

import "testing"

func TestP2PAddressesAsNodeosTakesThem(t *testing.T) {
	for _, tc := range []struct {
		p2p, peer string
		ok        bool
	}{
		{"127.0.0.1:9876", "10.0.0.2:9876:trx", true},
		{"127.0.0.1:9876:0", "seed.example.org:9876:blk", true},
		{"127.0.0.1:9876:blk", "[2001:db8::3]:9876:blk", true},
		{"[::1]:9876:blk:1.5MiB/s", "0.0.0.0:9877", true},
		{"127.0.0.1:9876:600KB/s", " 10.0.0.2:9876:trx:10MB/s", true},
		{"127.0.0.1:9876:trx", "10.0.0.2:9876", false},
		{"127.0.0.1:9876:fast", "10.0.0.2:9876", false},
		{"127.0.0.1:9876", "10.0.0.2:9876:blocks", false},
		{"127.0.0.1:9876", "10.0.0.2", false},
		{"127.0.0.1:9876", ":9876", false},
	} {
		c := Default()
		c.Node.P2P, c.Node.Peers = tc.p2p, []string{tc.peer}
		var found problems
		if c.checkP2P(&found); (found.join() == nil) != tc.ok {
			t.Errorf("%s, %s: %v", tc.p2p, tc.peer, found.join())
		}
		if addr := c.P2PAddr(); addr != "127.0.0.1:9876" && addr != "[::1]:9876" {
			t.Errorf("%s is announced as %s", tc.p2p, addr)
		}
	}
}
