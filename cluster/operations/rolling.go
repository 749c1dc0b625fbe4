package operations

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"roundtable/fsm"
)

// Time limits for the steps that have no per-member limit.
const (
	planTimeout     = fsm.PlanTime * time.Millisecond
	stageTimeout    = time.Hour        // allows for a slow download
	busyTimeout     = time.Hour        // for a staged upgrade to wait for another operation
	snapshotTimeout = 30 * time.Minute // nodeos has to write the whole chain state
	handOverTimeout = 5 * time.Minute  // up to three handoffs, each after one of our windows
	armTimeout      = time.Minute
	resumeTimeout   = 2 * time.Minute
	maxWait         = fsm.MaxWait * time.Millisecond
)

const (
	maxHandOverTries = 3
	newHolderGrace   = 5 * time.Second // a member that became the holder this recently keeps production
	// armBlocks is how many blocks in advance the nodes are told to pause at a hard fork. From then on no other
	// operation starts.
	armBlocks = fsm.HardForkArmBlocks
	// minForkLeadBlocks is how many blocks before a hard fork it becomes too late to schedule that pause.
	minForkLeadBlocks = 20
)

// rollPlan is the planner's view of a rolling operation.
type rollPlan struct {
	planView
	roll fsm.Roll
}

// planRolling decides the next step of a rolling operation. It depends only on its input, so every leader makes the
// same decision:
//
//   - A step assigned to members lasts until all of them have finished or its deadline has passed.
//   - The next member starts as soon as its node may stop (ready.go). Standbys come first, starting with the weakest
//     candidate. Before the holder's turn, production is handed over.
//   - The last good node is changed only after a changed node has proved stable (rolling_stability.go), if
//     possible as the holder (rolling_trial.go).
//   - A failure or a later crash is rolled back if there is anything to roll back, and ends the operation.
//
// Reports may be outdated or wrong. Whatever they say, the state machine and the member itself (step_runner.go) refuse
// to stop a node that holds the lease.
func planRolling(in planInput) decision {
	p := rollPlan{planView: newPlanView(in), roll: *in.op.Roll}
	return p.nameChangedMembers(p.returnProductionFirst(p.planStep()))
}

func (p *rollPlan) planStep() decision {
	if d, ok := p.recordCrash(); ok {
		return d
	}
	if p.cancelIsDue() {
		return p.finish(fsm.Canceled, p.endReason())
	}
	if d, ok := giveWayToFork(p.planInput); ok {
		return d
	}
	if o, ok := p.child(); ok {
		return p.wait("handoff %d to %s, at %q", o.ID, o.Handoff.To, o.Current().Name)
	}
	switch p.step.Name {
	case fsm.StepQueued:
		return p.planQueued()
	case fsm.StepValidate:
		return p.planValidation()
	case fsm.StepHandOver:
		if p.roll.Fault != "" {
			return p.undo("")
		}
		return p.next()
	case fsm.StepTakeOver:
		if fault := p.crashFault(); fault != "" {
			return p.finish(fsm.Failed, fault)
		}
		return p.finishOnLastMember()
	case fsm.StepResume:
		return p.planResume()
	}
	if d, ok := p.keepForkMoving(); ok {
		return d
	}
	if !p.step.Finished() && (!p.late() || awaitsBlock(p.op)) {
		return p.planRunningStep()
	}
	fault := p.fault()
	switch p.step.Name {
	case fsm.StepStage, fsm.StepTrigger, fsm.StepSnapshot:
		if fault := cmp.Or(fault, p.stagedNowhere()); fault != "" {
			return p.finish(fsm.Failed, fault)
		}
		return p.planAfterStaging()
	case fsm.StepArm:
		return p.planFork(fault)
	case fsm.StepFork:
		return p.planAfterFork(fault)
	case fsm.StepUndo:
		return p.planAfterRollback(fault)
	}
	switch {
	case fault != "":
		return p.undo(fault)
	case p.roll.Cancel && p.crashFault() == "" && len(p.state.RemainingMembers(p.op)) > 0:
		return p.finish(fsm.Canceled, p.endReason())
	}
	return p.next()
}

