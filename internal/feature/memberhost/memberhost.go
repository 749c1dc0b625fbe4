// Package memberhost names the machine that a member runs on.
package memberhost

import (
	"net"
	"net/url"
)

// Of returns the name or address of a member's host, from the URL of its API or else its raft address; "" if it has
// never started.
func Of(api, raft string) string {
	if u, err := url.Parse(api); err == nil && u.Hostname() != "" {
		return u.Hostname()
	}
	host, _, _ := net.SplitHostPort(raft)
	return host
}
