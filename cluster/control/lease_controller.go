package control

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"roundtable/chain"
	"roundtable/fsm"
	"roundtable/internal/logkey"
)

// leaseController grants the lease; it runs only while this member leads.
type leaseController struct {
	*Manager
	since   chain.Slot
	logged  string
	lease   fsm.Lease // as of the previous run
	changed time.Time // when the lease last changed; zero if it has not under this leader
}

func (*leaseController) Name() string { return "lease" }

func (c *leaseController) Reconcile(ctx context.Context, s *fsm.State) (time.Duration, error) {
	in := c.leaseInput(s)
	in.since = c.since
	if c.lease.Epoch != 0 && c.lease != s.Lease {
		c.changed = in.at
	}
	c.lease = s.Lease
	in.mayExtend = !overdue(in, c.changed) || leaderLogIsSlow(in, c.admitted.Load())
	in.leader = c.id
	d := planLease(in)
	c.recordReason(d)
	if c.oldGroupResumed(in) {
		return 0, Propose(ctx, c.cluster, fsm.Yield{Reason: "the lost members, or another node, signed after the recovery"}, "")
	}
	if yield, ok := planFirstYield(in); ok {
		return 0, Propose(ctx, c.cluster, yield, "")
	}
	if p := in.peers[s.Lease.Holder]; d.grant == nil && p.Alive && predatesRelease(s, s.Lease.Holder, p.Report) {
		return reportPollInterval, nil // the next report does not wake this controller
	}
	if d.grant == nil {
		return untilOverdue(in), nil
	}
	// A hanging proposal must not delay the next decision: give it a second, then re-evaluate.
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	var grant fsm.Command = *d.grant
	if d.handoff != 0 {
		grant = fsm.GrantHandoff{Grant: *d.grant, Operation: d.handoff, Deadline: in.at.Add(startTimeout).UnixMilli()}
	}
	err := Propose(ctx, c.cluster, grant, "")
	if err == nil {
		c.incidents.recordLeaderless(s.Lease, c.since, d.grant.First)
	}
	return untilOverdue(in), err
}

func (m *Manager) leaseInput(s *fsm.State) leaseInput {
	in := leaseInput{state: s, peers: m.cluster.Peers(), at: m.now(), chainMayExist: m.chainMayExist}
	m.clocks.observe(in.peers, m.id, in.at) // measure the clocks from every report that planLease uses
	in.ahead, in.skew, _ = m.clocks.status(in.at)
	in.offsets = m.clocks.offsets(in.ahead)
	in.clockUnchecked = len(in.offsets) == 0 && m.cluster.HasOtherVoters()
	in.now = slotAt(in.at)
	in.mayExtend = !overdue(in, time.Time{})
	in.quorumSince = slotAt(m.cluster.QuorumSince())
	in.jumped = m.jumped() // call only after reading the clock
	return in
}

// recordReason stores the decision for the status, and logs each new reason for not granting the lease. Reasons are
// compared without their numbers, since some change every slot.
func (c *leaseController) recordReason(d leaseDecision) {
	c.decision.Store(&d)
	if d.grant == nil && d.cause != LeaseHeld && WithoutNumbers(d.reason) != c.logged {
		c.log.Info("lease not granted", logkey.Reason, d.reason)
	}
	c.logged = WithoutNumbers(d.reason)
}

// WithoutNumbers removes all digits from a string.
func WithoutNumbers(text string) string {
	return strings.Map(func(r rune) rune {
		if r >= '0' && r <= '9' {
			return -1
		}
		return r
	}, text)
}

var errJumped = errors.New("the leader's clock jumped, so it no longer grants or extends the lease")

// Admit checks a command on the leader right before it is appended. A range that ends more than MaxLease slots from now
// is clamped, not refused, so that a holder whose clock runs a little ahead keeps its lease [L6]. A member whose
// version cannot read the whole log is refused.
func (m *Manager) Admit(c fsm.Command) (fsm.Command, error) {
	limit := m.slotNow() + fsm.MaxLease
	switch c.(type) {
	case fsm.Extend, fsm.Grant, fsm.Transfer, fsm.Reclaim, fsm.GrantHandoff:
		if m.jumped() {
			return nil, errJumped // the next leader will accept the command; a release needs no clock
		}
	}
	switch v := c.(type) {
	case fsm.Extend:
		v.Last = min(v.Last, limit)
		m.admitted.Store(&v)
		return v, nil
	case fsm.Grant:
		v.Last = min(v.Last, max(limit, v.First))
		return v, nil
	case fsm.GrantHandoff:
		v.Grant.Last = min(v.Grant.Last, max(limit, v.Grant.First))
		return v, nil
	case fsm.Transfer:
		v.Last = min(v.Last, max(limit, v.Signed+1))
		return v, nil
	case fsm.Reclaim:
		if v.Grant != nil {
			g := *v.Grant
			g.Last = min(g.Last, max(limit, g.First))
			v.Grant = &g
		}
		return v, nil
	case fsm.PutMember:
		if has := v.Member.EntryVersion; has < fsm.Floor {
			problem := fmt.Sprintf("%q supports entry version %d, members need %d", v.Member.ID, has, fsm.Floor)
			return nil, Refuse(fsm.ErrTooOld, problem, fsm.ErrTooOld.Hint)
		}
	}
	return c, nil
}
