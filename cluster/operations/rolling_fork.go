package operations

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"roundtable/chain"
	"roundtable/cluster/serving"
	"roundtable/fsm"
)

// bestHeadNum returns the highest head among the live members.
func (p *planView) bestHeadNum() uint32 {
	var best uint32
	for id := range maps.Keys(p.state.Members) {
		if p.alive(id) && serving.OnChain(p.state.Cluster.ChainID, p.peers[id].Report.Chain) {
			best = max(best, p.peers[id].Report.Head.Num)
		}
	}
	return best
}

// planFork starts the hard fork once all nodes are set to pause at its block.
func (p *rollPlan) planFork(fault string) decision {
	at, head := p.roll.Upgrade.AtBlock, p.bestHeadNum()
	switch {
	case fault != "":
		return p.finish(fsm.Failed, fault)
	case head == 0:
		return p.waitUntil(p.planDeadline(), "the head block is not known yet")
	case head >= at:
		return p.finish(fsm.Failed, fmt.Sprintf("too late for the hard fork at block %d: the head is block %d", at, head))
	}
	// The state machine refuses the step for a member whose version is unknown, as while its node has never started.
	members := slices.DeleteFunc(p.state.RemainingMembers(p.op), func(id string) bool {
		return p.state.Homes[id].Tag == "" && p.state.Homes[id].Reported.Tag == ""
	})
	if len(members) == 0 {
		return p.waitUntil(p.planDeadline(), "no member has reported which version its node runs")
	}
	return p.advanceTo(fsm.StepFork, 2*timeOfBlocks(at-head)+p.limit(), "", members...)
}

// timeOfBlocks returns how long that many blocks take if no slot is missed.
func timeOfBlocks(blocks uint32) time.Duration {
	return time.Duration(blocks) * chain.SlotMillis * time.Millisecond
}

func (p *rollPlan) planAfterFork(fault string) decision {
	switch {
	case fault == "":
		return p.advanceTo(fsm.StepResume, resumeTimeout, "")
	case len(p.roll.Done) == 0:
		return p.undo(fault)
	}
	return p.finish(fsm.Failed, fault+"; done: "+strings.Join(p.roll.Done, ", "))
}

// planResume ends the operation once every node has a block after the hard fork.
func (p *rollPlan) planResume() decision {
	at, head := p.roll.Upgrade.AtBlock, p.bestHeadNum()
	stuck := slices.DeleteFunc(slices.Clone(p.roll.Done), func(id string) bool { return p.peers[id].Report.Head.Num > at })
	switch left := p.leftOutOfFork(); {
	case head > at && len(stuck) == 0 && len(left) > 0:
		return p.finish(fsm.Failed, fmt.Sprintf(
			"the chain has passed the hard fork, but the node of %s was not switched; done: %s",
			strings.Join(left, ", "), strings.Join(p.roll.Done, ", ")))
	case head > at && len(stuck) == 0:
		return p.finish(fsm.Done, fmt.Sprintf("the chain has passed the hard fork and is at block %d", head))
	case head > at:
		return p.waitUntil(p.op.Deadline, fmt.Sprintf("the chain has passed the hard fork at block %d, but not on %s", at, strings.Join(stuck, ", ")))
	case p.late():
		return p.waitUntil(p.op.Deadline, fmt.Sprintf("all nodes were switched at block %d, but no block came after it", at))
	}
	return p.waitBecause("waiting for the first block after the hard fork")
}

// leftOutOfFork returns the operation's members that planFork could not include.
func (p *rollPlan) leftOutOfFork() []string {
	i := slices.IndexFunc(p.op.Steps, func(step fsm.Step) bool { return step.Name == fsm.StepFork })
	if i < 0 {
		return nil
	}
	return slices.DeleteFunc(p.state.RemainingMembers(p.op), func(id string) bool {
		_, included := p.op.Steps[i].AssignmentOf(id)
		return included
	})
}
