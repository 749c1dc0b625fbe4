package view

import (
	"cmp"
	"fmt"
	"math"
	"strings"
	"time"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/term"
	"roundtable/fsm"
)

const jobLabelWidth = 12

// Jobs prints a table of jobs, followed by what needs attention.
func Jobs(w *term.Printer, list wire.JobList) {
	rows := [][]any{}
	for _, j := range list.Jobs {
		last := "-"
		outcome := any("-")
		if len(j.Results) > 0 {
			last, outcome = Relative(j.Results[0].Ended, w.Now()), jobOutcome(j.Results[0].Outcome)
		}
		rows = append(rows, []any{
			j.ID, j.Kind, j.Schedule, jobStatus(j), JobNext(j, w.Now()), last, outcome, j.Counts.Done, j.Counts.Failed,
		})
	}
	if len(rows) == 0 {
		w.Line("no jobs")
	} else {
		w.Table([]string{"job", "kind?", "when", "status", "next", "last", "outcome", "done?", "failed?"}, rows)
	}
	for _, j := range list.Jobs {
		if j.Waits != "" {
			w.Para("", term.Printable(j.ID)+" is waiting: ", j.Waits)
		}
		if len(j.Results) > 0 && j.Results[0].Outcome == fsm.JobFailed {
			w.Para(term.Red, term.Printable(j.ID)+" failed: ", OrDash(j.Results[0].Message))
		}
	}
	for _, f := range list.Refused {
		w.Para(term.Red, "refused: ", refusedFile(f))
	}
}

func refusedFile(f wire.RefusedJobFile) string { return f.File + " on " + f.Member + ": " + f.Problem }

func jobStatus(j wire.Job) term.Styled {
	switch j.Status {
	case wire.JobOrphaned:
		return term.Red.Paint(j.Status)
	case wire.JobDisabled, wire.JobWaiting:
		return term.Yellow.Paint(j.Status)
	}
	return term.Plain.Paint(j.Status)
}

// JobSummary describes what a job does and when.
func JobSummary(j wire.Job) string {
	summary := string(j.Kind)
	for i, a := range jobActions(j.Definition) {
		if i > 0 {
			summary += " +"
		}
		summary += " " + a.Account + "::" + a.Name
	}
	return summary + ", " + j.Schedule
}

func jobActions(d wire.JobDefinition) []wire.JobAction {
	if d.Action == nil {
		return nil
	}
	return append([]wire.JobAction{*d.Action}, d.MoreActions...)
}

// JobNext describes when a job runs next.
func JobNext(j wire.Job, now time.Time) string {
	d := j.Definition
	at, err := time.Parse(time.RFC3339, j.Next)
	runsByTime := d.Every != "" || d.Cron != "" || d.After != ""
	runsByBlock := d.EveryBlocks != 0 || d.AtBlock != 0
	switch {
	case j.Disabled || j.Status == wire.JobOrphaned || j.Status == wire.JobFinished:
		return "none"
	case j.NextBlock != 0:
		return fmt.Sprintf("at block %d", j.NextBlock)
	case err == nil && at.Sub(now) < time.Second:
		return "due"
	case err == nil:
		return Relative(j.Next, now)
	case d.On != "":
		return "at the event"
	case d.Follows != "":
		return "after " + d.Follows
	case d.After != "" && j.Firing != nil:
		return "after the current run"
	case runsByTime || runsByBlock:
		return "unknown"
	case d.Range != nil:
		return "when new blocks arrive"
	}
	return "on request"
}

// Job prints a job's state, its settings and its last results.
func Job(w *term.Printer, j wire.Job) {
	w.Line("%s: %s", j.ID, JobSummary(j))
	jobState(w, j)
	jobSettings(w, j.Definition)
	jobSource(w, j)
	if j.Firing != nil && len(j.Firing.Running) > 0 {
		w.Line("")
		jobAttempts(w, j.Firing.Running)
	}
	if len(j.Results) > 0 {
		w.Line("")
		jobResults(w, j.Results)
	}
	if len(j.Dropped) > 0 {
		w.Line("")
		printDroppedRuns(w, j.Dropped)
	}
}

