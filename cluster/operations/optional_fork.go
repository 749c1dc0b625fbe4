package operations

import (
	"fmt"

	"roundtable/fsm"
)

// A hard fork has one chance, and all other work can be repeated. So optional work does not begin in the quiet time
// before the block (fsm.HardForkNearReason), and the leader ends the work that is still running.

const (
	// optionalEndBlocks is how many blocks before a hard fork optional work ends: 15 minutes, in which a stopped node
	// can start and catch up.
	optionalEndBlocks = armBlocks + refreshBlocks
	// blockerEndBlocks is how many blocks before a hard fork any other operation ends that keeps it waiting.
	blockerEndBlocks = armBlocks / 2
)

// forkIsNearReason returns why no optional work may begin now, or "".
func (p *planView) forkIsNearReason() string {
	return fsm.HardForkNearReason(p.state, newestBlock(p.state, p.peers))
}

// isOptional reports whether the cluster has started an operation by itself, and not as a repair.
func isOptional(o fsm.Operation) bool {
	if o.Task != nil && o.Task.Plan != "" {
		return true
	}
	return o.Actor == "" && (o.Kind == fsm.KindRollout || o.Kind == fsm.KindSweep)
}

// givesWayTo reports whether the operation that is being planned must end for a hard fork.
func (p *planView) givesWayTo(fork fsm.Operation) bool {
	head := p.bestHeadNum()
	at := fork.Roll.Upgrade.AtBlock
	switch {
	case head == 0 || fork.ID == p.op.ID || fork.Current().Name == fsm.StepQueued:
		return false
	case p.step.Name == fsm.StepStore: // it only uploads, and the backup would be lost
		return false
	case isOptional(p.op):
		return head+optionalEndBlocks >= at
	}
	return p.op.Disruptive() && !fsm.IsHardFork(p.op) && head+blockerEndBlocks >= at
}

// giveWayToFork ends an operation that is in the way of a hard fork.
func giveWayToFork(in planInput) (d decision, ok bool) {
	p := newPlanView(in)
	if p.op.EndBy != 0 || (p.op.Task != nil && p.op.Task.Cancel) { // it is ending already
		return d, false
	}
	for _, fork := range p.state.RunningOperations() {
		if !fsm.IsHardFork(fork) || !p.givesWayTo(fork) {
			continue
		}
		reason := gaveWayText(fork)
		if p.op.Kind == fsm.KindRollout && isOptional(p.op) {
			return p.interruptRollout(reason)
		}
		cancel := fsm.CancelOperation{ID: p.op.ID, Reason: reason, EndBy: p.at.Add(cancelGrace).UnixMilli()}
		return decision{cancel: &cancel}, true
	}
	return d, false
}

// interruptRollout fails an automatic rollout, because a canceled one would not be tried again. As long as there is
// time, a member first finishes its restart or rollback.
func (p *planView) interruptRollout(reason string) (d decision, ok bool) {
	_, handingOver := p.child()
	isBusy := !p.step.Finished() || handingOver
	isFailing := p.step.Faults() != "" || p.op.Roll.Fault != "" || len(p.op.Roll.Crashed) > 0 || p.op.Roll.Verdict != nil
	if (isBusy || isFailing) && !p.forkIsDue() {
		return d, false
	}
	return p.finish(fsm.Failed, reason), true
}

// forkIsDue reports whether a hard fork cannot wait for another operation any longer.
func (p *planView) forkIsDue() bool {
	for _, o := range p.state.RunningOperations() {
		if fsm.IsHardFork(o) && p.bestHeadNum()+blockerEndBlocks >= o.Roll.Upgrade.AtBlock {
			return true
		}
	}
	return false
}

// endReason returns the result of an operation whose cancellation is now complete.
func (p *planView) endReason() string {
	for _, o := range p.state.RunningOperations() {
		if fsm.IsHardFork(o) && p.givesWayTo(o) {
			return gaveWayText(o)
		}
	}
	return canceledText(p.state, p.op)
}

func gaveWayText(fork fsm.Operation) string {
	return fmt.Sprintf("it gave way to the hard fork at block %d (upgrade %d)", fork.Roll.Upgrade.AtBlock, fork.ID)
}
