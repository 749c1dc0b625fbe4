package cluster

import (
	"math"
	"testing"
)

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

// NewIssuer creates a CA, and returns a function that issues a member's credentials.
func NewIssuer(t testing.TB) func(id string) Credentials {
	authority := newCA(t)
	return func(id string) Credentials { return authority.credentials(t, id) }
}

// AppendEncoded appends an entry without any check, as an older program would have.
func (c *Cluster) AppendEncoded(entry []byte) error { return c.raft.Apply(entry, 0).Error() }
