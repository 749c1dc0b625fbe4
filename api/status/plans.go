package status

import (
	"cmp"
	"maps"
	"slices"

	"roundtable/api/wire"
	"roundtable/fsm"
)

// Plan returns the view of a plan. It omits Waits (why a due run has not started), which only the leader knows.
func Plan(state *fsm.State, p fsm.Plan) wire.Plan {
	t := p.Task
	last, _ := state.Operation(p.Operation)
	view := wire.Plan{
		ID: p.ID, Action: p.Name, Kind: t.Copies, Repository: t.Repository, Member: t.Member,
		Keep: FormatLength(t.Keep), Trial: t.Trial, Unknown: t.Unknown, Limit: FormatLength(t.Limit),
		AcceptDowntime: t.Downtime,
		Every:          FormatLength(p.Every), Cron: p.Cron, Blocks: p.Blocks,
		Jitter: FormatLength(p.Jitter), Blackout: FormatLength(p.Blackout),
		Missed: wire.SkipLate, Late: FormatLength(p.Late), Tries: state.PlanRetries(p), Disabled: p.Disabled,
		Fired: wire.FormatMillis(p.Fired), Operation: idText(p.Operation), Outcome: last.Outcome, Reason: last.Reason,
		Try: p.Try, Count: p.Count, Skipped: p.Skipped, Why: p.Why, Actor: p.Actor,
	}
	if p.CatchUp {
		view.Missed = wire.CatchUp
	}
	if !p.Disabled {
		view.Due = wire.FormatMillis(p.Due)
		view.DueBlock = p.DueBlock
	}
	return view
}

// PlannedHandoff returns the view of a scheduled handoff, as a plan that runs once.
func PlannedHandoff(id string, h fsm.PlannedHandoff) wire.Plan {
	return wire.Plan{
		ID: id, Action: fsm.KindHandoff, To: h.To, When: h.When,
		Due: wire.FormatMillis(h.At), Missed: wire.SkipLate, Actor: h.Actor,
	}
}

// plannedHandoffs returns the scheduled handoffs, soonest first.
func plannedHandoffs(state *fsm.State) (list []wire.Plan) {
	byTime := func(a, b string) int {
		return cmp.Or(cmp.Compare(state.Handoffs[a].At, state.Handoffs[b].At), cmp.Compare(a, b))
	}
	for _, id := range slices.SortedFunc(maps.Keys(state.Handoffs), byTime) {
		list = append(list, PlannedHandoff(id, state.Handoffs[id]))
	}
	return list
}

// PlanFailing reports whether the last operation that a plan started has failed or expired.
func PlanFailing(state *fsm.State, p fsm.Plan) bool {
	o, _ := state.Operation(p.Operation)
	return failed(o)
}
