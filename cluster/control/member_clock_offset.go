package control

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

const (
	clockSamples      = 10              // reports per member used to estimate its offset
	wrongClockTimeout = 3 * time.Second // how long a clock must be wrong before the member gives up a role
)

// clocks compares this member's clock with the others'. A late report makes its sender's clock look behind, never ahead.
// So the largest offset among a member's newest reports is the most accurate one, and one stall of this process does not
// look like a wrong clock. Safe for concurrent use.
type clocks struct {
	mu         sync.Mutex
	members    map[string]*memberClock
	wrongSince time.Time // when this clock went out of tolerance; zero: it is correct
}

type memberClock struct {
	incarnation string
	at          int64 // timestamp of the newest report used
	offsets     []time.Duration
}

// observe adds the newest reports of the live members other than self.
func (k *clocks) observe(peers map[string]health.Peer, self string, now time.Time) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.members == nil {
		k.members = map[string]*memberClock{}
	}
	maps.DeleteFunc(k.members, func(id string, _ *memberClock) bool { return !peers[id].Alive })
	for id, p := range peers {
		if id == self || !p.Alive || p.Report.At == 0 {
			continue
		}
		m := k.members[id]
		if m == nil || m.incarnation != p.Report.Incarnation { // a restart may have fixed the clock, so drop the old offsets
			m = &memberClock{incarnation: p.Report.Incarnation}
			k.members[id] = m
		}
		if p.Report.At == m.at {
			continue
		}
		m.at = p.Report.At
		m.offsets = append(m.offsets, p.Offset())
		if len(m.offsets) > clockSamples {
			m.offsets = m.offsets[1:]
		}
	}
	ahead, _ := k.ahead()
	switch {
	case ahead.Abs() <= maxOffset:
		k.wrongSince = time.Time{}
	case k.wrongSince.IsZero():
		k.wrongSince = now
	}
}

// ahead returns how far this clock is ahead of the median of all live members' clocks. It is 0 with fewer than three
// clocks, since there is then no way to tell which is wrong. apart is the difference between the clocks if there are
// exactly two, otherwise 0. k.mu is held.
func (k *clocks) ahead() (ahead, apart time.Duration) {
	offsets := []time.Duration{0}
	for _, m := range k.members {
		offsets = append(offsets, slices.Max(m.offsets))
	}
	slices.Sort(offsets)
	switch {
	case len(offsets) < 2:
		return 0, 0
	case len(offsets) == 2:
		return 0, offsets[1] - offsets[0]
	}
	return -offsets[len(offsets)/2], 0
}

// status returns the results of k.ahead, and whether this clock has been off for at least wrongClockTimeout.
func (k *clocks) status(now time.Time) (ahead, apart time.Duration, wrong bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	ahead, apart = k.ahead()
	return ahead, apart, !k.wrongSince.IsZero() && now.Sub(k.wrongSince) >= wrongClockTimeout
}

// offsets returns how far each other clock is ahead of the median. ahead is how far this clock is ahead.
func (k *clocks) offsets(ahead time.Duration) map[string]time.Duration {
	k.mu.Lock()
	defer k.mu.Unlock()
	list := make(map[string]time.Duration, len(k.members))
	for id, m := range k.members {
		list[id] = slices.Max(m.offsets) + ahead
	}
	return list
}

// clockOff reports whether this member's clock is too far off to enforce deadlines.
func (m *Manager) clockOff() bool {
	ahead, _, _ := m.clocks.status(m.now())
	return ahead.Abs() > maxOffset || m.jumped()
}

// ClockSkew reports whether this member's clock is too far off to act on schedules or deadlines. If there are only two
// clocks, apart is their difference.
func (m *Manager) ClockSkew() (off bool, apart time.Duration) {
	_, apart, _ = m.clocks.status(m.now())
	return m.clockOff(), apart
}

// planClock returns why a leader should give up the leadership because of its clock, or "". ahead and wrong are results
// of clocks.status.
func planClock(s *fsm.State, now time.Time, ahead time.Duration, wrong, jumped bool) string {
	trueSlot := slotAt(now.Add(-ahead))
	switch {
	case jumped: // its process is about to stop
		return "the clock jumped"
	case wrong:
		return "the clock is off"
	case ahead.Abs() > maxOffset && vacant(s, trueSlot): // it cannot grant the lease, so another leader has to
		return "the clock is off and no member holds the lease"
	case trueSlot+chain.Slot(s.Cluster.Slots)+aheadSlots > slotAt(now)+fsm.MaxLease:
		return "the clock is so far behind that it shortens the holder's lease" // see Admit
	}
	return ""
}

// clockController gives up the leadership if the leader's clock jumped or is more than a slot off the median.
type clockController struct {
	*Manager
}

func (*clockController) Name() string { return "clock" }

// Reconcile transfers the leadership if planClock gives a reason.
func (c *clockController) Reconcile(ctx context.Context, s *fsm.State) (time.Duration, error) {
	now := c.now()
	ahead, _, wrong := c.clocks.status(now)
	reason := planClock(s, now, ahead, wrong, c.jumped())
	if reason == "" {
		return 0, nil
	}
	c.log.Warn("giving the leadership away", "reason", reason, "ahead_ms", ahead.Milliseconds())
	ctx, cancel := context.WithTimeout(ctx, 2*proposeTimeout)
	defer cancel()
	peers := c.cluster.Peers()
	to, _ := planLeaderPlacement(s, peers, c.id, 0, now) // the nearest voter may have a wrong clock too
	// A fit node needs no link to a leader if it leads itself, so it comes first while nobody produces.
	if fit := fitVoters(s, peers, c.id); len(fit) > 0 && vacant(s, slotAt(now.Add(-ahead))) {
		to = fit[0]
	}
	if to != "" && c.cluster.TransferLeadership(ctx, to) == nil {
		return 0, nil
	}
	return 0, c.cluster.TransferLeadership(ctx, "")
}
