package api

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"roundtable/fsm"
)

// operation is an operation as this member knows it. The leader knows why one does not go on.
func (s *Server) operation(state *fsm.State, o fsm.Operation, now int64) Operation {
	v := viewOperation(state, o, now)
	if o.Outcome == fsm.Running && v.Reason == "" {
		v.Reason = words(s.cfg.Operations.OperationReason(o.ID))
	}
	return v
}

func viewOperation(s *fsm.State, o fsm.Operation, now int64) Operation {
	end := now
	if o.Ended != 0 {
		end = o.Ended
	}
	v := Operation{
		ID: strconv.FormatUint(o.ID, 10), Kind: o.Kind, By: o.By, Actor: o.Actor, Outcome: o.Outcome, Reason: o.Reason, Step: o.Current().Name,
		Steps: []Step{}, Percent: percentOf(o), Message: messageOf(s, o), WaitsFor: waitsFor(s, o), Started: stamp(o.Started), Ended: stamp(o.Ended),
		Seconds: seconds(o.Started, end),
	}
	if o.Parent != 0 {
		v.Parent = strconv.FormatUint(o.Parent, 10)
	}
	if o.Handoff != nil {
		v.From, v.To, v.When = o.Handoff.From, o.Handoff.To, o.Handoff.When
	}
	if o.Outcome == fsm.Running {
		v.Deadline = stamp(o.Deadline)
	}
	if r := o.Roll; r != nil {
		v.Members, v.Limit, v.TakeOver = r.Members, (time.Duration(r.Limit) * time.Millisecond).String(), r.TakeOver
		v.Done, v.Undone, v.Fault, v.Canceling = r.Done, r.Undone, r.Fault, r.Cancel
		if u := r.Upgrade; u != nil {
			v.Tag, v.SHA256, v.AtBlock, v.Feature, v.HardFork, v.Snapshot, v.Undo = u.Tag, u.SHA256, u.AtBlock, u.Feature, u.HardFork, u.Snapshot, UndoMember
			if u.UndoAll {
				v.Undo = UndoAll
			}
			if u.Row != nil {
				row := TableRow(*u.Row)
				v.Row = &row
			}
		}
	}
	if o.Task != nil {
		viewTask(&v, *o.Task)
	}
	for i, step := range o.Steps {
		until := end
		if i+1 < len(o.Steps) {
			until = o.Steps[i+1].Since
		}
		v.Steps = append(v.Steps, Step{step.Name, step.Assignee, stamp(step.Since), seconds(step.Since, until), viewParts(step)})
	}
	return v
}

func viewParts(step fsm.Step) (list []Part) {
	for _, p := range step.Parts {
		list = append(list, Part{p.Member, partPercent(p), p.Text, p.Fault, stamp(p.Ended)})
	}
	return list
}

func partPercent(p fsm.Part) int {
	if p.Ended != 0 && p.Fault == "" {
		return 100
	}
	return p.Percent
}

// handoffSteps are how many a handoff has.
const handoffSteps = 5

// percentOf is how far an operation is, or was when it ended. Each member counts the same, and so does the staging of an upgrade;
// handoffs and waiting count nothing.
func percentOf(o fsm.Operation) int {
	switch {
	case o.Outcome == fsm.Done:
		return 100
	case len(o.Steps) == 0:
		return 0
	case o.Task != nil:
		return taskPercent(o)
	case !o.Rolling():
		return 100 * (len(o.Steps) - 1) / handoffSteps
	}
	r := o.Roll
	whole, done := 100*len(r.Members), 100*(len(r.Done)+len(r.Undone))
	if r.Upgrade != nil {
		whole += 100
		done += staged(o)
	}
	step := o.Steps[len(o.Steps)-1]
	switch step.Name {
	case fsm.StepRestart, fsm.StepSwitch, fsm.StepFork, fsm.StepUndo:
		for _, p := range step.Parts {
			if p.Ended == 0 && !slices.Contains(r.Done, p.Member) {
				done += p.Percent
			}
		}
	}
	if o.Outcome != fsm.Running {
		return min(100*done/max(whole, 1), 100)
	}
	return min(100*done/max(whole, 1), 99)
}

