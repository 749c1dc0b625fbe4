// Package memberhost names the machine that a member runs on.
package memberhost

import (
	"net"
	"net/url"
)

// Of returns the name or address of a member's host, from its API URL or else its raft address; "" if the member has
// never started.
func Of(api, raft string) string {
	if u, err := url.Parse(api); err == nil && u.Hostname() != "" {
		return u.Hostname()
	}
	host, _, _ := net.SplitHostPort(raft)
	return host
}
