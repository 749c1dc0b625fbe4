package operations

import (
	"fmt"
	"slices"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// A standby cannot show how a change affects production. So there is a trial, in which an upgraded or reconfigured node
// signs a window while the last unchanged one stands by. The trial takes place in the "hand over" step.

const (
	// trialRounds is how many rounds of the schedule a node gets to sign a window, including the handoff.
	trialRounds = 4
	// leaseLossReportTimeout is how long a member gets to report why it lost the lease.
	leaseLossReportTimeout = 5 * time.Second
)

// needsWindow reports whether another node must sign a window before the target's is changed.
func (p *rollPlan) needsWindow(target string) bool {
	if !p.worthProtecting(target) || p.needsNoHolder() || !health.InSchedule(p.state) || !p.signedBefore(target) {
		return false
	}
	needed := false
	for _, id := range p.state.MemberIDs() {
		unchanged := slices.Contains(p.state.RemainingMembers(p.op), id) && p.changes(id)
		switch {
		case id == target || !p.state.Members[id].MaySign() || p.state.Unconfirmed(id):
		case p.peers[id].Report.Stability.Untried && !unchanged:
			needed = true
		case p.couldProduce(id):
			return false
		}
	}
	return needed
}

// signedBefore returns false if the target's own node missed the last two windows before the trial. The change may then
// be the fix, or at least cannot be blamed.
func (p *rollPlan) signedBefore(target string) bool {
	before := slices.DeleteFunc(slices.Clone(p.state.Round.Windows), func(w fsm.Window) bool {
		return p.step.Name == fsm.StepHandOver && w.First.UnixMilli() >= p.step.Since
	})
	return len(before) < 2 || slices.ContainsFunc(before[len(before)-2:], func(w fsm.Window) bool {
		return health.IsMostlySigned(w) || health.HolderOfWindow(p.state, w) != target
	})
}

// awaitWindow hands production to a changed node, and waits for it to sign a window.
func (p *rollPlan) awaitWindow(target string) decision {
	if reason, culprit := p.stopBlocker(target, p.roll.Done); reason != "" {
		return p.notReady(reason, culprit)
	}
	switch {
	case p.step.Name != fsm.StepHandOver:
		return p.advanceTo(fsm.StepHandOver, maxStabilityWait, "")
	case target == p.holder:
		return p.moveProduction(p.roll.Done)
	}
	d := p.waitForStability(fmt.Sprintf("waits for %s to sign a window, since %s is the last good node",
		p.holder, target))
	if d.finish != nil {
		return p.blame(p.holder, "its node has not signed a full window with the change")
	}
	return d
}

// windowDeadline returns when the wait for a signed window ends; 0 if there is no such wait.
func (p *planView) windowDeadline() int64 {
	untried := func(id string) bool { return p.peers[id].Report.Stability.Untried }
	if p.step.Name != fsm.StepHandOver || !health.InSchedule(p.state) || !slices.ContainsFunc(p.state.MemberIDs(), untried) {
		return 0
	}
	began := p.step.Since
	if failovers := health.TrialFailovers(p.state, began); len(failovers) > 0 {
		began = failovers[0].At
	}
	return began + int64(trialRounds*len(p.state.Round.Schedule)*chain.WindowSlots*chain.SlotMillis)
}

// sparedMember returns the member whose node stays unchanged as a fallback during the trial, or "".
func (p *rollPlan) sparedMember() string {
	if p.step.Name != fsm.StepHandOver || p.roll.Fault != "" {
		return ""
	}
	for _, id := range slices.Backward(p.weakestFirst(p.state.RemainingMembers(p.op))) {
		if p.state.Members[id].MaySign() && p.changes(id) {
			return id
		}
	}
	return ""
}

// isOnTrial reports whether a member's node must prove itself before the spared node is changed.
func (p *rollPlan) isOnTrial(id string) bool {
	return health.TrialPending(p.peers[id].Report.Stability) && !slices.Contains(p.state.RemainingMembers(p.op), id)
}

// checkTrial fails the operation if a changed node has failed as the holder. A single failover that leaves the node
// healthy is more likely the fault of its host or the network, and only restarts the trial.
func (p *rollPlan) checkTrial() (d decision, ok bool) {
	if v := p.roll.Verdict; v != nil {
		return p.undo(v.Reason), true
	}
	spared := p.sparedMember()
	if spared == "" || !health.InSchedule(p.state) || p.unchangedFailsToo(spared) {
		return d, false
	}
	failovers := slices.DeleteFunc(health.TrialFailovers(p.state, p.step.Since), func(f health.TrialFailover) bool {
		return !p.isOnTrial(f.Lost.Holder)
	})
	for i, f := range failovers {
		id := f.Lost.Holder
		switch reported := p.peers[id].Report; {
		case reported.Stability.EndedAt > p.step.Since:
			return p.blame(id, "its node died while it was the holder with the change"), true
		case p.millis() < f.At+leaseLossReportTimeout.Milliseconds():
			return p.waitBecause("%s has lost the lease", id), true
		case p.alive(id) && reported.Incarnation == f.Lost.Incarnation && !reported.Fit &&
			p.state.Lease.Epoch == f.Lost.Epoch+1:
			return p.blame(id, "its node failed while it was the holder with the change: "+reported.Reason), true
		case i > 0:
			return p.blame(id, "it lost the lease, in the second failover with the change"), true
		}
	}
	if id, fault := p.windowFault(); fault != "" {
		return p.blame(id, fault), true
	}
	if away, back := p.trialHandoffs(spared); back > 0 || (away >= maxHandOverTries && p.holder == spared) {
		return p.undo("no changed node has stayed the holder long enough to prove itself"), true
	}
	return d, false
}

// unchangedFailsToo reports whether the spared node would produce no better than a changed one, in which case lost
// slots say nothing about the change. This holds if it missed its own windows earlier, or if the other producers have
// stopped signing or voting.
func (p *rollPlan) unchangedFailsToo(spared string) bool {
	schedule := p.state.Round.Schedule
	haltedByOthers := p.halted() && !p.state.Cluster.Ours(schedule[(p.best+1).Owner(len(schedule))])
	finality := p.peers[spared].Report.Finality
	lacksVotes := p.peers[p.holder].Report.WithheldByNodeos() && finality.Stands > 0 && finality.Silent == 0
	return !p.signedBefore(spared) || haltedByOthers || lacksVotes
}

// windowFault returns a changed member that kept the lease but missed blocks, and describes the fault.
func (p *rollPlan) windowFault() (id, fault string) {
	for _, w := range health.WindowsSince(p.state, p.step.Since) {
		if health.IsMostlySigned(w) || health.TrialInterrupted(p.state, w) {
			continue
		}
		if holder := health.HolderOfWindow(p.state, w); p.isOnTrial(holder) {
			return holder, fmt.Sprintf("its node missed %d of %d slots with the change", w.Missed, w.Due)
		}
	}
	if p.halted() && (p.best+chain.WindowSlots).UnixMilli() > p.step.Since && p.isOnTrial(p.holder) {
		return p.holder, "the chain halted while its node was the holder with the change"
	}
	return "", ""
}

// blame fails the trial and rolls back the member at fault.
func (p *rollPlan) blame(id, fault string) decision {
	d, ok := p.recordTrialFailure(id, id+": "+fault)
	if ok {
		return d
	}
	return p.undo(p.roll.Verdict.Reason)
}

// recordTrialFailure returns an entry that records a failed trial; ok is false if the log has one.
func (p *rollPlan) recordTrialFailure(id, reason string) (d decision, ok bool) {
	entry := fsm.FailTrial{ID: p.op.ID, Verdict: fsm.TrialFailure{Member: id, Reason: reason}}
	return decision{failTrial: &entry}, p.roll.Verdict == nil
}

// trialHandoffs counts this step's handoffs: those that took production from the spared member, and the attempts to
// give it back.
func (p *rollPlan) trialHandoffs(spared string) (away, back int) {
	for _, o := range p.state.Operations {
		switch {
		case !p.isOwnHandoff(o) || o.Started < p.step.Since:
		case o.Handoff.To == spared:
			back++
		case o.Outcome == fsm.Done:
			away++
		}
	}
	return away, back
}

// returnProductionFirst delays a failure or a rollback until the spared member is the holder again, if possible.
func (p *rollPlan) returnProductionFirst(d decision) decision {
	fails := (d.finish != nil && d.finish.Outcome == fsm.Failed) || (d.advance != nil && d.advance.Fault != "")
	spared := p.sparedMember()
	if !fails || spared == "" {
		return d
	}
	if _, back := p.trialHandoffs(spared); p.isOnTrial(p.holder) && back < maxHandOverTries &&
		p.alive(spared) && p.unfitReason(spared) == "" {
		return decision{handoff: spared}
	}
	return d
}

// trialUpdate returns an entry that ends a member's trial, or records that its node crashed after the operation ended;
// nil if its report calls for neither.
func (p *planView) trialUpdate(id string) fsm.Command {
	t := p.state.TrialOf(id)
	reported := p.peers[id].Report.Stability
	runs := p.state.Homes[id].Reported
	o, listed := p.state.Operation(t.Operation)
	if _, working := p.state.OperationStopping(id); t.Operation == 0 || working || (listed && o.Outcome == fsm.Running) {
		return nil
	}
	recent := p.millis()-t.Since < maxStabilityWait.Milliseconds()
	// If the node has had another change since, blaming a rollout would revert a configuration that may be proven.
	noLaterChange := reported.ChangedAt <= o.Ended || (o.Kind == fsm.KindUpgrade && recent)
	runsChange := runs.Tag == t.Tag && runs.Config == t.Config && noLaterChange
	crashed := (reported.Early || t.Failed) && reported.CrashedAt > t.Since && runsChange
	// A standby may not get to sign a window for months. By then, a crash cannot be blamed on its last change.
	awaitsWindow := reported.Untried && health.InSchedule(p.state) && recent
	undecided := reported.NotYetStable || awaitsWindow || (t.Failed && reported.Untried)
	changedByIt := listed && o.Kind != fsm.KindRestart && o.Roll != nil && slices.Contains(o.Roll.Done, id)
	switch {
	case crashed && changedByIt && o.Roll.Crashed[id] == "":
		return fsm.NoteCrash{ID: o.ID, Member: id, Exit: reported.Exit}
	case !p.alive(id) || undecided:
		return nil
	}
	return fsm.EndTrial{Member: id, Operation: t.Operation}
}