// staged is how far the staging of an upgrade is.
func staged(o fsm.Operation) int {
	i := slices.IndexFunc(o.Steps, func(s fsm.Step) bool { return s.Name == fsm.StepStage })
	switch {
	case i < 0:
		return 0
	case i+1 < len(o.Steps):
		return 100
	}
	sum, parts := 0, o.Steps[i].Parts
	for _, p := range parts {
		sum += partPercent(p)
	}
	return sum / max(len(parts), 1)
}

// messageOf describes in one line what an operation does, or how it ended. It depends on the state alone.
func messageOf(s *fsm.State, o fsm.Operation) string {
	if o.Outcome != fsm.Running {
		return string(o.Outcome) + because(": ", o.Reason)
	}
	step := o.Current()
	text := step.Name
	if len(step.Parts) == 0 {
		text += because(" at ", step.Assignee) + because(": ", waitsFor(s, o))
		if child, ok := childOf(s, o); ok {
			text = fmt.Sprintf("%s: from %s to %s, %s", step.Name, child.Handoff.From, child.Handoff.To, child.Current().Name)
		}
	} else {
		var parts []string
		for _, p := range step.Parts {
			parts = append(parts, partText(p, len(step.Parts) > 1))
		}
		if what := waitsFor(s, o); what != "" {
			text += " (" + what + ")"
		}
		if len(parts) == 1 {
			text += " " + parts[0]
		} else {
			text += ": " + strings.Join(parts, "; ")
		}
	}
	switch {
	case o.Task != nil:
		return text + taskStanding(*o.Task)
	case !o.Rolling():
		return text
	}
	return text + standing(o)
}

// standing describes the progress of a rolling operation: how many members are done, and the rest.
func standing(o fsm.Operation) (text string) {
	r, step := o.Roll, o.Current()
	switch n := len(r.Done); {
	case (step.Name == fsm.StepRestart || step.Name == fsm.StepSwitch) && !slices.Contains(r.Done, step.Assignee):
		text = fmt.Sprintf(" (%d of %d)", n+1, len(r.Members))
	case n > 0:
		text = fmt.Sprintf(" (%d of %d through)", n, len(r.Members))
	}
	if r.Cancel {
		text += "; it stops after that, canceled"
	}
	return text + because("; because ", r.Fault)
}

// partText describes a member's progress with its part.
func partText(p fsm.Part, many bool) string {
	switch {
	case p.Fault != "":
		return p.Member + " failed: " + p.Fault
	case p.Ended != 0:
		return p.Member + ": " + cmp.Or(p.Text, "done")
	case many && p.Percent > 0:
		return fmt.Sprintf("%s: %d %%%s", p.Member, p.Percent, because(", ", p.Text))
	}
	return p.Member + because(": ", p.Text)
}

// because puts something before a text, where there is one.
func because(before, text string) string {
	if text == "" {
		return ""
	}
	return before + text
}

// childOf is the handoff under way that belongs to an operation.
func childOf(s *fsm.State, o fsm.Operation) (fsm.Operation, bool) {
	for _, c := range s.RunningOperations() {
		if c.Parent == o.ID && c.Handoff != nil {
			return c, true
		}
	}
	return fsm.Operation{}, false
}

// waitsFor is what an operation waits for, beside those who do its step; "" for nothing.
func waitsFor(s *fsm.State, o fsm.Operation) string {
	switch o.Current().Name {
	case fsm.StepQueued:
		if other, ok := s.WaitsFor(o); ok {
			return fmt.Sprintf("%s %d", other.Kind, other.ID)
		}
	case fsm.StepTrigger, fsm.StepFork, fsm.StepArm:
		u := o.Roll.Upgrade
		switch {
		case u == nil:
		case u.AtBlock != 0:
			return fmt.Sprintf("block %d", u.AtBlock)
		case u.Feature != "":
			return "the protocol feature " + u.Feature
		case u.Row != nil:
			row := TableRow(*u.Row)
			return "the row " + rowText(&row)
		}
	case fsm.StepHandOver, fsm.StepTakeOver:
		if c, ok := childOf(s, o); ok {
			return fmt.Sprintf("%s %d", c.Kind, c.ID)
		}
	}
	return ""
}
