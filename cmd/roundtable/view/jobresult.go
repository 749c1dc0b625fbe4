package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/term"
	"roundtable/fsm"
	"roundtable/internal/textutil"
)

func jobResults(w *term.Printer, list []wire.JobResult) {
	rows := [][]any{}
	for _, r := range list {
		block := "-"
		if r.Block != 0 {
			block = fmt.Sprint(r.Block)
		}
		rows = append(rows, []any{
			r.Firing, Relative(r.Ended, w.Now()), jobOutcome(r.Outcome), OrDash(r.Runner), block, r.Attempts,
			jobDuration(r), r.Trigger, OrDash(r.Message),
		})
	}
	w.Table([]string{"run", "ended", "outcome", "on", "block?", "attempts?", "took?", "trigger?", "message"}, rows)
}

func jobDuration(r wire.JobResult) string {
	return textutil.FormatDuration(time.Duration(r.Took) * time.Millisecond)
}

func jobOutcome(o fsm.JobOutcome) term.Styled {
	switch o {
	case fsm.JobDone, fsm.JobUnneeded:
		return term.Plain.Paint(string(o))
	case fsm.JobSkipped, fsm.JobCanceled:
		return term.Yellow.Paint(string(o))
	default:
		return term.Red.Paint(string(o))
	}
}

// JobActivity describes what a job is doing, for a user who is waiting for a run.
func JobActivity(j wire.Job) string {
	f := j.Firing
	if f == nil {
		return "waiting: " + cmp.Or(j.Waits, "the run has not begun")
	}
	var runners []string
	for _, a := range f.Running {
		runners = append(runners, attemptRunner(a))
	}
	name := fmt.Sprintf("run %d", f.Number)
	if f.Trigger == fsm.TriggerRemoval {
		name = "the removal of " + f.Subject
	}
	if len(runners) == 0 {
		return name + " is waiting" + detail(j.Waits) + detail(f.Message)
	}
	return name + " is in progress on " + strings.Join(runners, ", ") + detail(f.Message)
}

func detail(text string) string {
	if text == "" {
		return ""
	}
	return ": " + text
}

// JobEnding describes how a run ended.
func JobEnding(id string, r wire.JobResult) string {
	verb := "was " + string(r.Outcome)
	switch r.Outcome {
	case fsm.JobDone:
		verb = "is done"
	case fsm.JobUnneeded:
		verb = "found nothing to do"
	case fsm.JobFailed:
		verb = "failed"
	case fsm.JobUnknown:
		verb = "ended with an unknown outcome"
	case fsm.JobSkipped, fsm.JobCanceled:
	}
	text := fmt.Sprintf("run %d of %s %s", r.Firing, id, verb)
	if r.Attempts > 0 {
		text += fmt.Sprintf(" on %s after %s", r.Runner, jobDuration(r))
	}
	if r.Attempts > 1 {
		text += " and " + Plural(r.Attempts, "attempt")
	}
	if r.Block != 0 {
		text += fmt.Sprintf(", block %d", r.Block)
	}
	return text + detail(r.Message)
}

// JobFailure returns the error for a run that did not succeed.
func JobFailure(id string, r wire.JobResult) error {
	hint := "see: roundtable job show " + id
	switch r.Outcome {
	case fsm.JobUnknown:
		hint = "its transaction may have taken effect: look for it on the chain before you run the job again"
	case fsm.JobFailed:
		hint += fmt.Sprintf("; a command's output: roundtable job logs %s --firing %d", id, r.Firing)
	case fsm.JobDone, fsm.JobUnneeded, fsm.JobSkipped, fsm.JobCanceled:
	}
	return exit.New(exit.Failed, term.Printable(JobEnding(id, r)), hint)
}

// JobLogs prints a job's newest output to w, and its source and any unresponsive members to notes.
func JobLogs(w, notes *term.Printer, logs []wire.JobLog) {
	for _, l := range logs {
		if l.Problem != "" {
			notes.Line("the output on %s is unavailable: %s", l.Member, l.Problem)
		}
	}
	i := slices.IndexFunc(logs, hasOutput)
	switch {
	case len(logs) == 0:
		notes.Line("no member has matching output; each keeps that of a job's last 16 attempts")
	case i < 0:
	case logs[i].Text == "":
		notes.Line("run %d, attempt %d on %s has printed nothing", logs[i].Firing, logs[i].Attempt, logs[i].Member)
	default:
		notes.Line("run %d, attempt %d on %s:", logs[i].Firing, logs[i].Attempt, logs[i].Member)
		w.Raw("", strings.ReplaceAll(logs[i].Text, "\r\n", "\n"))
	}
}

// JobLogsFailure returns an error if no output was found, but a member that did not answer may have some.
func JobLogsFailure(id string, logs []wire.JobLog) error {
	if len(logs) == 0 || slices.ContainsFunc(logs, hasOutput) {
		return nil
	}
	return exit.New(exit.Failed, "no output of "+id+" was found, but not every member answered",
		"see: roundtable members")
}

func hasOutput(l wire.JobLog) bool { return l.Problem == "" }

// SpanOfDoubt formats the time range and block range in which an action with an unknown outcome may have run.
func SpanOfDoubt(s wire.JobSpan) (times, blocks string) {
	switch {
	case s.Until == "":
		times = "at any time since its last success"
	case s.Since == "":
		times = "at any time until " + DateTime(s.Until)
	default:
		times = "between " + DateTime(s.Since) + " and " + DateTime(s.Until)
	}
	if s.To == 0 {
		return times, "unknown to this member"
	}
	return times, blockSpan(s.From, s.To)
}

func printDroppedRuns(w *term.Printer, list []wire.DroppedFirings) {
	rows := [][]any{}
	for _, d := range list {
		block := "-"
		if d.Block != 0 {
			block = fmt.Sprint(d.Block)
		}
		rows = append(rows, []any{Plural(int(d.Count), "run"), DateTime(d.Due), block})
	}
	w.Table([]string{"dropped", "first due", "block"}, rows)
}
