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
	mu      sync.Mutex
	total   int
	perHost map[string]int
}

// enter reserves capacity for a stream, or fails. leave releases it.
func (a *pendingStreams) enter(from net.Addr) (leave func(), err error) {
	host := from.String()
	if h, _, err := net.SplitHostPort(host); err == nil {
		host = h
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.total >= maxPending || a.perHost[host] >= maxPendingPerHost {
		return nil, errTooManyStreams
	}
	if a.perHost == nil {
		a.perHost = map[string]int{}
	}
	a.total++
	a.perHost[host]++
	return func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.total--
		a.perHost[host]--
		if a.perHost[host] == 0 {
			delete(a.perHost, host)
		}
	}, nil
}
