package cluster

import (
	"context"
	"errors"
	"time"

	"roundtable/internal/logkey"
)

// A follower that is catching up may reach an old state in which the current leader was removed or had no vote. It then
// rejects that leader, and so never gets the later entry that admitted the leader. It cannot trust a removed member to
// supply that entry, so another voter has to lead.

// minStepAsideInterval limits how often followers can make one member give up the leadership.
const minStepAsideInterval = 10 * time.Minute

// refusedWith reports whether a peer refused a stream for the given reason.
func refusedWith(err, reason error) bool {
	refused, ok := errors.AsType[*refusedError](err)
	return ok && refused.reason == reason.Error()
}

// stepAside transfers the leadership if a follower rejects this leader. Only manageMembership calls it.
func (c *Cluster) stepAside(ctx context.Context, nodes map[string]Node) {
	follower := c.transport.rejectedBy.Swap(nil)
	if follower == nil || time.Since(c.steppedAsideAt) < minStepAsideInterval {
		return
	}
	for _, s := range c.otherVoters() {
		if s.ID == *follower || !nodes[string(s.ID)].Alive || (c.transferHere(ctx, string(s.ID)) != nil && ctx.Err() == nil) {
			continue
		}
		c.steppedAsideAt = time.Now()
		c.log.Info("leadership transferred: a follower has not seen this member's admission yet", logkey.Peer, string(*follower))
		return
	}
}
