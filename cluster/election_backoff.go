package cluster

import (
	"time"

	"roundtable/internal/backoff"
	"roundtable/internal/clock"
	"roundtable/internal/logkey"
)

// maxElectionFactor caps the election timeout's growth; the default cap is 2.4 s.
const maxElectionFactor = 8

// planElectionTimeout doubles the timeout with each term since the last one that had a leader.
func planElectionTimeout(base time.Duration, term, lastTermWithLeader uint64) time.Duration {
	return backoff.Delay(base, maxElectionFactor*base, int(term-lastTermWithLeader))
}

// backOffElections increases the election timeout while elections keep failing. A vote takes three synced writes on
// each side, and if those outlast a fixed timeout, no election ever succeeds. Terms rise only while a majority
// responds, so a partition does not increase the timeout.
func (c *Cluster) backOffElections() {
	lastTermWithLeader := c.raft.CurrentTerm()
	for clock.Sleep(c.ctx, clock.NextTick(tick)) == nil {
		term := c.raft.CurrentTerm()
		if leader, _ := c.raft.LeaderWithID(); leader != "" {
			lastTermWithLeader = term
		}
		conf := c.raft.ReloadableConfig()
		want := planElectionTimeout(c.cfg.Election, term, lastTermWithLeader)
		if conf.HeartbeatTimeout == infiniteTimeout || conf.ElectionTimeout == want {
			continue
		}
		conf.ElectionTimeout = want
		if err := c.raft.ReloadConfig(conf); err != nil {
			c.log.Warn("cannot change the election timeout", logkey.Err, err)
		}
	}
}
