package view

import (
	"cmp"
	"fmt"
	"time"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/term"
	"roundtable/fsm"
)

// Plans prints a table of plans (scheduled operations), followed by what each is waiting for.
func Plans(w *term.Printer, list []wire.Plan) {
	if len(list) == 0 {
		w.Line("no plans")
		return
	}
	rows := [][]any{}
	for _, p := range list {
		next := PlanDue(p, w.Now())
		last := Relative(p.Fired, w.Now())
		rows = append(rows, []any{p.ID, planPurpose(p), planSchedule(p), next, last, planOutcome(p), p.Count, p.Skipped})
	}
	w.Table([]string{"plan", "what", "when", "next", "last", "outcome", "fired", "skipped"}, rows)
	for _, p := range list {
		if p.Waits != "" {
			w.Para("", p.ID+" is waiting: ", p.Waits)
		}
	}
}

// PlanSummary describes what a plan does and when.
func PlanSummary(p wire.Plan) string { return planPurpose(p) + ", " + planSchedule(p) }

func planPurpose(p wire.Plan) string {
	if p.Action == fsm.KindHandoff {
		return "handoff to " + cmp.Or(p.To, "the best standby") + ", " + p.When
	}
	text := p.Action
	if p.Kind != "" {
		text += " of " + p.Kind
	}
	text += " in " + p.Repository
	if p.Member != "" {
		text += " by " + p.Member
	}
	if p.Trial {
		text += ", test restore"
	}
	if p.Unknown {
		text += ", including unknown backups"
	}
	return text
}

func planSchedule(p wire.Plan) string {
	switch {
	case p.Every != "":
		return "every " + p.Every
	case p.Cron != "":
		return "cron " + p.Cron
	case p.Action == fsm.KindHandoff:
		return "once"
	}
	return "every " + Plural(int(p.Blocks), "block")
}

// PlanDue describes when a plan runs next.
func PlanDue(p wire.Plan, now time.Time) any {
	switch {
	case p.Disabled:
		return term.Yellow.Paint("disabled")
	case p.DueBlock != 0:
		return fmt.Sprintf("at block %d", p.DueBlock)
	}
	return Relative(p.Due, now)
}

func planOutcome(p wire.Plan) any {
	if p.Outcome == "" {
		return "-"
	}
	return outcomeCell(p.Outcome)
}

// Plan prints a plan's settings and its last run.
func Plan(w *term.Printer, p wire.Plan) {
	w.Line("%s: %s, %s", p.ID, planPurpose(p), planSchedule(p))
	field := func(name, value string) { w.Field(12, name, value) }
	w.Line("  %-12s%s", "next", PlanDue(p, w.Now()))
	if p.Action == fsm.KindHandoff {
		field("at", DateTime(p.Due))
		field("created by", p.Actor)
		return
	}
	field("waiting", p.Waits)
	field("keep", p.Keep)
	field("limit", p.Limit)
	field("jitter", p.Jitter)
	field("blackout", p.Blackout)
	field("missed", p.Missed)
	field("late", p.Late)
	field("retries", fmt.Sprint(p.Tries))
	field("fired", Plural(int(p.Count), "time"))
	if p.Operation != "" {
		last := DateTime(p.Fired) + ", operation " + p.Operation
		if p.Outcome != "" {
			last += ", " + string(p.Outcome)
		}
		if p.Reason != "" {
			last += ": " + p.Reason
		}
		if p.Try > 0 {
			last += fmt.Sprintf(" (retry %d of %d)", p.Try, p.Tries)
		}
		field("last", last)
	}
	if p.Skipped > 0 {
		field("skipped", Plural(int(p.Skipped), "time")+": "+OrDash(p.Why))
	}
	field("created by", p.Actor)
}
