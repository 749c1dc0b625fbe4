package control

import (
	"math"
	"slices"
	"time"

	"roundtable/cluster/health"
	"roundtable/fsm"
)

// forkReached returns the id of the running hard fork if its block exists, otherwise 0. Production continues up to that
// block, which would otherwise never be produced, then stops until all nodes have switched.
func forkReached(s *fsm.State, peers map[string]health.Peer) uint64 {
	o, ok := s.HardFork()
	if !ok {
		return 0
	}
	if max(s.LastBlock.Num, s.After.Num) >= o.Roll.Upgrade.AtBlock { // a holder signed it, whatever the reports say
		return o.ID
	}
	for _, part := range o.Current().Assignments {
		p := peers[part.Member]
		sawBlock := part.Ended != 0 && !part.Has(fsm.CauseGivenUp) // the leader may give up before the block
		if sawBlock || (p.Alive && p.Report.Head.Num >= o.Roll.Upgrade.AtBlock) {
			return o.ID
		}
	}
	return 0
}

// forkSwitchTimeout limits how long production stops after the first member has passed a hard fork, so that a member
// that fails to switch cannot block the others.
const forkSwitchTimeout = 30 * time.Second

// membersPastFork returns the members that may produce after a hard fork even though others have not passed it.
func membersPastFork(s *fsm.State, now time.Time) []string {
	o, ok := s.HardFork()
	if !ok {
		return nil
	}
	first := int64(math.MaxInt64)
	for _, part := range o.Current().Assignments {
		if slices.Contains(o.Roll.Done, part.Member) {
			first = min(first, part.Ended)
		}
	}
	if now.Add(-forkSwitchTimeout).UnixMilli() <= first {
		return nil
	}
	return o.Roll.Done
}

// staysBeforeFork reports whether a member is fit only for the old chain, while others may produce on the new one.
func staysBeforeFork(in leaseInput, id string) bool {
	past := membersPastFork(in.state, in.at)
	return len(past) > 0 && !slices.Contains(past, id)
}
