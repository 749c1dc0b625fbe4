package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"roundtable/api/wire"
	"roundtable/cluster/operations"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/term"
	"roundtable/fsm"
)

func isBackupTask(o wire.Operation) bool { return o.Repository != "" || o.Kind == fsm.KindRestore }

// hasParts reports whether an operation has per-member progress (parts), as rolling operations and backup tasks do.
func hasParts(o wire.Operation) bool { return len(o.Members) > 0 || isBackupTask(o) }

// Purpose describes in a few words what an operation does.
func Purpose(o wire.Operation) string {
	members := strings.Join(o.Members, ", ")
	switch {
	case isBackupTask(o):
		return taskPurpose(o)
	case o.Parent != "":
		return fmt.Sprintf("%s -> %s, part of %s", o.From, o.To, o.Parent)
	case o.To != "":
		return fmt.Sprintf("%s -> %s (%s)", o.From, o.To, o.When)
	case o.Tag != "":
		return "to " + o.Tag + ": " + members
	}
	return members
}

// Activity describes what an operation is doing and, if it is blocked, why.
func Activity(o wire.Operation) string {
	text := cmp.Or(o.Message, o.Step)
	if o.Outcome == fsm.Running && !strings.Contains(text, o.Reason) {
		text += "; " + o.Reason
	}
	return text
}

// Operations prints a table of operations.
func Operations(w *term.Printer, list []wire.Operation) {
	if len(list) == 0 {
		w.Line("no operations")
		return
	}
	rows := [][]any{}
	for _, o := range list {
		step := "-"
		switch {
		case o.Outcome == fsm.Running:
			step = Activity(o)
		case o.Reason != "":
			step = shortReason(reasonWithEllipsis(o))
		}
		rows = append(rows, []any{o.ID, o.Kind, Purpose(o), outcomeCell(o.Outcome), Relative(o.Started, w.Now()),
			fmt.Sprintf("%.2f s", o.Seconds), step})
	}
	w.Table([]string{"id", "kind", "what", "outcome", "started", "took", "step or reason"}, rows)
}

const maxReasonLen = 100

// shortReason truncates a reason for the table; `roundtable operations ID` shows it in full.
func shortReason(reason string) string {
	if runes := []rune(reason); len(runes) > maxReasonLen {
		return strings.TrimSpace(string(runes[:maxReasonLen])) + " ..."
	}
	return reason
}

func outcomeCell(o fsm.Outcome) any {
	switch o {
	case fsm.Running:
		return term.Yellow.Paint(string(o))
	case fsm.Failed, fsm.Expired:
		return term.Red.Paint(string(o))
	}
	return string(o)
}

// Operation prints an operation with its steps.
func Operation(w *term.Printer, o wire.Operation) {
	w.Line("%s %s: %s, requested by %s, %s", o.Kind, o.ID, Purpose(o), OrDash(requester(o.Actor, o.By)),
		DateTime(o.Started))
	detail := ""
	switch {
	case o.Outcome != fsm.Running && o.Reason != "":
		detail = ": " + reasonWithEllipsis(o)
	case o.Outcome == fsm.Running && hasParts(o):
		detail = fmt.Sprintf(", %d %%: %s", o.Percent, Activity(o))
	}
	w.Line("%s%s, %.2f s", outcomeCell(o.Outcome), detail, o.Seconds)
	if o.Why != "" {
		w.Line("assigned to %s: %s", o.Member, o.Why)
	}
	if states := memberStates(o); states != "" {
		w.Line("%s", states)
	}
	if o.Outcome == fsm.Running && o.Deadline != "" {
		w.Line("this step times out at %s", DateTime(o.Deadline))
	}
	w.Line("")
	printSteps(w, o)
}

// printSteps prints the steps, with per-member results if there are any.
func printSteps(w *term.Printer, o wire.Operation) {
	header := []string{"step", "by", "since", "took"}
	rows := [][]any{}
	if hasParts(o) {
		header = append(header, "result")
	}
	for i, s := range o.Steps {
		current := o.Outcome == fsm.Running && i+1 == len(o.Steps)
		row := []any{s.Name, cmp.Or(assignees(s), "the leader"), clockMillis(s.Since), fmt.Sprintf("%.3f s", s.Seconds)}
		if !hasParts(o) {
			rows = append(rows, row)
			continue
		}
		if len(s.Parts) == 1 {
			rows = append(rows, append(row, partCell(s.Parts[0], current)))
			continue
		}
		rows = append(rows, append(row, ""))
		for _, p := range s.Parts {
			rows = append(rows, []any{"", p.Member, clockMillis(p.Ended), "", partCell(p, current)})
		}
	}
	w.Table(header, rows)
}

// partCell shows one member's result or progress in a step. A step can end before the member has finished.
func partCell(p wire.Part, current bool) any {
	switch {
	case p.Fault != "":
		return term.Red.Paint(partLine(p))
	case p.Ended == "" && !current:
		return strings.TrimSuffix("unfinished: "+partLine(p), ": ")
	}
	return partLine(p)
}

// Done prints the result of a successful operation.
func Done(w *term.Printer, o wire.Operation) {
	reason := ""
	if o.Reason != "" {
		reason = ": " + o.Reason
	}
	w.Line("%s %s done%s in %.2f s%s", o.Kind, o.ID, resultText(o), o.Seconds, reason)
}

// Canceled prints the response to a request to cancel an operation.
func Canceled(w *term.Printer, o wire.Operation) {
	switch {
	case o.Outcome != fsm.Running:
		w.Line("%s", strings.TrimSuffix(fmt.Sprintf("%s %s %s; %s", o.Kind, o.ID, o.Outcome, memberStates(o)), "; "))
	case isBackupTask(o):
		w.Line("%s %s stops when the node is back: %s", o.Kind, o.ID, Activity(o))
	default:
		w.Line("%s %s stops after the current member: %s", o.Kind, o.ID, Activity(o))
	}
	if o.Outcome == fsm.Running {
		w.Line("to see the result: roundtable operations %s --follow", o.ID)
	}
}

