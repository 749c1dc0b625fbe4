package control

import (
	"time"

	"roundtable/chain"
	"roundtable/fsm"
)

// nodeos pauses itself when it has seen no finalizer vote for a while (6 s by default). There are two cases. If the
// votes of all other finalizers are missing, the pause is justified: this node may be cut off, and its blocks would be
// lost. If only our own finalizer's votes are missing, the member with the active key is simply unavailable. This file
// prevents or ends the second kind of pause, never the first. The same "resume" ends both, so it is sent only while
// others are known to vote.

const (
	// maxVoteAge is the maximum age of the others' newest vote. Votes are polled every 2 s, and are already a second
	// old when read.
	maxVoteAge = 10 // slots
	// maxVoteLag is how far our finalizer's newest vote may lag behind the others'. The lag must be noticed well within
	// nodeos' 6 s.
	maxVoteLag = 3 // slots
	// resumeInterval is the interval between resume calls in and near our windows while our finalizer is not voting.
	// Each call resets nodeos' 6 s timer.
	resumeInterval = 3 * time.Second
	// resumeLeadSlots is how long before one of our windows the resume calls start.
	resumeLeadSlots = 4
)

// voteTimeoutInput is the state of a node that was resumed for its lease.
type voteTimeoutInput struct {
	node           NodeView
	now            chain.Slot
	resumed        time.Time // when we last sent a resume, by our clock
	at             time.Time
	slotIsNear     bool // one of our slots is near, or the schedule is unknown
	pauseScheduled bool // nodeos is scheduled to pause at a block; a resume would cancel that
}

// planVoteTimeout decides whether to resume a node that may produce. pauseReason is why it stays paused, or "".
func planVoteTimeout(in voteTimeoutInput) (resume bool, pauseReason string) {
	n := in.node
	refused := n.Refused.At.After(in.resumed) // nodeos refused to produce since the last resume
	switch {
	case !n.PausedKnown || !n.Paused:
		onlyOwnVoteIsLate := n.ownVoteIsLate(in.now) && n.othersAreVoting(in.now)
		return !in.pauseScheduled && in.slotIsNear && onlyOwnVoteIsLate && in.at.Sub(in.resumed) >= resumeInterval, ""
	case !n.Savanna || !n.Votes.HasOthers || n.othersAreVoting(in.now):
		return true, "" // paused by an operator, or only our own votes are missing
	case refused && !n.Refused.Others: // only our vote is missing, or an operator paused it
		return true, ""
	case refused:
		return false, n.Refused.Reason
	}
	return false, unexplainedPause
}

// unexplainedPause is the placeholder reason until nodeos gives one, at our next slot. It states only what is observed:
// if finality needs our own missing vote, the chain shows no votes at all, although the others do vote.
const unexplainedPause = "it is paused, and its chain shows no recent votes"

// othersAreVoting reports whether the chain has recent votes from other finalizers.
func (n NodeView) othersAreVoting(now chain.Slot) bool {
	return n.Votes.HasOthers && n.Votes.Others+maxVoteAge >= now
}

// ownVoteIsLate reports whether our finalizer has stopped voting while the others continue.
func (n NodeView) ownVoteIsLate(now chain.Slot) bool {
	return n.Votes.Key != "" && n.Votes.Own+maxVoteLag < min(n.Votes.Others, now)
}

// ourSlotWithin reports whether one of our slots is due within the given number of slots, or the schedule is unknown.
func ourSlotWithin(s *fsm.State, now, within chain.Slot) bool {
	for slot := now; slot <= now+within; slot++ {
		if len(s.Round.Schedule) == 0 || ours(s, slot) {
			return true
		}
	}
	return false
}

// SelfPauseReason returns why nodeos has paused itself and is left paused although this member holds the lease, or "".
func (m *Manager) SelfPauseReason() string {
	if r := m.pauseReason.Load(); r != nil {
		return *r
	}
	return ""
}

// skippedSlotReason returns nodeos' reason for skipping one of our slots, while it stays paused; otherwise "".
func (m *Manager) skippedSlotReason() string {
	if why := m.SelfPauseReason(); why != unexplainedPause {
		return why
	}
	return ""
}

// setPauseReason records why nodeos is not producing although it is allowed to; nil clears the reason.
func (m *Manager) setPauseReason(why *string) {
	if why != nil && *why != unexplainedPause {
		m.refusal.Store(why) // pauseReason may change before incidentController reads it
	}
	m.pauseReason.Store(why)
}

// memberWithHigherLIB returns a fit member whose node sees newer final blocks than this one; "" if there is none.
func (m *Manager) memberWithHigherLIB(s *fsm.State) string {
	peers := m.cluster.Peers()
	lib := m.node.View().LIB
	const ahead = 10 // in blocks; a report may be half a second old
	for _, c := range Rank(s, peers, m.now(), false) {
		if c.Fit && c.ID != m.id && peers[c.ID].Report.LIB > lib+ahead {
			return c.ID
		}
	}
	return ""
}