// planDeadline returns the deadline for starting the next step.
func (p *rollPlan) planDeadline() int64 {
	last := p.step.Since
	if p.step.Name == fsm.StepHandOver || p.step.Name == fsm.StepTakeOver {
		_, child := p.failedHandoffTargets()
		return max(last, child.Ended) + fsm.PlanTime
	}
	for _, part := range p.step.Assignments {
		last = max(last, part.Ended)
	}
	return min(last+fsm.PlanTime, p.op.Deadline) // a member's clock may be ahead
}

func (p *rollPlan) advanceTo(step string, deadline time.Duration, fault string, members ...string) decision {
	maxDeadline := fsm.MaxStep * time.Millisecond
	if step == fsm.StepStage || step == fsm.StepTrigger {
		maxDeadline = maxWait
	}
	return decision{advance: &fsm.StartNextStep{
		ID: p.op.ID, Number: p.op.StepNumber(), Step: step, Members: members, Fault: fault,
		Deadline: p.at.Add(min(deadline, maxDeadline)).UnixMilli(),
	}}
}

// limit returns how long a member may take from stopping its node to passing the health check.
func (p *rollPlan) limit() time.Duration { return time.Duration(p.roll.Limit) * time.Millisecond }

// planQueued starts the first step once no other operation blocks it.
func (p *rollPlan) planQueued() decision {
	switch {
	case p.state.Waits(p.op) && p.late():
		return p.finish(fsm.Failed, "timed out in the queue, waiting for another operation to finish")
	case p.state.Waits(p.op):
		return p.wait("another operation must finish first")
	}
	return p.advanceTo(fsm.StepValidate, planTimeout, "")
}

// planValidation starts the operation once all members are ready for it.
func (p *rollPlan) planValidation() decision {
	if p.op.Kind != fsm.KindUpgrade {
		return p.afterProgramChecks()
	}
	left := p.state.RemainingMembers(p.op)
	var missing []string
	for _, id := range left {
		switch {
		case p.absenceReason(id) != "":
			missing = append(missing, id+" "+p.absenceReason(id))
		case p.state.Homes[id].Reported.Tag == "" && !p.down(id): // the upgrade may fix a node that cannot start
			missing = append(missing, id+" has not reported which version its node runs: "+
				"check that its home was created by roundtable init")
		}
	}
	forkGoesOn := fsm.IsHardFork(p.op) && len(missing) < len(left)
	switch {
	case len(missing) > 0 && !forkGoesOn:
		return p.waitUntil(p.planDeadline(), strings.Join(missing, "; "))
	case p.state.IsNoOpUpgrade(p.op) && !slices.ContainsFunc(left, p.down):
		return p.finish(fsm.Done, "all nodes already run "+p.roll.Upgrade.Tag)
	}
	return p.advanceTo(fsm.StepStage, stageTimeout, "", left...)
}

// planAfterStaging chooses the step after staging: await a trigger, take a snapshot, schedule a hard fork's pause, or
// start the first member.
func (p *rollPlan) planAfterStaging() decision {
	u := p.roll.Upgrade
	waited := p.step.Name != fsm.StepStage
	head := p.bestHeadNum()
	forkIsFar := u.HardFork && head+armBlocks < u.AtBlock
	hasOtherTrigger := (!u.HardFork && u.AtBlock != 0) || u.Feature != "" || u.Row != nil
	switch {
	case len(p.state.RemainingMembers(p.op)) == 0:
		return p.failWithoutMembers()
	case u.HardFork && head == 0:
		return p.waitUntil(p.planDeadline(), "the head block is not known yet")
	case u.HardFork && head+minForkLeadBlocks > u.AtBlock:
		return p.finish(fsm.Failed, fmt.Sprintf("too late for the hard fork at block %d: the head is block %d", u.AtBlock, head))
	case !waited && (forkIsFar || hasOtherTrigger):
		return p.advanceTo(fsm.StepTrigger, maxWait, "", p.state.RemainingMembers(p.op)...)
	}
	for _, other := range p.state.RunningOperations() {
		if other.ID != p.op.ID && other.Disruptive() {
			return p.waitUntil(p.planDeadline()+busyTimeout.Milliseconds(),
				fmt.Sprintf("%s %d must finish first", other.Kind, other.ID))
		}
	}
	switch reverting := p.awaitedRevert(); {
	case u.HardFork:
		return p.advanceTo(fsm.StepArm, max(armTimeout, timeOfBlocks(u.AtBlock-head)), "", p.state.RemainingMembers(p.op)...)
	case reverting != "":
		return p.waitUntil(p.planDeadline()+busyTimeout.Milliseconds(),
			reverting+" must return to its previous configuration first")
	case u.Snapshot && p.step.Name != fsm.StepSnapshot:
		return p.firstSnapshot()
	}
	return p.next()
}