func jobState(w *term.Printer, j wire.Job) {
	field := func(name string, value any) { w.Field(jobLabelWidth, name, value) }
	status := jobStatus(j)
	if j.Disabled && j.Status != wire.JobDisabled {
		status.Text += ", disabled"
	}
	field("status", status)
	next := JobNext(j, w.Now())
	if j.Next != "" && !j.Disabled {
		next += ", " + DateTime(j.Next)
	}
	field("next", next)
	field("waiting", term.Yellow.Paint(j.Waits))
	if j.Queued > 0 {
		field("queued", Plural(j.Queued, "run"))
	}
	if f := j.Firing; f != nil {
		field("current run", runSummary(*f, w.Now()))
		field("message", f.Message)
		if f.Doubt != "" {
			field("in doubt", term.Red.Paint(f.Doubt))
		}
		if f.Doubt != "" || f.Span.Until != "" {
			times, blocks := SpanOfDoubt(f.Span)
			field("due", times)
			field("blocks", blocks)
			field("settle it", "look for its action in that whole range, then run: roundtable job settle "+j.ID+
				" --done, or --not-done")
		}
		if f.Transaction != "" {
			field("transaction", f.Transaction+", not irreversible yet, expires "+DateTime(f.Expires))
		}
	}
	switch {
	case j.Cursor != 0:
		field("cursor", fmt.Sprintf("done up to block %d", j.Cursor))
	case j.Definition.Range != nil:
		field("cursor", "no block has been processed yet")
	}
	field("state", string(j.State))
	counts := fmt.Sprintf("%d done, %d failed, %d skipped", j.Counts.Done, j.Counts.Failed, j.Counts.Skipped)
	if j.Counts.Dropped > 0 {
		counts += fmt.Sprintf("; events dropped from a full queue: %d", j.Counts.Dropped)
	}
	field("runs", counts)
	if j.Failures > 0 {
		field("failing", term.Red.Paint(Plural(j.Failures, "failed run")+" in a row"))
	}
	if j.Succeeded != "" {
		field("succeeded", Relative(j.Succeeded, w.Now())+", "+DateTime(j.Succeeded))
	}
	if j.Items > 0 {
		field("items", fmt.Sprintf("%d, size %s", j.Items, byteSize(j.ItemsSize)))
	}
}

func runSummary(f wire.JobFiring, now time.Time) string {
	text := fmt.Sprintf("%d (%s)", f.Number, strings.TrimSpace(string(f.Trigger)+" "+f.Subject))
	if f.Trigger == fsm.TriggerRemoval {
		text = "removing " + f.Subject
	}
	if f.To != 0 {
		text += ", blocks " + blockSpan(f.From, f.To)
	}
	return text + ", started " + Relative(f.Started, now) + ", " + Plural(f.Attempts, "attempt")
}

func jobSettings(w *term.Printer, d wire.JobDefinition) {
	field := func(name, value string) { w.Field(jobLabelWidth, name, value) }
	for _, a := range jobActions(d) {
		if len(d.MoreActions) > 0 {
			field("action", a.Account+"::"+a.Name)
		}
		field("permission", a.Permission+", key in "+a.KeyFile)
		for _, s := range a.Cosigners {
			field("permission", s.Permission+", key in "+s.KeyFile)
		}
		field("data", cmp.Or(string(a.Data), "from its command"))
		if len(a.NotYet) > 0 {
			field("not yet", `"`+strings.Join(a.NotYet, `", "`)+`"`)
		}
	}
	field("params", string(d.Params))
	if r := d.Range; r != nil {
		from := "the current block at its first run"
		to := "following the chain"
		if r.From != 0 {
			from = fmt.Sprintf("block %d", r.From)
		}
		if r.To != 0 {
			to = fmt.Sprintf("to block %d", r.To)
		}
		field("range", fmt.Sprintf("from %s, %s; pieces of %d, %d at a time", from, to, r.Piece, r.Parallel))
	}
	field("runs on", jobPlacement(d))
	field("jitter", d.Jitter)
	field("late", d.Late)
	if d.CatchUp {
		field("missed", "catch up once")
	}
	field("timeout", d.Timeout)
	field("stall", d.Stall)
	field("retries", fmt.Sprintf("%d, back-off %s", d.Retries, d.Backoff))
	if d.Space > 0 {
		field("space", byteSize(d.Space))
	}
	field("keep", d.Keep)
}

