package cluster

import (
	"sync"
	"time"
)

// Without a majority, members cannot commit their progress, and often cannot hear each other. So whoever judges them by
// a time limit must first give them time to catch up. That time must not count from an election: if the leadership
// moves often, it would never end. Instead, every member notes since when the log has worked.

// quorumWatch tracks since when this member has known a leader whose entries commit. Safe for concurrent use.
type quorumWatch struct {
	mu      sync.Mutex
	awaited uint64    // the index that has to commit next
	worked  time.Time // when an awaited index last committed
	began   time.Time // when the first one did after a break
}

// observe notes whether a leader is known, and this member's committed and last indexes.
func (q *quorumWatch) observe(hasLeader bool, committed, last uint64, now time.Time) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !hasLeader || committed < min(q.awaited, last) { // a new leader may have cut off the end of the log
		return
	}
	if q.isBroken(now) {
		q.began = now
	}
	q.awaited = last
	q.worked = now
}

func (q *quorumWatch) isBroken(now time.Time) bool { return now.Sub(q.worked) > noLeaderTimeout }

func (q *quorumWatch) since(now time.Time) time.Time {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.isBroken(now) {
		return now
	}
	return q.began
}

// QuorumSince returns since when this member has been part of a majority that commits entries, whoever led it. An
// ordinary election is no break. Without such a majority it returns the current time, so that no wait advances.
func (c *Cluster) QuorumSince() time.Time { return c.quorum.since(c.cfg.Now()) }

func (c *Cluster) observeQuorum() {
	leader, _ := c.Leader()
	c.quorum.observe(leader != "", c.raft.CommitIndex(), c.raft.LastIndex(), c.cfg.Now())
}
