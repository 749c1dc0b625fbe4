package operations

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"roundtable/fsm"
)

// firstSnapshot chooses the standby that takes the operator's requested chain snapshot before any node stops.
func (p *rollPlan) firstSnapshot() decision {
	for _, id := range p.weakestFirst(p.state.RemainingMembers(p.op)) {
		// nodeos blocks while it writes a snapshot, so it must not be needed for production.
		if _, moving := p.state.HandoffOf(id); id != p.holder && p.unhealthyReason(id) == "" && !moving {
			return p.advanceTo(fsm.StepSnapshot, snapshotTimeout, "", id)
		}
	}
	if slices.Equal(p.state.RemainingMembers(p.op), []string{p.holder}) {
		return p.handOverForSnapshot(p.planDeadline())
	}
	return p.waitUntil(p.planDeadline(), "no fit standby to make the chain snapshot")
}

// handOverForSnapshot moves production so that the holder can take a chain snapshot, and fails the upgrade if that is
// not possible by the deadline. The upgrade is not disruptive yet, so the handoff is a separate operation rather than
// its child.
func (p *rollPlan) handOverForSnapshot(deadline int64) decision {
	var tried []string
	for _, o := range p.state.Operations {
		automaticHandoff := o.Handoff != nil && o.Parent == 0 && o.Actor == ""
		switch {
		case o.ID == p.op.ID:
		case o.Outcome == fsm.Running && o.Disruptive():
			return p.waitUntil(deadline+busyTimeout.Milliseconds(), fmt.Sprintf("%s %d must finish first", o.Kind, o.ID))
		case automaticHandoff && o.ID > p.op.ID && o.Started >= p.step.Since:
			tried = append(tried, o.Handoff.To)
		}
	}
	prefix := p.holder + " needs a chain snapshot, but "
	if len(tried) >= maxHandOverTries {
		return p.finish(fsm.Failed, prefix+"production could not be handed over to "+strings.Join(tried, ", "))
	}
	if to := p.successor(tried, nil); to != "" {
		return decision{handoff: to}
	}
	return p.waitUntil(deadline, prefix+"no standby can take over")
}

// takesSnapshot reports whether a member reported during staging that it needs a chain snapshot to switch versions.
func (p *rollPlan) takesSnapshot(id string) bool {
	return slices.ContainsFunc(p.op.Steps, func(s fsm.Step) bool {
		part, _ := s.AssignmentOf(id)
		return s.Name == fsm.StepStage && part.Has(fsm.CauseNeedsSnapshot)
	})
}

// stepLimit returns the time allowed for a member's restart or version switch, including any snapshot before it.
func (p *rollPlan) stepLimit(id string) time.Duration {
	if p.takesSnapshot(id) || p.catchesUpWithFork(id) {
		return p.limit() + snapshotTimeout
	}
	return p.limit()
}

// catchesUpWithFork reports whether a restart brings a member to the version of a hard fork that it has missed. Nothing
// was staged for a restart, so it is unknown whether the member needs a snapshot.
func (p *rollPlan) catchesUpWithFork(id string) bool {
	fork, ok := fsm.HardForkPassed(p.state.KnownOperations())
	return ok && p.op.Kind == fsm.KindRestart && fsm.LeftBehindByHardFork(p.state, fork, id)
}
