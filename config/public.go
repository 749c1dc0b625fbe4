package config

import (
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"

	"roundtable/api/public"
)

// PublicAPI lets anyone read the chain and send transactions through the local nodeos. It serves plain HTTP, and
// forwards requests to another member whenever that member is better able to answer.
type PublicAPI struct {
	Listen string `toml:"listen" change:"manager"` // listen host:port, such as `0.0.0.0:9999`; empty: off
	// paths allowed besides the standard /v1/chain/ ones, such as `/v1/trace_api/get_block`
	Paths []string `toml:"paths" change:"live"`
	// host:port of the other members' public APIs, by member ID; needed only if that address differs from the member's
	// host and listen port
	Members     map[string]string `toml:"members" change:"live"`
	AllowOrigin string            `toml:"allow_origin" change:"live"` // allowed CORS origin, such as `https://wallet.example.org`; `*`: all, empty: no CORS headers at all
	// request headers that pages of that origin may send, such as `*`; empty: only those that browsers always allow
	AllowHeaders     string `toml:"allow_headers" change:"live"`
	AllowCredentials bool   `toml:"allow_credentials" change:"live"` // whether those pages may send cookies
	// how long browsers may cache a CORS preflight; 0s: the browser's default
	MaxAge Duration `toml:"max_age" change:"live"`
	// largest request body; nodeos' max-body-size must allow it, too
	MaxBody Size `toml:"max_body" change:"live"`

	MaxConnections int `toml:"max_connections" change:"live"` // maximum busy connections; further requests get 503
	// maximum concurrent requests to nodeos; further requests are queued; on a relay, requests blocked on finality or a
	// slow client do not count
	MaxRequests int `toml:"max_requests" change:"manager"`
	// time limit for nodeos to answer and the client to read the answer; at most 1h; on relays, defaults to 1m (15m for
	// `send_transaction2`, which may wait for finality)
	Timeout Duration `toml:"timeout" change:"live"`
	// size of the response cache, which keeps get_info for 100 ms and irreversible blocks for 10 minutes; 0: off
	Cache Size `toml:"cache" change:"live"`
}

var defaultPublicAPI = PublicAPI{
	AllowOrigin: "*", AllowHeaders: "Origin, X-Requested-With, Content-Type, Accept", MaxAge: Duration(2 * time.Hour),
	MaxBody: 2 << 20, MaxConnections: 1000, MaxRequests: 64, Timeout: Duration(10 * time.Second), Cache: 64 << 20,
}

func (c *Config) checkPublicAPI(found *problems) {
	p := c.PublicAPI
	for _, path := range p.Paths {
		if err := public.CheckPath(path); err != nil {
			found.add(c, "public_api.paths", "write paths such as /v1/trace_api/get_block; paths that control the node are never served", "%v", err)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(p.Members)) {
		if host, _, err := splitAddr(p.Members[id], false); err != nil || isUnspecified(host) ||
			!idPattern.MatchString(id) {
			found.add(c, "public_api.members", `write each entry as { ID = "host:port" }`,
				"%q for %q is not a host:port that can be reached", p.Members[id], id)
		}
	}
	// nodeos sends these verbatim, so accept any valid header text.
	if strings.ContainsFunc(p.AllowOrigin, unicode.IsControl) {
		found.add(c, "public_api.allow_origin", "write *, or one such as https://wallet.example.org", "has a control character")
	}
	if strings.ContainsFunc(p.AllowHeaders, unicode.IsControl) {
		found.add(c, "public_api.allow_headers", "write *, or names separated by commas", "has a control character")
	}
	if p.MaxAge < 0 {
		found.add(c, "public_api.max_age", "the default is 2h", "must not be negative")
	}
	if p.MaxBody < 1 {
		found.add(c, "public_api.max_body", "2MiB is nodeos' default", "must be 1 byte or more")
	}
	c.checkRange(found, "public_api.max_connections", p.MaxConnections, 1, 100_000, "the default is 1000")
	c.checkRange(found, "public_api.max_requests", p.MaxRequests, 1, 10_000,
		"the default is 64: nodeos answers most requests one at a time")
	if p.Timeout.D() < 100*time.Millisecond || p.Timeout.D() > time.Hour {
		found.add(c, "public_api.timeout", "remove it to get the default", "must be 100ms to 1h")
	}
}
