package config

import (
	"maps"
	"regexp"
	"slices"
	"time"

	"roundtable/publicapi"
)

// PublicAPI lets anyone read the chain and send transactions through the local nodeos. It is plain HTTP and uses that node only while it is
// synced.
type PublicAPI struct {
	Listen string `toml:"listen" change:"manager"` // listen host:port, such as `0.0.0.0:9999`; empty: off
	// paths allowed besides the standard /v1/chain/ ones, such as `/v1/trace_api/get_block`
	Paths []string `toml:"paths" change:"live"`
	// other members' public API host:port by ID, used while this node is not synced; default: their hosts, with listen's port
	Members        map[string]string `toml:"members" change:"live"`
	AllowOrigin    string            `toml:"allow_origin" change:"live"`    // allowed CORS origin, such as `https://wallet.example.org`; `*`: all, empty: none
	MaxConnections int               `toml:"max_connections" change:"live"` // maximum open connections; extra ones are closed immediately
	MaxRequests    int               `toml:"max_requests" change:"manager"` // maximum concurrent nodeos requests; others wait
	Timeout        Duration          `toml:"timeout" change:"live"`         // nodeos response timeout; at most 1m
	Cache          Size              `toml:"cache" change:"live"`           // response cache size; keeps get_info for 100 ms, irreversible blocks for 10 minutes; 0: off
}

var defaultPublicAPI = PublicAPI{AllowOrigin: "*", MaxConnections: 1000, MaxRequests: 64, Timeout: Duration(10 * time.Second), Cache: 64 << 20}

var originPattern = regexp.MustCompile(`^https?://[A-Za-z0-9.-]+(:[0-9]{1,5})?$`)

func (c *Config) checkPublicAPI(found *problems) {
	p := c.PublicAPI
	for _, path := range p.Paths {
		if err := publicapi.CheckPath(path); err != nil {
			found.add(c, "public_api.paths", "write paths such as /v1/trace_api/get_block; what controls the node never passes", "%v", err)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(p.Members)) {
		if host, _, err := splitAddr(p.Members[id], false); err != nil || unspecified(host) || !idPattern.MatchString(id) {
			found.add(c, "public_api.members", `write { ID = "host:port" } of each`, "%q of %q is not a host:port that can be reached", p.Members[id], id)
		}
	}
	if o := p.AllowOrigin; o != "" && o != "*" && !originPattern.MatchString(o) {
		found.add(c, "public_api.allow_origin", "write *, or one such as https://wallet.example.org, without a path", "is not the origin of web pages")
	}
	c.between(found, "public_api.max_connections", p.MaxConnections, 1, 100_000, "1000 suits most")
	c.between(found, "public_api.max_requests", p.MaxRequests, 1, 10_000, "64 suits most: nodeos answers most of them one after another")
	if p.Timeout.D() < 100*time.Millisecond || p.Timeout.D() > time.Minute {
		found.add(c, "public_api.timeout", "10s suits most", "must be 100ms to 1m")
	}
}
