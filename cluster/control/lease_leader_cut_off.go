package control

import (
	"context"
	"errors"
	"slices"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
	"roundtable/internal/logkey"
)

// Only the leader grants the lease, and only by the reports that it receives itself. Raft keeps it in office as long as
// it has a majority, even if a broken link or a firewall separates it from the last usable node. So a leader under
// which nobody produces passes the leadership on if another leader might do better. That cannot affect safety.

const (
	// cutOffTenure is the shortest time between attempts. It lets a new leader grant the lease first.
	cutOffTenure = noGossipTenureVacant
	// The attempts become rarer as the outage grows, up to these intervals.
	maxCutOffTenure   = 8 * time.Second
	maxHopelessTenure = time.Minute // if nothing suggests that the member runs
	// maxUnusedLeases is how many leases in a row may expire without any extension reaching this leader.
	maxUnusedLeases = 2
)

// cutOffLeader transfers the leadership if this member lacks contact with the members that could produce; it runs only
// while this member leads.
type cutOffLeader struct {
	*Manager
	since      time.Time // when it became the leader
	tried      time.Time // when it last tried to step down; zero if never
	firstEpoch uint64    // of the lease when it became the leader
}

func newCutOffLeader(m *Manager, since time.Time) *cutOffLeader {
	s, _ := m.cluster.View()
	return &cutOffLeader{Manager: m, since: since, firstEpoch: s.Lease.Epoch}
}

func (*cutOffLeader) Name() string { return "cut off" }

// Reconcile tries the targets of plan in turn, until one of them leads.
func (c *cutOffLeader) Reconcile(ctx context.Context, s *fsm.State) (time.Duration, error) {
	targets, reason := c.plan(s)
	if len(targets) == 0 {
		return 0, nil
	}
	var err error
	for _, to := range targets {
		if err = c.transfer(ctx, to); err == nil {
			c.log.Warn("giving the leadership away", logkey.Reason, reason)
			break
		}
	}
	c.tried = c.now()
	if err != nil { // the usual cause is a dead member, which has its own alert
		c.log.Debug("keeping the leadership for now", logkey.Err, err)
	}
	return 0, nil
}

func (c *cutOffLeader) transfer(ctx context.Context, to string) error {
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	err := c.cluster.TransferLeadership(ctx, to)
	if errors.Is(ctx.Err(), context.Canceled) { // losing the leadership cancels ctx
		return nil
	}
	return err
}

// plan returns the members to offer the leadership to, and why. The last one may be "", for any voter.
//
// A member that the leader does not hear comes first: if only its gossip is blocked, no other leader would hear it.
func (c *cutOffLeader) plan(s *fsm.State) (targets []string, reason string) {
	now := c.now()
	peers := c.cluster.Peers()
	led := now.Sub(c.since)
	waited := min(led, now.Sub(c.tried))
	if waited < cutOffTenure {
		return nil, ""
	}
	if c.unusedLeases(s) >= maxUnusedLeases {
		return []string{""}, "the holders' extensions do not reach this member"
	}
	unheld := vacant(s, slotAt(now)) && now.Sub(timeOf(s.Lease.Last)) >= cutOffTenure
	if !unheld && !c.holderJustFailed(s, now) {
		return nil, ""
	}
	if waitsOnPurpose(s, peers, c.decision.Load(), now) {
		return nil, ""
	}
	tenure := now.Sub(lastChange(s)) / 4
	missing := unreachedSigners(s, peers, c.id)
	if len(missing) == 0 || waited < min(tenure, maxCutOffTenure) {
		return nil, ""
	}
	targets = missing
	mayRun := func(id string) bool { return peers[id].Alive || peers[id].Listed }
	if slices.ContainsFunc(missing, mayRun) || (unheld && led >= maxHopelessTenure) {
		targets = append(targets, "")
	}
	return targets, "nobody produces, and this member has no contact with " + missing[0]
}

// unusedLeases counts the leases that have expired since this member became the leader, or last received an extension.
func (c *cutOffLeader) unusedLeases(s *fsm.State) int {
	used := c.firstEpoch
	if e := c.admitted.Load(); e != nil {
		used = max(used, e.Epoch)
	}
	count := 0
	for _, l := range slices.Backward(s.Past) {
		if l.Epoch <= used || l.Released {
			break
		}
		count++
	}
	return count
}

// holderJustFailed reports whether this leader has just granted the lease to a member that had released it moments
// before. A member whose signer is dead looks fit, so it keeps getting the lease if no other member does.
func (c *cutOffLeader) holderJustFailed(s *fsm.State, now time.Time) bool {
	if s.Lease.Epoch <= c.firstEpoch || now.Sub(timeOf(s.Lease.First)) > successorCooldown {
		return false
	}
	for _, l := range slices.Backward(s.Past) {
		if timeOf(s.Lease.First).Sub(timeOf(l.Last)) > successorCooldown {
			return false
		}
		if l.Holder == s.Lease.Holder {
			return l.Released
		}
	}
	return false
}

// waitsOnPurpose reports whether the lease is vacant for a reason that contact with more members would not remove. That
// includes the limited wait for nodes that are starting, which every new leader would begin again.
func waitsOnPurpose(s *fsm.State, peers map[string]health.Peer, d *leaseDecision, now time.Time) bool {
	slot := slotAt(now)
	if isYielded(s, slot) || ExplainOutsideProducer(s, peers, slot) != "" || recoveryWaitReason(s, slot) != "" {
		return true
	}
	return d != nil && d.coldStart && unrecordedBlocksReason(s, peers, BestHead(s, peers)) == ""
}

// lastChange returns when the lease ended or a manager last started, whichever is later.
func lastChange(s *fsm.State) time.Time {
	last := s.Lease.Last
	for _, m := range s.Members {
		last = max(last, chain.SlotAt(m.Started))
	}
	return timeOf(last)
}

// unreachedSigners returns the other members that may sign, but whose reports do not arrive here or whose logs do not
// advance. A member that reports a stalled disk would be no better under another leader.
func unreachedSigners(s *fsm.State, peers map[string]health.Peer, self string) []string {
	return slices.DeleteFunc(s.MemberIDs(), func(id string) bool {
		m := s.Members[id]
		p := peers[id]
		if id == self || !m.MaySign() {
			return true
		}
		if !p.Alive {
			return false
		}
		followsLog := p.Report.Incarnation == m.Incarnation && p.Report.LogProblem == ""
		return followsLog || p.Report.Stalled
	})
}