// Failure returns the error for an operation that did not succeed. consequence is appended to its reason.
func Failure(o wire.Operation, consequence string) error {
	step := ""
	hint := "see: roundtable status"
	if name := failedStep(o); name != "" {
		step = fmt.Sprintf(" at step %q", name)
	}
	if hasParts(o) {
		hint = "see: roundtable operations " + o.ID
	}
	if o.WayBack != "" {
		hint = "to roll back the upgraded nodes: " + o.WayBack
	}
	message := fmt.Sprintf("%s %s %s%s: %s%s", o.Kind, o.ID, o.Outcome, step, wholeReason(o), consequence)
	if states := memberStates(o); states != "" {
		message += "\n" + states
	}
	return &exit.Error{
		Code: exit.Failed, Message: message, Hint: hint, Reason: "operation." + string(o.Outcome), Operation: o.ID,
	}
}

// failedStep returns the step at which an operation failed, ignoring the rollback after it; "" if it has no steps.
func failedStep(o wire.Operation) string {
	for i, s := range o.Steps {
		if s.Name == fsm.StepUndo && i > 0 { // no member reported a fault, so the step timed out
			return o.Steps[i-1].Name
		}
		// A fault while awaiting an upgrade's trigger is not fatal: only one member has to see the trigger.
		if s.Name != fsm.StepTrigger && slices.ContainsFunc(s.Parts, func(p wire.Part) bool { return p.Fault != "" }) {
			return s.Name
		}
	}
	if n := len(o.Steps); n > 0 {
		return o.Steps[n-1].Name
	}
	return ""
}

// A reason of truncatedReasonLen bytes or more may have been truncated by the state machine.
const truncatedReasonLen = 397

// wholeReason returns an operation's reason. If that was truncated, it returns the members' own faults instead, one
// per line.
func wholeReason(o wire.Operation) string {
	if len(o.Reason) < truncatedReasonLen {
		return o.Reason
	}
	var faults []string
	for _, s := range o.Steps {
		for _, p := range s.Parts {
			if p.Fault != "" && s.Name != fsm.StepTrigger {
				faults = append(faults, p.Member+": "+p.Fault)
			}
		}
	}
	if len(faults) < 2 { // a single fault is no longer than the reason
		return reasonWithEllipsis(o)
	}
	return strings.Join(faults, "\n")
}

// reasonWithEllipsis returns an operation's reason, with an ellipsis if it was truncated.
func reasonWithEllipsis(o wire.Operation) string {
	if len(o.Reason) >= truncatedReasonLen {
		return strings.TrimSpace(o.Reason) + " ..."
	}
	return o.Reason
}

// resultText describes what a successful operation changed; "" if there was nothing to do.
func resultText(o wire.Operation) string {
	switch done := strings.Join(o.Done, ", "); {
	case isBackupTask(o):
		return taskResult(o)
	case len(o.Members) == 0:
		return ": " + o.From + " -> " + o.To
	case done == "":
		return ""
	case o.Tag != "":
		return ": " + o.Tag + " on " + done
	default:
		return ": " + done
	}
}

// memberStates groups members by the state that a rolling operation left them in. While the operation runs, only
// finished members are listed.
func memberStates(o wire.Operation) string {
	var unchanged, down []string
	for _, id := range o.Members {
		switch {
		case o.Outcome == fsm.Running || slices.Contains(o.Done, id) || slices.Contains(o.Undone, id):
		case mayHaveStopped(o, id):
			down = append(down, id)
		default:
			unchanged = append(unchanged, id)
		}
	}
	return strings.Join(formatGroups([]group{
		{"done", o.Done}, {"rolled back", o.Undone}, {"not confirmed running", down}, {"unchanged", unchanged},
	}), "; ")
}

// mayHaveStopped reports whether an operation may have stopped a member's node.
func mayHaveStopped(o wire.Operation, member string) bool {
	return slices.ContainsFunc(o.Steps, func(s wire.Step) bool {
		return fsm.TraitsOfStep(s.Name).Rolls &&
			slices.ContainsFunc(s.Parts, func(p wire.Part) bool { return p.Member == member })
	})
}

type group struct {
	label string
	ids   []string
}

func formatGroups(groups []group) (texts []string) {
	for _, g := range groups {
		if len(g.ids) > 0 {
			texts = append(texts, g.label+": "+strings.Join(g.ids, ", "))
		}
	}
	return texts
}

// Rollout prints a warning unless every node runs with the overlay (the cluster-wide config.ini lines).
func Rollout(w *term.Printer, c wire.ClusterConfig) {
	switch r := c.Rollout; {
	case r != nil && r.Discarded != "":
		w.Line("%s", term.Yellow.Paint("the last overlay failed and was discarded; see: roundtable operations "+r.Discarded))
	case r != nil && r.State == operations.RolloutApplied:
	case r != nil && (r.State == operations.RolloutBlocked || r.State == operations.RolloutFailed):
		w.Line("%s", term.Yellow.Paint("some nodes run an outdated config: "+r.Reason+"; see: roundtable rollout --help"))
	case len(c.Waiting) > 0:
		w.Line("%s", term.Yellow.Paint("a rollout of the configuration is due on "+strings.Join(c.Waiting, ", ")+
			"; see: roundtable operations"))
	case c.Pending:
		w.Line("%s", term.Yellow.Paint("not all nodes have the overlay yet: a rollout starts a few seconds after "+
			"the last change, unless this overlay failed before; see: roundtable operations"))
	}
}
