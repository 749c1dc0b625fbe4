package operations

import (
	"context"
	"fmt"

	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/fsm"
	"roundtable/internal/downtime"
)

// A cluster with one node has nobody to cover for it. An operator may accept that for an operation, which is then planned
// as if there were no holder.

// askForDowntime returns the refusal that states the cost, unless the request has accepted it.
func askForDowntime(ctx context.Context, s *fsm.State) error {
	if downtime.Accepted(ctx) {
		return nil
	}
	cost := "your slots are missed"
	if s.Cluster.NoProducer {
		cost = "nothing is served"
	}
	return control.Refuse(downtime.ErrUnconfirmed,
		fmt.Sprintf("%s while %s stands still, which on a main net takes minutes", cost, s.OnlyNode()),
		"to accept that, add --yes (API: accept_downtime)")
}

// admitRoll refuses a rolling operation that cannot run, and marks one that may interrupt the only node.
func (m *Coordinator) admitRoll(ctx context.Context, s *fsm.State, roll *fsm.Roll, refusal *fsm.Refusal) error {
	reason := m.mayRoll(s, roll)
	if reason == "" {
		return nil
	}
	if roll.Downtime = true; s.OnlyNode() == "" || m.mayRoll(s, roll) != "" {
		return control.Refuse(refusal, reason, rollHint)
	}
	return askForDowntime(ctx, s)
}

// needsDowntime reports whether a backup can be made only by interrupting the only node.
func (m *Coordinator) needsDowntime(s *fsm.State, t fsm.Task) bool {
	accepted := t
	accepted.Downtime = true
	return s.OnlyNode() != "" && m.cannotTask(s, fsm.KindBackup, t) != "" && m.cannotTask(s, fsm.KindBackup, accepted) == ""
}

// giveUpLease releases the only node's lease for a stop, early in a gap between our windows. The member stays unfit
// until its caller clears that, or it would get the lease back at once.
func (c *stepRunner) giveUpLease(ctx context.Context, j *stepRun) {
	s, _ := c.cluster.View()
	o, _ := s.Operation(j.op)
	if !s.MayInterrupt(o) || !c.lease.Holds(s.Lease) || !farFromOurWindows(s, chain.SlotAt(c.now().UnixMilli()), 1, true) {
		return
	}
	c.lease.SetNodeBusy(true)
	if err := c.lease.Release(ctx, s.Lease, fmt.Sprintf("%s %d stops the only node", o.Kind, o.ID)); err != nil {
		j.say(0, "cannot release the lease yet: "+err.Error())
	}
}
