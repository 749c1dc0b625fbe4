package cluster

import (
	"context"
	"time"

	"roundtable/fsm"
	"roundtable/internal/clock"
)

// Insist is like Propose, but for the holder's lease extension, which is idempotent [L15]. It resends the command as
// soon as a new leader is known, so a refusal may mean that an earlier attempt took effect.
//
// If the command is still unanswered after timeout, and the leader's disk hangs, the holder starts an election. timeout
// may be zero or negative, since each leader gets at least 1.5 times Config.LeaderLease to respond. No election is
// started while the lease is fixed (fsm.Cluster.FixedLease).
func (c *Cluster) Insist(ctx context.Context, cmd fsm.Command, timeout time.Duration) error {
	start := time.Now()
	_, err := c.propose(ctx, cmd, "", true, func(ctx context.Context, s leaderState, e fsm.Entry) (uint64, error) {
		ctx, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		go func() {
			if c.leadership.awaitOther(ctx, s.leader) {
				cancel(errNoLongerNeeded)
			}
		}()
		wait := max(max(timeout, 0)-time.Since(start), minCommitTimeout(c.cfg.LeaderLease))
		go c.watchDisk(ctx, s.leader, time.Now().Add(wait))
		return c.submit(ctx, s, e)
	})
	return err
}

// awaitOther waits until a leader other than the given one is known. It returns false if ctx ends first.
func (l *leadership) awaitOther(ctx context.Context, leader string) bool {
	for {
		s, changed := l.now.Watch()
		if s.leader != "" && s.leader != leader {
			return true
		}
		select {
		case <-ctx.Done():
			return false
		case <-changed:
		}
	}
}

// watchDisk tries to replace a leader whose disk hangs, starting at due and until ctx ends. It asks the leader about
// its disk, because a command lost on its way to a healthy leader also goes unanswered. It asks early, so that the
// answer arrives by due.
func (c *Cluster) watchDisk(ctx context.Context, leader string, due time.Time) {
	wait := time.Until(due) - hangThreshold(c.cfg.LeaderLease)
	for ; clock.Sleep(ctx, wait) == nil; wait = voterPollInterval {
		if !c.disk.proven() {
			poke(c.disk.writeNow) // test our own disk before calling for an election
		}
		m := motion{Term: c.raft.CurrentTerm()}
		m.HungAt = c.queryHungIndex(leader)
		if m.HungAt == 0 {
			continue
		}
		if clock.Sleep(ctx, time.Until(due)) != nil {
			return
		}
		select {
		case c.hungMotions <- m:
		case <-ctx.Done():
		}
	}
}

// queryHungIndex returns the leader's last index if it reports a hung disk, otherwise 0. On error it returns 0 too: a
// silent leader is replaced by an ordinary election.
func (c *Cluster) queryHungIndex(leader string) uint64 {
	if leader == c.cfg.ID {
		return c.hungAt()
	}
	if s, _ := c.View(); !c.supportsMotions(s, leader) {
		return 0
	}
	ctx, cancel := context.WithTimeout(c.ctx, responseTimeout)
	defer cancel()
	resp, _ := c.call(ctx, leader, request{Op: opHung})
	return resp.Index
}

// hungAt returns this member's last index if a raft write is hanging, otherwise 0.
func (c *Cluster) hungAt() uint64 {
	index := c.raft.LastIndex()
	if c.disk.watch.pendingFor() < c.disk.limit {
		return 0
	}
	return index
}
