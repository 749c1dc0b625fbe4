package status

import (
	"net"
	"net/url"
)

// HostOf returns the name or address of a member's host, from its API URL or else its raft address; "" if the member
// has never started.
func HostOf(api, raft string) string {
	if u, err := url.Parse(api); err == nil && u.Hostname() != "" {
		return u.Hostname()
	}
	host, _, _ := net.SplitHostPort(raft)
	return host
}
