package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"roundtable/api/wire"
	"roundtable/fsm"
)

// message describes in one line what an operation is doing, or how it ended.
func message(state *fsm.State, o fsm.Operation) string {
	switch {
	case o.Outcome != fsm.Running:
		return string(o.Outcome) + Prefixed(": ", fsm.ShownText(o.Reason))
	case o.Task != nil && o.Task.Cancel:
		return stepText(state, o) + "; canceled, it stops when the node is back"
	case o.Rolling():
		return stepText(state, o) + rollText(o)
	}
	return stepText(state, o)
}

func stepText(state *fsm.State, o fsm.Operation) string {
	step := o.Current()
	awaited := waitsFor(state, o)
	if len(step.Assignments) == 0 {
		if h, ok := childHandoff(state, o); ok {
			return fmt.Sprintf("%s: from %s to %s, %s", step.Name, h.Handoff.From, h.Handoff.To, h.Current().Name)
		}
		return step.Name + Prefixed(" at ", step.Assignee) + Prefixed(": ", awaited)
	}
	text := step.Name
	if awaited != "" {
		text += " (" + awaited + ")"
	}
	if len(step.Assignments) == 1 {
		return text + " " + partText(step.Assignments[0], false)
	}
	var parts []string
	for _, p := range step.Assignments {
		parts = append(parts, partText(p, true))
	}
	return text + ": " + strings.Join(parts, "; ")
}

func partText(p fsm.Assignment, withPercent bool) string {
	p.Text = fsm.ShownProgress(p.Text)
	switch {
	case p.Fault != "":
		return p.Member + " failed: " + fsm.ShownText(p.Fault)
	case p.Ended != 0:
		return p.Member + ": " + cmp.Or(p.Text, "done")
	case withPercent && p.Percent > 0:
		return fmt.Sprintf("%s: %d %%%s", p.Member, p.Percent, Prefixed(", ", p.Text))
	}
	return p.Member + Prefixed(": ", p.Text)
}

// rollText describes how many members are done and, if the operation will stop early, why.
func rollText(o fsm.Operation) (text string) {
	r, step := o.Roll, o.Current()
	switch done := len(r.Done); {
	case (step.Name == fsm.StepRestart || step.Name == fsm.StepSwitch) && !slices.Contains(r.Done, step.Assignee):
		text = fmt.Sprintf(" (%d of %d)", done+1, len(r.Members))
	case done > 0:
		text = fmt.Sprintf(" (%d of %d done)", done, len(r.Members))
	}
	if r.Cancel {
		text += "; canceled, it stops after this step"
	}
	return text + Prefixed("; because ", fsm.ShownText(r.Fault))
}

func childHandoff(state *fsm.State, parent fsm.Operation) (fsm.Operation, bool) {
	for _, o := range state.RunningOperations() {
		if o.Parent == parent.ID && o.Handoff != nil {
			return o, true
		}
	}
	return fsm.Operation{}, false
}

// waitsFor names the other operation or the chain event that an operation is waiting for, or returns "".
func waitsFor(state *fsm.State, o fsm.Operation) string {
	switch o.Current().Name {
	case fsm.StepQueued:
		if other, ok := state.WaitsFor(o); ok {
			return fmt.Sprintf("%s %d", other.Kind, other.ID)
		}
	case fsm.StepHandOver, fsm.StepTakeOver:
		if h, ok := childHandoff(state, o); ok {
			return fmt.Sprintf("%s %d", h.Kind, h.ID)
		}
	case fsm.StepTrigger, fsm.StepFork, fsm.StepArm:
		switch u := o.Roll.Upgrade; {
		case u == nil:
		case u.AtBlock != 0:
			return fmt.Sprintf("block %d", u.AtBlock)
		case u.Feature != "":
			return "the protocol feature " + u.Feature
		case u.Row != nil:
			return "the row " + FormatRow(new(wire.TableRow(*u.Row)))
		}
	}
	return ""
}
