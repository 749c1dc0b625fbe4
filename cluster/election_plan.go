package cluster

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// This file contains the decision logic for elections that the holder starts [L15]. election.go acts on the decisions.

// motion is the holder's proposal to replace a term's leader, which is silent or has a hung disk.
type motion struct {
	Term uint64 `json:"term"`
	// HungAt is the leader's last index when it reported a hung disk, or 0 if it reported none.
	HungAt uint64 `json:"hung_at,omitempty"`
	// Stand nominates the receiver as a candidate. The receiver should campaign if it agrees and its log reaches this
	// position, since a majority would then vote for it. If Stand is nil, the motion is only a poll.
	Stand *position `json:"stand,omitempty"`
}

func (m motion) asNomination(log position) motion {
	m.Stand = &log
	return m
}

// motionReply is a member's answer to a motion. The zero value means no. Stood means that it started an election.
type motionReply struct {
	Agrees bool     `json:"agrees,omitempty"` // it would vote or campaign
	Stood  bool     `json:"stood,omitempty"`
	Log    position `json:"log"`
}

// voterState is a member's own state, used to evaluate a motion.
type voterState struct {
	term         uint64
	state        raft.RaftState
	log          position
	votes        bool // it is a voter, and is not catching up after losing its log
	diskHung     bool // its own disk hangs
	diskWorks    bool // its own disk has just completed a write
	leaderSilent bool // it has not heard from a leader within the leader lease
}

// supports reports whether this member's own observations confirm the motion. An entry beyond HungAt shows that the
// leader's disk works again.
func (e voterState) supports(m motion) bool {
	return e.term == m.Term && (e.leaderSilent || (m.HungAt > 0 && e.log.Index <= m.HungAt))
}

// replyTo returns this member's reply. A vote must be written to disk, so a member with a hung disk cannot vote. If the
// leader's disk hangs, all disks may be hanging, so each member must prove that its own works.
func (e voterState) replyTo(m motion) motionReply {
	diskInDoubt := e.diskHung || (m.HungAt > 0 && !e.diskWorks)
	if !e.supports(m) || !e.votes || diskInDoubt || e.state == raft.Leader {
		return motionReply{}
	}
	return motionReply{Agrees: true, Log: e.log}
}

// isNominatedBy reports whether the motion nominates the member that gave this reply.
func (s motionReply) isNominatedBy(m motion) bool {
	return s.Agrees && m.Stand != nil && s.Log.compare(*m.Stand) >= 0
}

// isAheadOfNominee reports whether the holder should campaign because its log is ahead of its nominee's. A leader that
// recovers just after the nomination may replicate one more entry to the holder alone. With three voters, that leader
// and the holder then both reject the nominee, but the nominee would vote for the holder. With more voters, the nominee
// may still win.
func (e voterState) isAheadOfNominee(candidate motionReply, term uint64, voters int) bool {
	canStand := e.votes && !e.diskHung && e.state == raft.Follower
	inNomineesTerm := candidate.Stood && e.term == term+1
	hasLongerLog := e.log.Term == term && e.log.compare(candidate.Log) > 0
	return voters == 3 && canStand && inNomineesTerm && hasLongerLog
}

// compare orders logs as raft does when it votes.
func (p position) compare(o position) int {
	return cmp.Or(cmp.Compare(p.Term, o.Term), cmp.Compare(p.Index, o.Index))
}

// chooseCandidate returns a member that a majority of the voters would vote for, or "". The holder is the last choice,
// because it would have to pass the leadership on [L14].
func chooseCandidate(replies map[string]motionReply, voters int, holder string) string {
	chosen := ""
	for _, id := range slices.Sorted(maps.Keys(replies)) {
		votes := 0
		for _, s := range replies {
			if s.Agrees && replies[id].Log.compare(s.Log) >= 0 {
				votes++
			}
		}
		if replies[id].Agrees && votes > voters/2 && (chosen == "" || chosen == holder) {
			chosen = id
		}
	}
	return chosen
}

// canNominateAtOnce reports whether the first request can already be a nomination, which saves a round trip: only one
// member is polled, and it forms a majority with the holder.
func canNominateAtOnce(holder motionReply, asked, voters int) bool {
	return holder.Agrees && asked == 1 && voters/2 < 2
}

// hangThreshold is how long a write may be pending before it counts as hung.
func hangThreshold(leaderLease time.Duration) time.Duration { return leaderLease / 2 }

// minCommitTimeout is the minimum time that a leader gets to commit a lease extension: 360 ms by default.
func minCommitTimeout(leaderLease time.Duration) time.Duration { return leaderLease * 3 / 2 }