func jobPlacement(d wire.JobDefinition) string {
	switch {
	case d.Needs != "":
		return "workers that can do " + d.Needs
	case d.Member != "" && d.Holder:
		return d.Member + ", even while it is the holder"
	case d.Member != "":
		return d.Member + ", unless it is the holder"
	case d.Holder:
		return "fit standbys in turn, or else the holder"
	}
	return "fit standbys in turn"
}

func jobSource(w *term.Printer, j wire.Job) {
	field := func(name string, value any) { w.Field(jobLabelWidth, name, value) }
	switch {
	case !j.FromFile:
		field("added by", OrDash(j.Actor))
	case len(j.Members) == 0:
		field("file",
			term.Red.Paint("none is active; repair or restore it, or remove the job: roundtable job remove "+j.ID))
	default:
		field("file", "on "+strings.Join(j.Members, ", "))
	}
	if len(j.Outdated) > 0 {
		field("outdated", term.Yellow.Paint("another version is on "+strings.Join(j.Outdated, ", ")+
			", where the job does not run"))
	}
	for _, f := range j.Refused {
		field("refused", term.Red.Paint(refusedFile(f)))
	}
	for _, u := range j.Unconfined {
		field("unconfined", term.Yellow.Paint("on "+u.Member+" its command can read the manager's keys: "+u.Reason))
	}
}

func jobAttempts(w *term.Printer, list []wire.JobAttempt) {
	rows := [][]any{}
	for _, a := range list {
		cursor := "-"
		if a.Cursor != 0 {
			cursor = fmt.Sprint(a.Cursor)
		}
		rows = append(rows, []any{
			a.ID, attemptRunner(a), Relative(a.Started, w.Now()), Relative(a.Advanced, w.Now()),
			blockSpan(a.From, a.To), cursor,
		})
	}
	w.Table([]string{"attempt", "on", "started", "advanced", "blocks", "cursor"}, rows)
}

func attemptRunner(a wire.JobAttempt) string { return cmp.Or(a.Member, "worker "+a.Worker) }

// JobItems prints what a job has produced, and the reasons for any failed removals.
func JobItems(w *term.Printer, list []wire.JobItem) {
	if len(list) == 0 {
		w.Line("no items")
		return
	}
	rows := [][]any{}
	for _, i := range list {
		expires := any("never")
		if at, err := time.Parse(time.RFC3339, i.Expires); err == nil && at.After(w.Now()) {
			expires = Relative(i.Expires, w.Now())
		} else if i.Expires != "" {
			expires = term.Yellow.Paint("expired " + Relative(i.Expires, w.Now()))
		}
		rows = append(rows, []any{
			i.Place, OrDash(i.Member), byteSize(i.Size), blockSpan(i.From, i.To), Relative(i.Created, w.Now()), expires,
		})
	}
	w.Table([]string{"place", "member", "size", "blocks", "created?", "expires"}, rows)
	for _, i := range list {
		if i.Failures > 0 {
			text := fmt.Sprintf("%s, tried %s", i.Place, Plural(i.Failures, "time"))
			w.Para(term.Red, "not removed: ", strings.TrimSuffix(text+": "+i.Problem, ": "))
		}
	}
}

// Workers prints the remote workers.
func Workers(w *term.Printer, list []wire.RemoteWorker) {
	if len(list) == 0 {
		w.Line("no worker has asked for work")
		return
	}
	rows := [][]any{}
	for _, r := range list {
		rows = append(rows, []any{
			r.Name, strings.Join(r.Can, ", "), OrDash(strings.Join(r.Working, ", ")), Relative(r.Seen, w.Now()), r.Via,
			OrDash(r.Actor),
		})
	}
	w.Table([]string{"worker", "can", "working on", "seen", "via?", "token?"}, rows)
}

func blockSpan(from, to uint32) string {
	if to == 0 {
		return "-"
	}
	return fmt.Sprintf("%d to %d", from, to)
}

func byteSize(n uint64) string { return Size(int64(min(n, math.MaxInt64))) }
