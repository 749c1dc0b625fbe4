package operations

import (
	"context"
	"fmt"
	"slices"

	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/cluster/serving"
	"roundtable/fsm"
)

// In a cluster with one node, no other node can take over. An operator may accept the downtime for an operation,
// which is then planned as if there were no holder. The same consent allows stopping a relay with a capability that no
// other relay has (serving.go).

// ErrDowntime is returned for an operation that needs consent to downtime. Its message states the cost.
var ErrDowntime = &fsm.Refusal{Rule: "operation.downtime", Message: "no other node can cover for this one"}

// snapshotConsentHint explains how to enable local chain snapshots on an irreplaceable member, and what they cost.
func snapshotConsentHint(m fsm.Member) string {
	cost := "missed slots"
	if m.Relay {
		cost = "downtime"
	}
	return "to take snapshots at the cost of " + cost + ", set node.snapshot_accept_downtime = true"
}

// isIrreplaceable reports whether no other member could ever cover for this one.
func (m *Coordinator) isIrreplaceable(s *fsm.State) bool {
	return s.OnlyNode() == m.id || serving.Unique(s, m.cluster.Peers(), m.id) != ""
}

// askForDowntime returns a refusal that states the cost of stopping the members, unless the request accepts the
// downtime. An empty list means all members.
func (m *Coordinator) askForDowntime(terms RequestOptions, s *fsm.State, members ...string) error {
	if terms.AcceptDowntime {
		return nil
	}
	id := s.OnlyNode()
	cost := "your slots are missed"
	if id == "" {
		if !slices.ContainsFunc(members, func(id string) bool { return id != "" }) {
			members = s.MemberIDs()
		}
		p := m.planView(s, fsm.Operation{})
		id = p.firstUnique(members)
		cost = "no other node offers " + p.uniqueService(id)
	} else if s.Cluster.NoProducer {
		cost = "nothing is served"
	}
	return control.Refuse(ErrDowntime,
		fmt.Sprintf("%s while %s is unavailable, which on mainnet takes minutes", cost, id),
		"to accept that, add --yes "+apiConsentHint("accept_downtime"))
}

// apiConsentHint completes a hint with how to give consent through the API.
func apiConsentHint(name string) string {
	return fmt.Sprintf("(API: %s in the JSON body, or ?%[1]s=true on a /v1 route)", name)
}

// mayAskForDowntime reports whether some member can be stopped only with an operator's consent.
func (m *Coordinator) mayAskForDowntime(s *fsm.State) bool {
	return s.OnlyNode() != "" || m.planView(s, fsm.Operation{}).firstUnique(s.MemberIDs()) != ""
}

// retryCheck retries a check of the members' reports until it passes or every live member has had time to report again.
func (m *Coordinator) retryCheck(ctx context.Context, check func(*fsm.State) error) error {
	return control.Recheck(ctx, control.Fresh, func() error {
		s, _ := m.cluster.View()
		return check(s)
	})
}

// admitRoll refuses a rolling operation that cannot run, and sets roll.Downtime if it may interrupt an irreplaceable
// node.
func (m *Coordinator) admitRoll(ctx context.Context, roll *fsm.Roll, terms RequestOptions, refusal *fsm.Refusal) error {
	return m.retryCheck(ctx, func(s *fsm.State) error {
		roll.Downtime = false
		reason := m.rollRequestBlocker(s, roll)
		if reason == "" {
			return nil
		}
		if !m.mayAskForDowntime(s) {
			return control.Refuse(refusal, reason, rollHint)
		}
		roll.Downtime = true
		reason = m.rollRequestBlocker(s, roll)
		if reason != "" {
			return control.Refuse(refusal, reason, rollHint)
		}
		return m.askForDowntime(terms, s, roll.Members...)
	})
}

// needsDowntime reports whether a backup requires interrupting an irreplaceable node.
func (m *Coordinator) needsDowntime(s *fsm.State, t fsm.Task) bool {
	accepted := t
	accepted.Downtime = true
	return m.mayAskForDowntime(s) && m.taskBlocker(s, fsm.KindBackup, t) != "" &&
		m.taskBlocker(s, fsm.KindBackup, accepted) == ""
}

// giveUpLease releases the lease early in a gap between our windows, so that the only node can stop. The member stays
// unfit until the caller clears the busy flag; otherwise it would get the lease right back.
func (c *stepRunner) giveUpLease(ctx context.Context, j *stepRun) {
	s, _ := c.cluster.View()
	o, _ := s.Operation(j.op)
	if !s.MayInterrupt(o) || !c.lease.Holds(s.Lease) || !farFromOurWindows(s, chain.SlotAt(c.now().UnixMilli()), 1, true) {
		return
	}
	c.lease.SetNodeBusy(true)
	if err := c.lease.Release(ctx, s.Lease, fsm.ReleaseStop, fmt.Sprintf("%s %d stops the only node", o.Kind, o.ID)); err != nil {
		j.report(0, "cannot release the lease yet: "+err.Error())
	}
}
