package operations

import (
	"fmt"
	"slices"
	"time"

	"roundtable/chain"
	"roundtable/fsm"
	"roundtable/internal/trial"
)

// A standby cannot show what a change does to production. So a changed node signs a window while the last unchanged one
// stands by. All of that happens in the step "hand over".

const (
	// trialRounds is how many rounds of the schedule a signed window may take: two for each of two tries.
	trialRounds = 4
	// explainTime is how long a member gets to report what has cost it the lease.
	explainTime = 5 * time.Second
)

// needsWindow reports whether another node must sign a window before the target's may be changed.
func (p *rollPlan) needsWindow(target string) bool {
	if !p.worthSparing(target) || p.needsNoHolder() || !trial.InSchedule(p.state) || !p.signedBefore() {
		return false
	}
	needed := false
	for _, id := range p.state.MemberIDs() {
		unchanged := slices.Contains(p.state.Left(p.op), id) && p.changes(id)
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

// signedBefore is false if the cluster missed its last two windows before the trial. The change may then be the cure,
// or at least cannot be blamed.
func (p *rollPlan) signedBefore() bool {
	before := slices.DeleteFunc(slices.Clone(p.state.Round.Windows), func(w fsm.Window) bool {
		return p.step.Name == fsm.StepHandOver && w.First.UnixMilli() >= p.step.Since
	})
	return len(before) < 2 || slices.ContainsFunc(before[len(before)-2:], trial.Signed)
}

// awaitWindow gives production to a changed node, and waits for its window.
func (p *rollPlan) awaitWindow(target string) decision {
	if reason, culprit := p.stopBlocker(target, p.roll.Done); reason != "" {
		return p.notReady(reason, culprit)
	}
	switch {
	case p.step.Name != fsm.StepHandOver:
		return p.turn(fsm.StepHandOver, longestProof, "")
	case target == p.holder:
		return p.moveProduction(p.roll.Done)
	}
	d := p.waitForProof(fmt.Sprintf("waits for %s to sign a window, since %s is the last good node", p.holder, target))
	if d.finish != nil {
		d.finish.Reason = noWindow
	}
	return d
}

const noWindow = "no changed node has proved itself as the holder"

// windowDeadline returns when the wait for a signed window ends; 0 if there is no such wait.
func (p *planView) windowDeadline() int64 {
	untried := func(id string) bool { return p.peers[id].Report.Stability.Untried }
	if p.step.Name != fsm.StepHandOver || !trial.InSchedule(p.state) || !slices.ContainsFunc(p.state.MemberIDs(), untried) {
		return 0
	}
	return p.step.Since + int64(trialRounds*len(p.state.Round.Schedule)*chain.WindowSlots*chain.SlotMillis)
}

// spared returns the member whose node stays unchanged while production is handed over; "" if there is none.
func (p *rollPlan) spared() string {
	if p.step.Name != fsm.StepHandOver || p.roll.Fault != "" {
		return ""
	}
	for _, id := range slices.Backward(p.weakestFirst(p.state.Left(p.op))) {
		if p.state.Members[id].MaySign() && p.changes(id) {
			return id
		}
	}
	return ""
}

// isOnTrial reports whether a member's node is one of those that the spared node waits for.
func (p *rollPlan) isOnTrial(id string) bool {
	return trial.Pending(p.peers[id].Report.Stability) && !slices.Contains(p.state.Left(p.op), id)
}

// judgeTrial fails the operation if a changed node has failed as the holder. A single failover that leaves the node
// well is more likely the fault of its host or the network, and only starts the trial again.
func (p *rollPlan) judgeTrial() (d decision, ok bool) {
	spared := p.spared()
	if spared == "" || !trial.InSchedule(p.state) || !p.signedBefore() {
		return d, false
	}
	failovers := slices.DeleteFunc(trial.Failovers(p.state, p.step.Since), func(f trial.Failover) bool {
		return !p.isOnTrial(f.Lost.Holder)
	})
	for i, f := range failovers {
		id := f.Lost.Holder
		switch own := p.peers[id].Report; {
		case own.Stability.EndedAt > p.step.Since:
			return p.undo(id + ": its node died while it was the holder with the change"), true
		case p.millis() < f.At+explainTime.Milliseconds():
			return p.waitBecause("%s has lost the lease", id), true
		case p.alive(id) && own.Incarnation == f.Lost.Incarnation && !own.Fit:
			return p.undo(id + ": its node failed while it was the holder with the change: " + own.Reason), true
		case i > 0:
			return p.undo("changed nodes have lost the lease twice, last that of " + id), true
		}
	}
	if fault := p.windowFault(); fault != "" {
		return p.undo(fault), true
	}
	if away, back := p.trialHandoffs(spared); back > 0 || away >= handOverTries && p.holder == spared {
		return p.undo(noWindow), true
	}
	return d, false
}

// windowFault describes a changed node that has kept the lease, but whose blocks are missing; "" if there is none.
func (p *rollPlan) windowFault() string {
	for _, l := range trial.Leases(p.state) {
		for _, w := range trial.Windows(p.state, l, p.step.Since) {
			if !trial.Signed(w) && p.isOnTrial(l.Holder) {
				return fmt.Sprintf("%s: its node missed %d of %d slots with the change", l.Holder, w.Missed, w.Due)
			}
		}
	}
	if p.halted() && (p.best+chain.WindowSlots).UnixMilli() > p.step.Since && p.isOnTrial(p.holder) {
		return p.holder + ": the chain halted while its node was the holder with the change"
	}
	return ""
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

// returnProductionFirst delays a failure or a rollback until the spared member is the holder again, if it can be.
func (p *rollPlan) returnProductionFirst(d decision) decision {
	fails := d.finish != nil && d.finish.Outcome == fsm.Failed || d.turn != nil && d.turn.Fault != ""
	spared := p.spared()
	if !fails || spared == "" {
		return d
	}
	if _, back := p.trialHandoffs(spared); p.isOnTrial(p.holder) && back < handOverTries &&
		p.alive(spared) && p.unfitReason(spared) == "" {
		return decision{handoff: spared}
	}
	if d.finish != nil {
		d.finish.Reason += "; not changed: " + spared
	}
	return d
}

// settleTrial returns the entry that a member's report calls for: the crash of a change whose operation has ended, or
// the end of a trial. It returns nil if there is none.
func (p *planView) settleTrial(id string) fsm.Command {
	t, own, runs := p.state.TrialOf(id), p.peers[id].Report.Stability, p.state.Homes[id].Runs
	o, listed := p.state.Operation(t.Operation)
	if _, working := p.state.Working(id); t.Operation == 0 || working || listed && o.Outcome == fsm.Running {
		return nil
	}
	crashed := (own.Early || t.Failed) && own.CrashedAt > t.Since && runs.Tag == t.Tag && runs.Config == t.Config
	// A standby may not get a window for months. By then, a crash is not the fault of its last change.
	awaitsWindow := own.Untried && trial.InSchedule(p.state) && p.millis()-t.Since < longestProof.Milliseconds()
	switch {
	case crashed && listed && o.Kind != fsm.KindRestart && slices.Contains(o.Roll.Done, id) && o.Roll.Crashed[id] == "":
		return fsm.NoteCrash{ID: o.ID, Member: id, Exit: own.Exit}
	case !p.alive(id) || own.Unproven || awaitsWindow || t.Failed && own.Untried:
		return nil
	}
	return fsm.EndTrial{Member: id, Operation: t.Operation}
}
