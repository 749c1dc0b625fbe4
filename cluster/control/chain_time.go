package control

import (
	"time"

	"roundtable/cluster/health"
	"roundtable/fsm"
)

// A member's clock may be wrong. A lone member has no other to compare it with, and the clocks of several can be wrong
// together. So this file checks it against the chain, whose blocks carry their producers' time.

// ChainTimeTolerance is how far clocks may differ before a stored time counts as wrong.
const ChainTimeTolerance = 2 * time.Minute

const (
	// nodeStartTime is how long the nodes get to report a head before the clock is believed without one.
	nodeStartTime = 10 * time.Minute
	// An outage of the cluster that is longer than longOutage may be a jump of the clock. It counts as time that has
	// passed once the clock has run on for outageProbation.
	longOutage      = time.Hour
	outageProbation = 24 * time.Hour
)

// ChainTimeIsNotBehind reports whether a node has reported its head, and no known block is ahead of the clock.
func ChainTimeIsNotBehind(s *fsm.State, peers map[string]health.Peer, now time.Time) bool {
	head := BestHead(s, peers)
	if head == 0 {
		return false
	}
	// A node that was restored or is syncing has an old head, so the blocks in the state count too.
	newest := max(head, s.Final.Slot).UnixMilli()
	for _, b := range s.Backups {
		newest = max(newest, b.Of.HeadTime)
	}
	return newest <= now.Add(ChainTimeTolerance).UnixMilli()
}

// ChainTimeReached returns the latest time that has passed even if the clock is ahead. Whatever is deleted for its age must go
// by this time. It equals now unless the chain stands still, or the cluster has just been down.
func ChainTimeReached(s *fsm.State, peers map[string]health.Peer, now time.Time) time.Time {
	at := now.UnixMilli()
	reached := at
	switch head := BestHead(s, peers); {
	case head != 0:
		reached = min(reached, head.UnixMilli()+ChainTimeTolerance.Milliseconds())
	case now.Sub(time.UnixMilli(s.MajorityStarted())) < nodeStartTime:
		reached = 0
	}
	// A chain's only producer confirms its own clock, but a jump looks like an outage.
	if confirmed := s.Continuity.At; confirmed != 0 {
		reached = min(reached, confirmed+ChainTimeTolerance.Milliseconds()) // the leader has yet to record the outage
	}
	outage := s.Unrecorded
	sinceOutage := at - outage.Until
	if outage.Until-outage.Since > longOutage.Milliseconds() && sinceOutage < outageProbation.Milliseconds() {
		reached = min(reached, outage.Since+max(sinceOutage, 0))
	}
	return time.UnixMilli(reached)
}
