package api

import (
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"roundtable/fsm"
	"roundtable/internal/netutil"
)

// otherMemberAtHost returns the id of another member that uses host, or "". A host that is shared by several members is
// not attributed to any of them.
func otherMemberAtHost(host, member string, members map[string]fsm.Member) string {
	var owners []string
	for id, m := range members {
		if id != member && strings.EqualFold(id, host) {
			return id
		}
		if slices.ContainsFunc(hostsOf(m), func(h string) bool { return sameHost(h, host) }) {
			owners = append(owners, id)
		}
	}
	if netutil.IsLoopback(host) || len(owners) != 1 || owners[0] == member {
		return ""
	}
	return owners[0]
}

func hostsOf(m fsm.Member) []string {
	var list []string
	for _, address := range []string{m.Raft, m.P2P} {
		if host, _, err := net.SplitHostPort(address); err == nil {
			list = append(list, host)
		}
	}
	if u, err := url.Parse(m.API); err == nil && u.Hostname() != "" {
		list = append(list, u.Hostname())
	}
	return list
}

// sameHost compares names ignoring case, and IP addresses ignoring notation.
func sameHost(a, b string) bool {
	if x, y := net.ParseIP(a), net.ParseIP(b); x != nil && y != nil {
		return x.Equal(y)
	}
	return strings.EqualFold(strings.TrimSuffix(a, "."), strings.TrimSuffix(b, "."))
}

// checkSandboxHost refuses a request to a sandbox unless its Host header is a loopback name. Every sandbox client is an
// admin, and DNS rebinding would let another site's page pass the cross-origin check.
func (s *Server) checkSandboxHost(r *http.Request) error {
	if _, local := localUser(r); local || !s.cfg.Sandbox || r.Host == "" {
		return nil
	}
	host := r.Host
	if h, _, err := net.SplitHostPort(host); err == nil {
		host = h
	}
	if netutil.IsLoopback(strings.Trim(host, "[]")) {
		return nil
	}
	return s.crossOrigin(r, "a sandbox accepts only localhost and 127.0.0.1", "use http://127.0.0.1 and the port")
}
