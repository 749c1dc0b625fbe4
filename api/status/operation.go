package status

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"roundtable/api/wire"
	"roundtable/cluster/health"
	"roundtable/cluster/operations"
	"roundtable/fsm"
)

// Operation returns the view of an operation. It uses only the state, so it omits why the operation is blocked: the
// leader decides that. now is in Unix milliseconds.
func Operation(state *fsm.State, o fsm.Operation, now int64) wire.Operation {
	end := cmp.Or(o.Ended, now)
	view := wire.Operation{
		ID: idText(o.ID), Kind: o.Kind, Parent: idText(o.Parent), By: o.By, Actor: o.Actor,
		Outcome: o.Outcome, Reason: fsm.ShownText(o.Reason), Step: o.Current().Name, Steps: steps(o, end),
		Percent: percent(o), Message: message(state, o), WaitsFor: waitsFor(state, o),
		Started: wire.FormatMillis(o.Started), Ended: wire.FormatMillis(o.Ended), Seconds: FormatSeconds(o.Started, end),
	}
	overdue := o.Rolling() && o.Current().Finished() && now > o.Deadline // the next step may have a valid reason to wait
	if o.Outcome == fsm.Running && !overdue {
		view.Deadline = wire.FormatMillis(o.Deadline)
	}
	if h := o.Handoff; h != nil {
		view.From = h.From
		view.To = h.To
		view.When = h.When
	}
	if o.Roll != nil {
		addRoll(&view, o.Roll)
		if o.Outcome == fsm.Done { // other outcomes keep their own reason
			view.Reason = cmp.Or(crashText(o.Roll), view.Reason)
		}
	}
	if o.Kind == fsm.KindUpgrade && failed(o) {
		if command, upgrade := rollbackCommand(state); upgrade == o.ID {
			view.WayBack = command
		}
	}
	if t := o.Task; t != nil {
		view.Repository = t.Repository
		view.Copies = t.Copies
		view.Backup = t.Backup
		view.Member = t.Member
		view.Plan = t.Plan
		view.Trial = t.Trial
		view.Unknown = t.Unknown
		view.Auto = t.Auto
		view.Avoid = t.Avoid
		view.Limit = FormatLength(t.Limit)
		view.Keep = FormatLength(t.Keep)
		view.Canceling = t.Cancel
		view.Why = t.Why
		if t.Given {
			// the id is not in the catalog
			view.Backup = ""
			view.Copies = fsm.CopiesSnapshot
		}
	}
	return view
}

// LiveOperation is like Operation, but also uses the members' reports to show when the operation is waiting for an
// upgraded or reconfigured node to prove healthy.
func LiveOperation(state *fsm.State, o fsm.Operation, peers map[string]health.Peer, now time.Time) wire.Operation {
	view := Operation(state, o, now.UnixMilli())
	if wait := operations.ExplainStabilityWait(state, o, peers, now); wait != "" {
		view.Message = wait + rollText(o)
		view.Reason = wait
	}
	return view
}

// crashText lists the nodes that crashed after their health check, if any.
func crashText(r *fsm.Roll) string {
	var list []string
	for _, id := range slices.Sorted(maps.Keys(r.Crashed)) {
		list = append(list, "the node of "+id+" crashed afterwards: "+r.Crashed[id])
	}
	return strings.Join(list, "; ")
}

func addRoll(view *wire.Operation, r *fsm.Roll) {
	view.Members = r.Members
	view.Limit = (time.Duration(r.Limit) * time.Millisecond).String()
	view.TakeOver = r.TakeOver
	view.Done = r.Done
	view.Undone = r.Undone
	view.Fault = fsm.ShownText(r.Fault)
	view.Canceling = r.Cancel
	u := r.Upgrade
	if u == nil {
		return
	}
	view.Tag = u.Tag
	view.SHA256 = u.SHA256
	view.AtBlock = u.AtBlock
	view.Feature = u.Feature
	view.HardFork = u.HardFork
	view.Snapshot = u.Snapshot
	view.Undo = wire.UndoMember
	if u.UndoAll {
		view.Undo = wire.UndoAll
	}
	if u.Row != nil {
		view.Row = new(wire.TableRow(*u.Row))
	}
}

// steps returns the views of an operation's steps. The last one lasts until end.
func steps(o fsm.Operation, end int64) []wire.Step {
	list := []wire.Step{}
	for i, step := range o.Steps {
		until := end
		if i+1 < len(o.Steps) {
			until = o.Steps[i+1].Since
		}
		view := wire.Step{
			Name: step.Name, Assignee: step.Assignee,
			Since: wire.FormatMillis(step.Since), Seconds: FormatSeconds(step.Since, until),
		}
		for _, p := range step.Assignments {
			view.Parts = append(view.Parts, wire.Part{
				Member: p.Member, Percent: partPercent(p), Ended: wire.FormatMillis(p.Ended),
				Text: fsm.ShownProgress(p.Text), Fault: fsm.ShownText(p.Fault),
			})
		}
		list = append(list, view)
	}
	return list
}

func failed(o fsm.Operation) bool { return o.Outcome == fsm.Failed || o.Outcome == fsm.Expired }
