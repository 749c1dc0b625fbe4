package operations

import (
	"fmt"
	"slices"
	"time"

	"roundtable/cluster/health"
	"roundtable/fsm"
)

// An operation must not get stuck. A step's deadline allows for slow work, and may be hours away, so the leader gives
// up much sooner on a member that cannot work at all. The same rules apply to every step of every operation.

const (
	// silenceLimit is how long a member may be silent. A restarted manager is back by then.
	silenceLimit = time.Minute
	// forkSilenceLimit replaces silenceLimit once other members are past a hard fork, because production is stopped
	// during that wait.
	forkSilenceLimit = 15 * time.Second
	// holderLimit is how long a step may wait for its member to stop being the holder.
	holderLimit = 30 * time.Second
)

// unavailableReason returns why an operation stops waiting for a member, or "". standbySince is when the operation
// began to need that member as a standby, in Unix ms; 0 if it does not.
func (p *planView) unavailableReason(id string, standbySince int64) string {
	if p.awaitsRepair(id) {
		return "has a node that cannot load its data"
	}
	limit := silenceLimit
	if p.step.Name == fsm.StepFork {
		limit = forkSilenceLimit
	}
	if p.at.Sub(p.peers[id].Seen) > limit && p.at.Sub(p.since) > limit && !p.isBeyondCutLink(id) {
		return fmt.Sprintf("has not reported for %s", limit)
	}
	if id != p.holder || standbySince == 0 || p.snapshotWaitReason() != "" { // after a snapshot, production may return
		return ""
	}
	since := max(standbySince, p.state.Lease.First.UnixMilli(), p.snapshotWaitDeadline()-fsm.PlanTime)
	if _, moving := p.state.HandoffOf(id); !moving && p.millis() > since+holderLimit.Milliseconds() {
		return "has become the holder"
	}
	return ""
}

// isBeyondCutLink reports whether another voter has the link with a member that the leader lacks. A new leader may not
// have heard such a member for long, although it works. The leadership is about to move then [L14].
func (p *planView) isBeyondCutLink(id string) bool {
	return !p.peers[id].Linked && slices.ContainsFunc(p.state.MemberIDs(), func(other string) bool {
		return !p.state.Members[other].Nonvoter && p.alive(other) && slices.Contains(p.peers[other].Report.Links, id)
	})
}

// awaitsRepair detects a deadlock: the step needs a node that only a restore can start, and the restore waits for the
// step.
func (p *planView) awaitsRepair(id string) bool {
	return fsm.TraitsOfStep(p.step.Name).NeedsNode && p.peers[id].Report.Problems&health.NodeDamaged != 0
}

// giveUp fails the step for an unavailable member. The operation then continues as after any other failure.
func (p *planView) giveUp() (d decision, ok bool) {
	ended := func(part fsm.Assignment) bool { return part.Ended != 0 }
	sawBlock := func(part fsm.Assignment) bool { return ended(part) && !part.Has(fsm.CauseGivenUp) }
	awaitsFork := p.step.Name == fsm.StepFork && !slices.ContainsFunc(p.step.Assignments, sawBlock)
	awaitsChain := p.step.Name == fsm.StepTrigger || awaitsFork
	for _, part := range p.step.Assignments {
		if awaitsChain && !p.awaitsRepair(part.Member) {
			continue
		}
		var standbySince int64
		// In a step with several members, the holder just waits for its turn.
		if len(p.step.Assignments) == 1 && p.step.Name != fsm.StepStage && part.Has(fsm.CauseHoldsLease) {
			standbySince = p.step.Since
		}
		if why := p.unavailableReason(part.Member, standbySince); why != "" && !ended(part) {
			return decision{giveUp: &fsm.ReportOperation{
				ID: p.op.ID, Number: p.op.StepNumber(), Member: part.Member, Incarnation: p.state.Members[part.Member].Incarnation,
				Percent: part.Percent, Text: part.Text, Ended: true, Fault: "it " + why, Cause: fsm.CauseGivenUp,
			}}, true
		}
	}
	return d, false
}
