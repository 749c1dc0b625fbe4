package operations

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"roundtable/fsm"
)

// An upgrade with a trigger may wait for weeks. Meanwhile hosts die, join and leave, and nobody watches the operation.
// So it goes on with the members that it can reach, and names the others.

// hasTrigger reports whether an operation is an upgrade that waits for a block, a protocol feature or a table row.
func hasTrigger(o fsm.Operation) bool {
	if !o.Rolling() || o.Roll.Upgrade == nil {
		return false
	}
	u := o.Roll.Upgrade
	return u.AtBlock != 0 || u.Feature != "" || u.Row != nil
}

// awaitsBlock reports whether an operation is waiting for a block. That wait outlasts its deadline, because the block
// is certain to come, though later than expected if producers miss slots.
func awaitsBlock(o fsm.Operation) bool {
	return o.Current().Name == fsm.StepTrigger && o.Roll.Upgrade.AtBlock != 0
}

// newcomers returns the members with a node that an upgrade does not include, although it may have been meant for them.
func newcomers(s *fsm.State, o fsm.Operation) []string {
	return slices.DeleteFunc(s.MemberIDs(), func(id string) bool {
		m := s.Members[id]
		meant := fsm.IsHardFork(o) || m.Joined > o.Started
		return !m.HasNode() || !meant || slices.Contains(o.Roll.Members, id)
	})
}

// departed returns the members that were removed after an upgrade had begun to install its version on them.
func departed(s *fsm.State, o fsm.Operation) (ids []string) {
	for _, step := range o.Steps {
		for _, part := range step.Assignments {
			if _, member := s.Members[part.Member]; !member && !slices.Contains(ids, part.Member) {
				ids = append(ids, part.Member)
			}
		}
	}
	return ids
}

// nameChangedMembers adds the members that were added or removed during the wait to the result of an upgrade.
func (p *rollPlan) nameChangedMembers(d decision) decision {
	if d.finish == nil || !hasTrigger(p.op) || len(p.roll.Done) == 0 {
		return d
	}
	var notes []string
	if d.finish.Reason != "" {
		notes = append(notes, d.finish.Reason)
	}
	lacking := slices.DeleteFunc(newcomers(p.state, p.op), func(id string) bool { return !p.changes(id) })
	switch names := strings.Join(lacking, ", "); {
	case names == "":
	case fsm.IsHardFork(p.op):
		notes = append(notes, "not included, and upgraded next if possible: "+names)
	default:
		notes = append(notes, "added meanwhile, and not upgraded: "+names)
	}
	if ids := departed(p.state, p.op); len(ids) > 0 {
		notes = append(notes, "removed meanwhile: "+strings.Join(ids, ", "))
	}
	d.finish.Reason = strings.Join(notes, "; ")
	return d
}

// skipReason returns why an upgrade that has waited for its trigger goes on without a member, or "". With UndoAll, the
// operator wants all members or none.
func (p *rollPlan) skipReason(id string) string {
	if !hasTrigger(p.op) || p.roll.Upgrade.UndoAll || id == p.holder {
		return ""
	}
	if p.alive(id) {
		if downForMaintenance(p.state.Members[id], p.peers[id]) {
			return "is in maintenance, and its node is stopped"
		}
		return ""
	}
	waitedEnough := p.millis() > p.planDeadline() && !p.quorumIsNew()
	if waitedEnough {
		return p.absenceReason(id)
	}
	return p.unavailableReason(id, 0)
}

// reachable returns the members that a rolling operation has yet to handle, without those that it skips.
func (p *rollPlan) reachable() []string {
	return slices.DeleteFunc(p.state.RemainingMembers(p.op), func(id string) bool { return p.skipReason(id) != "" })
}

// finishWithoutSkipped ends an upgrade once only skipped members are left.
func (p *rollPlan) finishWithoutSkipped() decision {
	var reasons []string
	for _, id := range p.state.RemainingMembers(p.op) {
		reasons = append(reasons, id+" "+p.skipReason(id))
	}
	done := cmp.Or(strings.Join(p.roll.Done, ", "), "none")
	return p.finish(fsm.Failed, fmt.Sprintf("not upgraded: %s; done: %s", strings.Join(reasons, "; "), done))
}

// failWithoutMembers ends an upgrade whose members have all been removed.
func (p *rollPlan) failWithoutMembers() decision {
	reason := "all of its members were removed"
	if fsm.IsHardFork(p.op) && p.step.Name == fsm.StepTrigger {
		reason += requestedAgain
	}
	return p.finish(fsm.Failed, reason)
}
