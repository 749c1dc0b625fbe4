package standin

import (
	"fmt"
	"slices"
	"time"
)

// Production pauses while blocks get no votes from our own finalizers, or none from any of the others (B15).

// A block that arrives within voteGrace of the last vote counts as voted on.
const voteGrace = time.Second

type voterGroup struct {
	lastVote   time.Time
	unanswered time.Time // when the first block without a vote arrived; zero if there is none
}

func (g *voterGroup) voted(at time.Time) { *g = voterGroup{lastVote: at} }

func (g *voterGroup) sawBlock(at time.Time) {
	if g.unanswered.IsZero() && at.Sub(g.lastVote) > voteGrace {
		g.unanswered = at
	}
}

func (g *voterGroup) overdue(now time.Time, timeout time.Duration) bool {
	return timeout > 0 && !g.unanswered.IsZero() && now.Sub(g.unanswered) >= timeout
}

func (g *voterGroup) describe(label string) string {
	last := g.lastVote
	if last.IsZero() {
		last = time.Unix(0, 0)
	}
	return fmt.Sprintf(", %s %s, conflict block %s", label, formatTime(last), formatTime(g.unanswered))
}

// missingVotes holds the groups whose votes are overdue. A group that is not overdue is nil.
type missingVotes struct{ ours, others *voterGroup }

func (m missingVotes) any() bool { return m.ours != nil || m.others != nil }

// describe returns the logged reason for not producing (B13), and its timestamps. At least one group must be overdue.
func (m missingVotes) describe() (reason, times string) {
	const ours, others = "last producer vote", "other votes"
	switch {
	case m.others == nil:
		return "no recent votes received from configured producer", m.ours.describe(ours)
	case m.ours == nil:
		return "no recent votes received from others", m.others.describe(others)
	default:
		return "no recent votes", m.ours.describe(ours) + m.others.describe(others)
	}
}

// groupOf requires the caller to hold f.mu.
func (f *finalizers) groupOf(name string) *voterGroup {
	if slices.Contains(f.names, name) {
		return &f.ours
	}
	return &f.others
}

// expectVotes records a new head. Only non-empty groups are expected to vote. The caller holds f.mu.
func (f *finalizers) expectVotes(n *node, now time.Time) {
	arrived := now
	if at := slotStart(n.block.Slot); at.Before(now) {
		arrived = at
	}
	for _, k := range f.active() {
		f.groupOf(k.name).sawBlock(arrived)
	}
}

func (f *finalizers) missing() missingVotes {
	if f == nil {
		return missingVotes{}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	ifOverdue := func(g *voterGroup) *voterGroup {
		hasMember := slices.ContainsFunc(f.active(), func(k finalizerKey) bool { return f.groupOf(k.name) == g })
		if !hasMember || !g.overdue(f.clock.now(), f.timeout) {
			return nil
		}
		copied := *g // votes keep arriving after the lock is released
		return &copied
	}
	return missingVotes{ifOverdue(&f.ours), ifOverdue(&f.others)}
}

func (f *finalizers) forgetUnanswered() {
	if f == nil {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.ours.unanswered, f.others.unanswered = time.Time{}, time.Time{}
}
