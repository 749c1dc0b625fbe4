package control

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// maxHandoffDelay is how late a planned handoff may start. After that it is skipped, since it would surprise the
// operator.
const maxHandoffDelay = 3 * time.Minute

// scheduledHandoffLeader starts planned handoffs when they are due; it runs only while this member leads.
type scheduledHandoffLeader struct {
	*Manager
}

func (*scheduledHandoffLeader) Name() string { return "planned handoffs" }

func (c *scheduledHandoffLeader) Reconcile(ctx context.Context, s *fsm.State) (time.Duration, error) {
	nextRun := resync
	now := c.now()
	var errs error
	for _, id := range slices.Sorted(maps.Keys(s.Handoffs)) {
		h := s.Handoffs[id]
		if wait := time.UnixMilli(h.At).Sub(now); wait > 0 {
			nextRun = min(nextRun, wait)
			continue
		}
		if c.clockOff() {
			continue
		}
		if fire, ok := planScheduledHandoff(s, c.cluster.Peers(), id, c.cluster.QuorumSince(), now); ok {
			errs = errors.Join(errs, Propose(ctx, c.cluster, fire, ""))
			s, _ = c.cluster.View()
		}
	}
	return nextRun, errs
}

// planScheduledHandoff decides whether a due handoff starts, is skipped, or waits until it is unblocked.
func planScheduledHandoff(
	s *fsm.State, peers map[string]health.Peer, id string, quorumSince, now time.Time,
) (fsm.FireHandoff, bool) {
	h := s.Handoffs[id]
	deadline := time.UnixMilli(h.At).Add(maxHandoffDelay)
	to, err := handoffTarget(s, peers, h.To, now)
	reason := HandoffBlocker(s, to)
	_, known := s.Members[h.To]
	_, parent := handoffInProgress(s)
	start := NewHandoff(to, h.When, parent, now)
	start.Vacant = stranded(s, peers, now)
	switch {
	case h.To != "" && !known:
		return fsm.FireHandoff{ID: id, Skip: h.To + " is no longer a member"}, true
	case h.To != "" && h.To == s.Lease.Holder && s.Lease.Open():
		return fsm.FireHandoff{ID: id, Skip: h.To + " was already the holder"}, true
	case reason != "":
		reason += " was under way"
	case vacant(s, slotAt(now)) && !start.Vacant:
		reason = "no member could sign"
	case s.Lease.Open() && now.Sub(timeOf(s.Lease.First)) < Fresh: // after an outage, the first block makes all reports outdated
		reason = "the lease had only just moved"
	case err != nil:
		reason = err.Error()
	}
	switch {
	case now.After(deadline):
		if quorumSince.After(deadline) {
			reason = "the cluster had no leader at that time"
		}
		reason = cmp.Or(reason, "it could not be started in time")
		return fsm.FireHandoff{ID: id, Skip: fmt.Sprintf("it was due at %s: %s", chain.UTC(h.At), reason)}, true
	case reason != "":
		return fsm.FireHandoff{}, false
	}
	return fsm.FireHandoff{ID: id, Start: &start}, true
}

// HandoffBlocker names the running operation that blocks a handoff, such as "restart 7", or returns "". to is the
// target, or "" for any member.
func HandoffBlocker(s *fsm.State, to string) string {
	for _, o := range s.RunningOperations() {
		if o.Handoff != nil {
			return fmt.Sprintf("%s %d", o.Kind, o.ID)
		}
	}
	if t := s.SnapshotPause; t.Member == to && t.Long && t.Active(time.Now().UnixMilli()) {
		return "the chain snapshot of " + to
	}
	o, busy := s.OperationStopping(to)
	if !busy {
		o, busy = s.OperationPausing(to)
	}
	if !busy {
		return ""
	}
	return fmt.Sprintf("%s %d", o.Kind, o.ID)
}
