package public

import (
	"context"
	"time"
)

// Condition is the local node's known state. It controls whether public requests reach the node (this package's
// "gate").
type Condition struct {
	Down  string // why it is not serving public requests; empty if it is
	Final uint32 // number of its last irreversible block
}

const notSynced = "the node is not synced yet"

// pollInterval is how often the settings are reread.
const pollInterval = time.Second

// watch keeps the gate and the settings up to date, and closes old connections to nodes, until ctx is done.
func (s *Server) watch(ctx context.Context) {
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for {
		select {
		case <-s.refreshGate():
		case <-tick.C:
			s.configure(s.cfg.Settings())
			s.relay.upstreams.closeIdle(nodeIdleTimeout)
		case <-ctx.Done():
			s.setClosed("this manager is stopping")
			return
		}
	}
}

// refreshGate opens or closes the gate according to the node's Condition, and returns a channel that is closed when the
// condition may have changed.
func (s *Server) refreshGate() <-chan struct{} {
	c, changed := s.cfg.Watch()
	s.final.Store(c.Final)
	s.setClosed(c.Down)
	return changed
}

// setClosed closes the gate with a reason, or opens it with "".
func (s *Server) setClosed(why string) {
	was := s.closedReason.Load()
	switch {
	case why == "" && was != nil:
		s.closedReason.Store(nil)
		s.cfg.Log.Info("public API open")
	case why != "" && (was == nil || *was != why):
		s.closedReason.Store(&why)
		if was == nil {
			s.cfg.Log.Info("public API closed", "reason", why)
		}
	}
}

// Closed returns why the local node is not serving public requests, or "" if it is. When the node is being stopped,
// Closed reports it before the node is signaled.
func (s *Server) Closed() string {
	if why := s.closedReason.Load(); why != nil {
		return *why
	}
	if !s.cfg.Running() {
		return "the node is not running"
	}
	return ""
}

// Busy reports whether the local node is working on a request, or its response is still being read.
func (s *Server) Busy() bool { return s.relay.active.Load() > 0 }
