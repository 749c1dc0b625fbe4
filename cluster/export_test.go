package cluster

import "math"

// AskHung reports whether a leader says that its disk hangs.
func (c *Cluster) AskHung(leader string) bool { return c.queryHungIndex(leader) > 0 }

// Canvass puts a motion that every follower supports, as if the last leader had been known some terms ago.
func (c *Cluster) Canvass(termsAgo uint64) {
	now := *c.leadership.newest.Load()
	c.leadership.newest.Store(&leaderTerm{now.id, now.term - termsAgo})
	c.pollVoters(motion{Term: now.term, HungAt: math.MaxUint64})
}

// ResetStreams closes the streams to all members, and discards what is on its way here.
func (c *Cluster) ResetStreams() { c.streams.evict(func(peer) bool { return true }) }
