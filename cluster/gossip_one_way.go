package cluster

import (
	"time"

	"roundtable/internal/clock"
)

// Raft dials host names, but gossip announces one IP address. If that address is wrong or UDP is blocked, the member is
// "deaf": it hears the others only on report streams. That costs nothing at once, but gossip is what finds new members
// and moved ones. So the member warns of it.

const (
	hearingCheckInterval = time.Second
	maxSilentChecks      = 5 // checks without a fresh heartbeat by UDP
)

// watchHearing detects whether this member is deaf. While no heartbeats arrive, it periodically resolves its own host
// name again.
func (c *Cluster) watchHearing() {
	// counts of checks since the last fresh heartbeat
	unheard := 0
	withLeader := 0
	leaderless := 0
	for clock.Sleep(c.ctx, hearingCheckInterval) == nil {
		if c.gossip.hearsAnyone() || (len(c.gossip.addresses()) == 0 && len(c.otherVoters()) == 0) {
			unheard = 0
			withLeader = 0
			leaderless = 0
			c.noGossip.Store(false)
			continue
		}
		// Having a leader proves that raft reaches the others. A brief election does not reset the count.
		if leader, _ := c.Leader(); leader != "" && len(c.otherVoters()) > 0 {
			withLeader++
			leaderless = 0
		} else {
			leaderless++
			if leaderless >= maxSilentChecks {
				withLeader = 0
			}
		}
		c.noGossip.Store(withLeader >= maxSilentChecks)
		unheard++
		if unheard%maxSilentChecks == 0 {
			c.gossip.readvertiseIfMoved(c.ctx)
		}
	}
}

// hearsAnyone reports whether a heartbeat has recently arrived by UDP.
func (g *gossip) hearsAnyone() bool {
	now := g.cfg.Now()
	for _, n := range g.snapshot() {
		if now.Sub(n.packetAt) < maxReportAge {
			return true
		}
	}
	return false
}
