package operations

import (
	"cmp"
	"slices"
	"strings"

	"roundtable/fsm"
)

// undo rolls members back: first the failed ones, then, if requested, the successful ones, with the holder last. fault
// is the reason for the rollback, or "" if it is already under way.
func (p *rollPlan) undo(fault string) decision {
	if p.op.Kind == fsm.KindRestart { // only the operator can restore a replaced binary
		if p.roll.Verdict != nil || p.crashFault() != "" {
			fault += "; to go back, install the previous package on every host, and repeat the rolling restart"
		}
		return p.finish(fsm.Failed, fault)
	}
	first := slices.DeleteFunc(p.failing(), p.isGone)
	if i := slices.IndexFunc(first, func(id string) bool { return p.state.LeavesCrashedVersion(p.roll, id) }); i >= 0 {
		return p.finish(fsm.Failed, cmp.Or(fault, p.summary())+"; not rolled back: "+p.rollbackBlocker(first[i]))
	}
	left := first
	if len(left) == 0 {
		left = slices.DeleteFunc(p.alsoToUndo(), p.isGone)
	}
	if len(left) == 0 {
		return p.finishRollback(cmp.Or(fault, p.summary()))
	}
	standbys := p.weakestFirst(slices.DeleteFunc(slices.Clone(left), func(id string) bool { return id == p.holder }))
	if len(standbys) == 0 {
		d := p.moveProduction(slices.DeleteFunc(p.state.MemberIDs(), func(id string) bool { return slices.Contains(p.roll.Done, id) }))
		switch {
		case d.advance != nil:
			d.advance.Fault = fault
		case d.finish != nil:
			d.finish.Outcome, d.finish.Reason = fsm.Failed, cmp.Or(fault, p.summary())+"; "+d.finish.Reason
		}
		return d
	}
	target := standbys[0]
	if p.previousVersionUnknown(target) {
		return p.finish(fsm.Failed, cmp.Or(fault, p.summary())+"; not rolled back: "+p.rollbackBlocker(target))
	}
	if len(first) == 0 { // the target's node is healthy, so wait until it is safe to stop
		if reason, _ := p.stopBlocker(target, p.roll.Undone); reason != "" {
			d := p.waitUntil(p.planDeadline(), reason)
			if d.finish != nil {
				d.finish.Outcome, d.finish.Reason = fsm.Failed, cmp.Or(fault, p.summary())+"; "+reason
			}
			return d
		}
	}
	return p.advanceTo(fsm.StepUndo, p.limit(), fault, target)
}

// isGone reports whether a rollback goes on without a member.
func (p *rollPlan) isGone(id string) bool {
	return !p.alive(id) && !p.quorumIsNew()
}

// alsoToUndo returns the members that have finished their step, if the operator asked to roll back all.
func (p *rollPlan) alsoToUndo() []string {
	if p.roll.Upgrade == nil || !p.roll.Upgrade.UndoAll {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(p.roll.Done), func(id string) bool {
		return p.state.Members[id].ID == "" || p.previousVersionUnknown(id)
	})
}

// finishRollback ends an operation when only absent members are left to roll back, and says what becomes of them.
func (p *rollPlan) finishRollback(reason string) decision {
	gone := slices.Concat(p.failing(), p.alsoToUndo())
	slices.Sort(gone)
	d := p.finish(fsm.Failed, reason)
	d.finish.RevertRest = len(gone) > 0 && p.state.CheckAllCanDecode(fsm.FinishOperation{RevertRest: true}) == nil
	var later, never []string
	for _, id := range slices.Compact(gone) {
		if p.op.RevertedBy(*d.finish, id) && p.rollbackBlocker(id) == "" {
			later = append(later, id)
		} else {
			never = append(never, id)
		}
	}
	if len(later) > 0 {
		d.finish.Reason += "; to be rolled back when it returns: " + strings.Join(later, ", ")
	}
	if len(never) > 0 {
		d.finish.Reason += "; not rolled back, because it is not alive: " + strings.Join(never, ", ")
	}
	return d
}

// rollbackBlocker returns why a failed member cannot return to its previous version, or "".
func (p *rollPlan) rollbackBlocker(id string) string {
	switch {
	case p.state.LeavesCrashedVersion(p.roll, id):
		return "the previous version of " + id + " has crashed"
	case p.previousVersionUnknown(id):
		return "the previous version of " + id + " is unknown"
	}
	return ""
}

// previousVersionUnknown reports whether a node's pre-upgrade version is unknown because it could not start.
func (p *rollPlan) previousVersionUnknown(id string) bool {
	before := p.roll.Before[id]
	return p.op.Kind == fsm.KindUpgrade && before.Tag == "" && before.Reported.Tag == ""
}

// failing returns the members that failed during or after their step and are not rolled back yet.
func (p *rollPlan) failing() []string {
	list := slices.DeleteFunc(slices.Clone(p.roll.Done), func(id string) bool {
		hadVersion := p.roll.Upgrade != nil && p.roll.Before[id].Reported.Tag == p.roll.Upgrade.Tag // nothing to roll back
		blamed := p.roll.Verdict != nil && p.roll.Verdict.Member == id
		return (p.crashOf(id) == "" && !blamed) || hadVersion
	})
	for _, step := range p.op.Steps {
		if !fsm.TraitsOfStep(step.Name).Applies() {
			continue
		}
		for _, part := range step.Assignments {
			_, member := p.state.Members[part.Member]
			incomplete := part.Ended == 0 || part.Fault != ""
			settled := slices.Contains(p.roll.Undone, part.Member) || slices.Contains(p.roll.Done, part.Member)
			if member && incomplete && !settled && !slices.Contains(list, part.Member) {
				list = append(list, part.Member)
			}
		}
	}
	return list
}

func (p *rollPlan) planAfterRollback(fault string) decision {
	switch {
	case fault == "" && p.op.Kind == fsm.KindRollout: // the FSM reverts other crashed members at the end
		return p.finish(fsm.Failed, p.summary())
	case fault == "":
		return p.undo("")
	}
	return p.finish(fsm.Failed, p.summary()+"; not rolled back: "+fault)
}

func (p *rollPlan) summary() string {
	text := p.roll.Fault
	if len(p.roll.Undone) > 0 {
		text += "; rolled back: " + strings.Join(p.roll.Undone, ", ")
	}
	if len(p.roll.Done) > 0 {
		text += "; done: " + strings.Join(p.roll.Done, ", ")
	}
	return text
}