func (p *rollPlan) planRunningStep() decision {
	if d, ok := p.giveUp(); ok {
		return d
	}
	var unfinished []string
	for _, part := range p.step.Assignments {
		if part.Ended == 0 {
			unfinished = append(unfinished, part.Member)
		}
	}
	// The member was granted the lease just as its step began, so it waits until production has moved to another
	// member.
	if len(unfinished) == 1 && unfinished[0] == p.holder && fsm.TraitsOfStep(p.step.Name).RollsOne() {
		if failed, _ := p.failedHandoffTargets(); len(failed) < maxHandOverTries {
			if to := p.successor(failed, nil); to != "" {
				return decision{handoff: to}
			}
		}
		return p.waitBecause("%s holds the lease, and no standby can take over", unfinished[0])
	}
	// The holder is the last to take its snapshot for a hard fork.
	if part, _ := p.step.AssignmentOf(p.holder); p.step.Name == fsm.StepStage && len(unfinished) == 1 && part.Ended == 0 && part.Has(fsm.CauseHoldsLease) {
		if fault := p.step.Faults(); fault != "" {
			return p.finish(fsm.Failed, fault)
		}
		return p.handOverForSnapshot(p.planDeadline())
	}
	for i, id := range unfinished {
		if !p.alive(id) {
			unfinished[i] += " (not alive)"
		}
	}
	return p.wait("%s: %s", p.step.Name, strings.Join(unfinished, ", "))
}

// next starts the next member's turn, or ends the operation after the last.
func (p *rollPlan) next() decision {
	if fault := p.crashFault(); fault != "" {
		return p.undo(fault)
	}
	if d, ok := p.checkTrial(); ok {
		return d
	}
	if len(p.state.RemainingMembers(p.op)) == 0 {
		return p.finishOnLastMember()
	}
	left := p.reachable()
	if len(left) == 0 {
		return p.finishWithoutSkipped()
	}
	if reason := p.earlierFailureReason(); reason != "" {
		return p.finish(fsm.Failed, reason)
	}
	step := fsm.StepRestart
	if p.op.Kind == fsm.KindUpgrade {
		step = fsm.StepSwitch
	}
	if id := p.firstToRestart(left); id != "" {
		return p.advanceTo(step, p.stepLimit(id), "", id)
	}
	if p.holder == "" && !p.needsNoHolder() {
		return p.waitUntil(p.planDeadline(), "nobody holds the lease")
	}
	// The operation would fail later at a member that is not alive, so do not stop any other node.
	if i := slices.IndexFunc(left, func(id string) bool { return !p.alive(id) }); i >= 0 {
		return p.waitUntil(p.planDeadline(), left[i]+" "+p.absenceReason(left[i]))
	}
	standbys := p.weakestFirst(slices.DeleteFunc(slices.Clone(left), func(id string) bool { return id == p.holder }))
	target := append(standbys, p.holder)[0]
	if reason := p.binaryMismatchReason(target); reason != "" {
		return p.finish(fsm.Failed, reason)
	}
	d, waits := p.awaitStability(target)
	if d.finish == nil && p.needsWindow(target) {
		return p.awaitWindow(target)
	}
	if target == p.holder && !waits {
		return p.moveProduction(p.roll.Done)
	}
	if reason, culprit := p.stopBlocker(target, p.roll.Done); reason != "" {
		return p.notReady(reason, culprit)
	}
	if waits {
		return d
	}
	return p.advanceTo(step, p.stepLimit(target), "", target)
}
