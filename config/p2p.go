package config

import (
	"regexp"
	"strings"

	"roundtable/internal/netutil"
)

// p2pSuffix matches what may follow a p2p address's port: the traffic type, and a rate limit for serving old blocks.
var p2pSuffix = regexp.MustCompile(`^(:(trx|blk))?(:(\d*\.?\d*([eE]\d+)? ?(([KMGT]i?)?B/s)?))?$`)

// checkP2P checks the peers, and what follows the port in node.p2p.
func (c *Config) checkP2P(found *problems) {
	switch _, _, rest := netutil.SplitAddress(c.Node.P2P); {
	case strings.HasPrefix(rest, ":trx"):
		found.add(c, "node.p2p", "add a second p2p-listen-endpoint with :trx to node.config_template",
			"is for transactions only, but the other members' nodes get their blocks from this address")
	case !p2pSuffix.MatchString(rest):
		found.add(c, "node.p2p", "write host:port, such as 0.0.0.0:9876 or 0.0.0.0:9876:blk:10MB/s",
			"%q after the port is neither :blk nor a rate", rest)
	}
	for _, peer := range c.Node.Peers {
		_, _, rest := netutil.SplitAddress(peer)
		if host, _, err := splitAddr(netutil.HostPort(peer), false); err != nil || host == "" || !p2pSuffix.MatchString(rest) {
			found.add(c, "node.peers", `write each as host:port, such as ["10.0.0.2:9876", "[2001:db8::3]:9876:blk"]`,
				"%q is not a host:port that can be reached", peer)
		}
	}
}
