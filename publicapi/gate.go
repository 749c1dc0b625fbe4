package publicapi

import (
	"context"
	"sync/atomic"
	"time"
)

// Condition is what is known of the local node.
type Condition struct {
	Down string    // why it cannot answer, or only with old data; "": neither
	Head uint32    // number of its newest block
	Made time.Time // that block's own time
	Seen time.Time // when the node was first seen with it

	Final uint32 // number of its last irreversible block
}

// A node is synced when consecutive blocks arrive soon after they were made, and no faster than a chain makes them. A
// node that catches up has old blocks, or many at once.
const (
	syncBlocks = 5
	syncSpan   = 1500 * time.Millisecond // at least, from the first to the last; they are 450 to 500 ms apart
	maxDelay   = 2 * time.Second
	maxSilence = 30 * time.Second // without a block: the node is cut off, or the chain has halted
)

const notSynced = "the node is not synced yet"

// gate decides whether the local node answers the public. Only watch changes it.
type gate struct {
	closed atomic.Pointer[string] // why; nil: it is open

	head   uint32
	blocks uint32    // in time, in a row
	since  time.Time // when the first of them was seen
	open   bool
}

// update takes a new observation of the node and returns why the gate is closed, "" if it is open.
func (g *gate) update(c Condition, now time.Time) string {
	before := g.head
	g.head = c.Head
	switch quiet := now.Sub(c.Seen) > maxSilence; {
	case c.Down != "" || quiet:
		g.blocks, g.open = 0, false
		if c.Down == "" {
			return "the node has had no new block for " + maxSilence.String()
		}
		return c.Down
	case g.open:
		return ""
	case c.Head == before:
	case c.Seen.Sub(c.Made) > maxDelay:
		g.blocks = 0
	case g.blocks == 0:
		g.blocks, g.since = 1, c.Seen
	case c.Head > before:
		g.blocks += c.Head - before
	}
	if g.open = g.blocks >= syncBlocks && c.Seen.Sub(g.since) >= syncSpan; g.open {
		return ""
	}
	return notSynced
}

// pollInterval is how soon the gate notices missing blocks and changed settings.
const pollInterval = time.Second

// watch keeps the gate and the settings up to date until ctx ends.
func (s *Server) watch(ctx context.Context) {
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for {
		c, changed := s.cfg.Watch()
		s.final.Store(c.Final)
		s.setClosed(s.gate.update(c, s.cfg.Now()))
		select {
		case <-changed:
		case <-tick.C:
			s.configure(s.cfg.Settings())
		case <-ctx.Done():
			s.setClosed("this manager is stopping")
			return
		}
	}
}

// setClosed closes the gate with a reason, or opens it with "".
func (s *Server) setClosed(why string) {
	was := s.gate.closed.Load()
	switch {
	case why == "" && was != nil:
		s.gate.closed.Store(nil)
		s.cfg.Log.Info("public API open")
	case why != "" && (was == nil || *was != why):
		s.gate.closed.Store(&why)
		if was == nil {
			s.cfg.Log.Info("public API closed", "reason", why)
		}
	}
}

// Closed returns why the local node does not serve the public, "" if it does. A request to stop the node takes effect
// here before the node receives it.
func (s *Server) Closed() string {
	if why := s.gate.closed.Load(); why != nil {
		return *why
	}
	if !s.cfg.Running() {
		return "the node is not running"
	}
	return ""
}

// Busy reports whether the local node is working on a request.
func (s *Server) Busy() bool { return len(s.relay.permits) > 0 }
