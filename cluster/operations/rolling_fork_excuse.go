package operations

import (
	"fmt"
	"slices"
	"strings"

	"roundtable/fsm"
)

// The block of a hard fork does not wait, so no member may hold up the steps that prepare for it. The state machine
// lets nothing follow a step with a fault. A member that cannot do its part of such a step is therefore excused: the
// part ends without a fault, but with fsm.CauseGivenUp. The member stays in the operation, and makes up for the part
// when it can (member_fork.go).

const (
	// These are how many blocks before a hard fork the leader stops waiting for the last members of a step.
	stageCutoffBlocks   = 3 * minForkLeadBlocks
	armCutoffBlocks     = 2 * minForkLeadBlocks
	triggerCutoffBlocks = armBlocks - 60
)

// wasExcused reports whether a member was excused from a step of an operation.
func wasExcused(o fsm.Operation, step, id string) bool {
	return slices.ContainsFunc(o.Steps, func(s fsm.Step) bool {
		part, _ := s.AssignmentOf(id)
		return s.Name == step && part.Has(fsm.CauseGivenUp)
	})
}

func succeeded(part fsm.Assignment) bool {
	return part.Ended != 0 && part.Fault == "" && !part.Has(fsm.CauseGivenUp)
}

// withinBlocks reports whether the head is known to be at most that many blocks before the hard fork.
func (p *rollPlan) withinBlocks(blocks uint32) bool {
	head := p.bestHeadNum()
	return head != 0 && head+blocks >= p.roll.Upgrade.AtBlock
}

// keepForkMoving ends the parts that would hold up a hard fork before its block.
func (p *rollPlan) keepForkMoving() (d decision, ok bool) {
	if !fsm.IsHardFork(p.op) || p.step.Finished() {
		return d, false
	}
	if p.step.Name == fsm.StepTrigger {
		return p.endForkWait()
	}
	for _, part := range p.step.Assignments {
		if why := p.excuseFor(part); why != "" {
			return p.excuse(part, why), true
		}
	}
	return d, false
}

// excuseFor returns why the leader stops waiting for a part of a step that prepares a hard fork, or "".
func (p *rollPlan) excuseFor(part fsm.Assignment) string {
	var timeIsUp bool
	switch {
	case part.Ended != 0:
		return ""
	case p.step.Name == fsm.StepStage:
		othersAreReady := slices.ContainsFunc(p.step.Assignments, succeeded)
		timeIsUp = othersAreReady && (p.late() || p.withinBlocks(stageCutoffBlocks))
	case p.step.Name == fsm.StepArm:
		timeIsUp = p.late() || p.withinBlocks(armCutoffBlocks)
	default:
		return ""
	}
	if why := p.unavailableReason(part.Member, 0); why != "" {
		return "it " + why
	}
	if p.step.Name == fsm.StepStage && p.holdsUpSnapshots(part.Member) {
		return "its node is not running"
	}
	if timeIsUp {
		return fmt.Sprintf("it did not %s in time", verb(p.step.Name))
	}
	return ""
}

// holdsUpSnapshots reports whether a member's node has been down for long in the staging, while others run. The members
// take their snapshots in turn, so the others might never get theirs.
func (p *rollPlan) holdsUpSnapshots(id string) bool {
	runs := func(part fsm.Assignment) bool { return p.alive(part.Member) && !p.down(part.Member) }
	isLong := p.millis()-p.step.Since > silenceLimit.Milliseconds()
	return isLong && p.down(id) && slices.ContainsFunc(p.step.Assignments, runs)
}

func (p *rollPlan) excuse(part fsm.Assignment, why string) decision {
	return decision{giveUp: &fsm.ReportOperation{
		ID: p.op.ID, Number: p.op.StepNumber(), Member: part.Member, Incarnation: p.state.Members[part.Member].Incarnation,
		Percent: part.Percent, Text: why, Ended: true, Cause: fsm.CauseGivenUp,
	}}
}

// endForkWait ends the wait for the block if no member has done so in time. If only newcomers have a running node, the
// operation fails, and forkFollower requests it again with them.
func (p *rollPlan) endForkWait() (d decision, ok bool) {
	if !p.withinBlocks(triggerCutoffBlocks) || p.quorumIsNew() {
		return d, false
	}
	runs := func(id string) bool { return p.alive(id) && p.peers[id].Report.Node == "running" }
	for _, part := range p.step.Assignments {
		if part.Ended == 0 && runs(part.Member) {
			return p.excuse(part, "it did not report the block in time"), true
		}
	}
	if slices.ContainsFunc(newcomers(p.state, p.op), runs) {
		return p.finish(fsm.Failed, "none of its members has a running node"+requestedAgain), true
	}
	return d, false
}

const requestedAgain = ", so the hard fork is requested again for the present members"

// stagedNowhere returns each member's reason if all were excused from installing the version, or "".
func (p *rollPlan) stagedNowhere() string {
	if p.step.Name != fsm.StepStage || slices.ContainsFunc(p.step.Assignments, succeeded) {
		return ""
	}
	var reasons []string
	for _, part := range p.step.Assignments {
		reasons = append(reasons, part.Member+": "+part.Text)
	}
	return strings.Join(reasons, "; ")
}
