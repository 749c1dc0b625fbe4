package attach

import (
	"cmp"
	"net"
	"strconv"
	"strings"
	"time"
)

// PublicSettings are the settings of the old node's public port, for the section [public_api].
type PublicSettings struct {
	AllowOrigin      string // empty disables CORS headers
	AllowHeaders     string
	AllowCredentials bool
	MaxAge           time.Duration
	MaxBody          uint64   // in bytes; 0 means the default
	Paths            []string // besides the standard ones
}

// servesPublicly reports whether the public API answers at an address. On a wildcard, it does so for IPv4 and IPv6.
func (p *Plan) servesPublicly(address string) bool {
	host, port, _ := net.SplitHostPort(address)
	return host == "::" && p.Public == "0.0.0.0:"+port
}

// publicAPI carries over the settings of the old node's public port, and lists what that port no longer offers.
func (p *Plan) publicAPI() {
	if p.Public == "" {
		return
	}
	n := &p.Node
	s := p.Settings
	const credentials = "access-control-allow-credentials"
	public := PublicSettings{
		AllowOrigin:      n.Get("access-control-allow-origin"),
		AllowHeaders:     n.Get("access-control-allow-headers"),
		AllowCredentials: len(n.All(credentials)) > 0 && parseSwitch(n.Get(credentials), true),
	}
	public.MaxBody, _ = strconv.ParseUint(n.Get("max-body-size"), 10, 32)
	if age := n.Get("access-control-max-age"); age != "" {
		seconds, err := strconv.ParseUint(age, 10, 31)
		public.MaxAge = time.Duration(seconds) * time.Second
		if err != nil || seconds == 0 {
			public.MaxAge = 0
			s.drop("access-control-max-age = %s: the public API only sends a positive number of seconds", age)
		}
	}
	if n.Has("trace_api_plugin") {
		public.Paths = []string{"/v1/trace_api/get_block", "/v1/trace_api/get_transaction_trace"}
	}
	p.PublicSettings = public
	s.change("%s is served by Roundtable's public API, with the same CORS origin (%s); nodeos listens on %s",
		p.Public, cmp.Or(public.AllowOrigin, "none"), p.HTTP)
	if strings.HasPrefix(p.Public, "0.0.0.0:") {
		addPlanLine(&s.warnings, "unlike nodeos, the public API also answers over IPv6 on %s: check the firewall, "+
			"or name one address in public_api.listen", p.Public)
	}

	closed := []string{"/v1/chain/push_block"}
	for _, plugin := range []struct{ name, path string }{
		{"producer_api", "producer"}, {"net_api", "net"}, {"db_size_api", "db_size"}, {"prometheus", "prometheus"},
		{"test_control_api", "test_control"}, {"history_api", "history"}, {"login", "login"},
	} {
		if n.Has(plugin.name + "_plugin") {
			closed = append(closed, "/v1/"+plugin.path+"/")
		}
	}
	if len(closed) > 0 {
		s.drop("%s no longer serves %s; nodeos still serves them at %s", p.Public, strings.Join(closed, ", "), p.HTTP)
	}
	if parseSwitch(n.Get("http-validate-host"), true) {
		s.drop("http-validate-host: %s accepts any Host header", p.Public)
	}
}
