package control

import (
	"context"
	"time"

	"roundtable/fsm"
	"roundtable/internal/logkey"
)

// A leader that receives no reports considers all other members unfit, so it can neither replace a holder nor plan an
// operation. If gossip is blocked everywhere, the next leader is no better. So each leader waits before stepping down:
// just long enough to take the lease if nobody holds it, and much longer otherwise.
const (
	noGossipTenureVacant = (firstReportWaitSlots + graceSlots) * slotTime
	noGossipTenure       = 20 * time.Second
)

// noGossipLeader transfers the leadership if this member receives no gossip; it runs only while this member leads.
type noGossipLeader struct {
	*Manager
	since time.Time // when it became the leader, or last tried to step down
}

func (*noGossipLeader) Name() string { return "deaf" }

// Reconcile transfers the leadership to the voter that is ready first.
func (c *noGossipLeader) Reconcile(ctx context.Context, s *fsm.State) (time.Duration, error) {
	address := c.cluster.Peers()[c.id].Report.DeafAt
	tenure := noGossipTenure
	if !c.first.NoProducer && vacant(s, c.slotNow()) {
		tenure = noGossipTenureVacant
	}
	if address == "" || c.now().Sub(c.since) < tenure {
		return 0, nil
	}
	c.since = c.now()
	c.log.Warn("giving the leadership away", logkey.Reason, "no gossip arrives at "+address)
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	return 0, c.cluster.TransferLeadership(ctx, "")
}
