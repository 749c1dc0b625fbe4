package cluster

import (
	"errors"
	"net"
	"sync"
)

// Limits for unauthenticated streams.
const (
	maxPendingPerHost = 64
	maxPending        = 512
)

var errTooManyStreams = errors.New("too many unauthenticated streams")

// pendingStreams limits unauthenticated streams, so that idle connections from an outsider cannot starve the members.
type pendingStreams struct {
	mu   sync.Mutex
	all  int
	each map[string]int
}

// enter reserves capacity for a stream, or fails. leave releases it.
func (a *pendingStreams) enter(from net.Addr) (leave func(), err error) {
	host := from.String()
	if h, _, err := net.SplitHostPort(host); err == nil {
		host = h
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.all >= maxPending || a.each[host] >= maxPendingPerHost {
		return nil, errTooManyStreams
	}
	if a.each == nil {
		a.each = map[string]int{}
	}
	a.all++
	a.each[host]++
	return func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.all--
		if a.each[host]--; a.each[host] == 0 {
			delete(a.each, host)
		}
	}, nil
}
