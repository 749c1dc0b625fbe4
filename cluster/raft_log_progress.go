package cluster

import (
	"fmt"
	"time"

	"roundtable/internal/clock"
	"roundtable/internal/logkey"
)

// Gossip shows only that a manager is running, not that it takes part in raft. So each member checks that its own log
// advances, and tells the others if it does not.

// catchUpTimeout is how long a member may be missing an entry that another member has applied.
const catchUpTimeout = 5 * time.Second

// logProgress compares this member's applied index with the highest one among the other members.
type logProgress struct {
	target uint64    // the index that this member has to reach next
	since  time.Time // when another member was first seen at that index
}

// observe notes the indexes that this member and the most advanced one have applied.
func (p *logProgress) observe(own, highest uint64, now time.Time) {
	if own >= min(p.target, highest) {
		p.target = highest
		p.since = now
	}
}

// lagging reports whether the log has been behind for longer than catchUpTimeout.
func (p *logProgress) lagging(now time.Time) bool {
	return now.Sub(p.since) > catchUpTimeout
}

// watchProgress keeps c.overdueIndex, c.quorum and c.liveness up to date, and logs when the log stops or resumes.
func (c *Cluster) watchProgress() {
	var progress logProgress
	stuck := false
	for clock.Sleep(c.ctx, clock.NextTick(tick)) == nil {
		nodes := c.gossip.snapshot()
		c.observeQuorum()
		c.liveness.observe(nodes, c.servers(), c.QuorumSince(), c.cfg.Now())
		var overdue uint64
		own := c.raft.AppliedIndex()
		highest := c.highestApplied(nodes)
		now := time.Now() // read last, so that a wait for the indexes does not count as time to catch up
		progress.observe(own, highest, now)
		if progress.lagging(now) && !c.IsLeader() {
			overdue = progress.target
		}
		c.overdueIndex.Store(overdue)
		problem := c.logProblem()
		switch {
		case problem != "" && !stuck:
			c.log.Error("the raft log does not advance", logkey.Reason, problem)
		case problem == "" && stuck:
			c.log.Info("the raft log advances again")
		}
		stuck = problem != ""
	}
}

// highestApplied returns the highest applied index among the other live members of this group.
func (c *Cluster) highestApplied(nodes map[string]Node) (best uint64) {
	for id, n := range nodes {
		if c.isMember(id) && n.Group == c.streams.groupID() && c.cfg.Now().Sub(n.Seen) < maxReportAge {
			best = max(best, n.Applied)
		}
	}
	return best
}

// logProblem returns why this member's log does not advance, or "".
func (c *Cluster) logProblem() string {
	if failure := c.disk.watch.failure(c.raft.LastIndex()); failure != nil {
		return "it cannot be written: " + failure.Error()
	}
	if id := c.unresolvedRival(); id != "" {
		return "it contradicts the log of " + id
	}
	applied := c.raft.AppliedIndex()
	if applied >= c.overdueIndex.Load() {
		return ""
	}
	if silence, heard := c.lastContact(); !heard || silence > maxReportAge {
		return fmt.Sprintf("no leader has reached its raft port since entry %d; check the firewall and certificates", applied)
	}
	return fmt.Sprintf("it is stuck at entry %d although the leader can reach it; check its disk and network", applied)
}
