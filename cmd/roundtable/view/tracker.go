package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"roundtable/api/wire"
	"roundtable/cluster/control"
	"roundtable/cmd/roundtable/term"
	"roundtable/fsm"
)

// ReportEvery is how often progress is printed if the output is not a terminal.
const ReportEvery = 5 * time.Second

// waitReportInterval is how often non-terminal output repeats why an operation is waiting, if only the numbers in the
// text change.
const waitReportInterval = 30 * time.Second

// Tracker prints one operation's progress from its successive states. The zero value is ready to use.
type Tracker struct {
	steps    int // number of steps printed
	reported map[partKey]report
	wait     report // the last reason printed for waiting
}

type partKey struct {
	step   int
	member string
}

// report is the last line printed for a wire.Part, which is one member's share of a step.
type report struct {
	text string
	at   time.Time
}

// Show prints the steps and results that are new since the last call. On a terminal it adds a progress bar per member.
func (t *Tracker) Show(p *term.Progress, o wire.Operation, now time.Time) {
	if t.reported == nil {
		t.reported = map[partKey]report{}
	}
	for i, step := range o.Steps {
		current := i+1 == len(o.Steps) && o.Outcome == fsm.Running
		if current && p.Live() { // shown in the redrawn lines
			break
		}
		if i >= t.steps {
			p.Keep("%s  %s  %s", clockMillis(step.Since), step.Name, cmp.Or(assignees(step), "(leader)"))
			t.steps = i + 1
		}
		for _, part := range step.Parts {
			t.printPart(p, partKey{i, part.Member}, step, part, now)
		}
	}
	waiting := o.Outcome == fsm.Running && o.Reason != ""
	due := now.Sub(t.wait.at) >= waitReportInterval ||
		control.WithoutNumbers(o.Reason) != control.WithoutNumbers(t.wait.text)
	if waiting && !p.Live() && o.Reason != t.wait.text && due {
		p.Keep("              %s", o.Reason)
		t.wait = report{o.Reason, now}
	}
	if p.Live() && o.Outcome == fsm.Running {
		head := o.Kind + " " + o.ID + ": " + Activity(o)
		if hasParts(o) {
			head = fmt.Sprintf("%s %s  %3d %%  %s", o.Kind, o.ID, o.Percent, Activity(o))
		}
		p.Show(head, memberLines(o)...)
	}
}

// printPart prints a part's result immediately, and its progress periodically.
func (t *Tracker) printPart(p *term.Progress, key partKey, step wire.Step, part wire.Part, now time.Time) {
	text := partLine(part)
	if part.Fault != "" && step.Name == fsm.StepStage { // the reason is printed once, with the outcome
		text = "failed"
	}
	ended := part.Ended != ""
	switch {
	case text == "" || text == t.reported[key].text:
		return
	case !ended && now.Sub(t.reported[key].at) < ReportEvery:
		return
	case ended && part.Text == "" && part.Fault == "" && len(step.Parts) == 1: // printing the next step implies success
		return
	}
	t.reported[key] = report{text, now}
	p.Keep("              %s: %s", part.Member, text)
}

// partLine describes a part's progress; "" if there is none.
func partLine(p wire.Part) string {
	switch {
	case p.Fault != "":
		return "failed: " + p.Fault
	case p.Ended != "":
		return cmp.Or(p.Text, "done")
	case p.Percent > 0 && p.Text != "":
		return fmt.Sprintf("%d %%, %s", p.Percent, p.Text)
	case p.Percent > 0:
		return fmt.Sprintf("%d %%", p.Percent)
	}
	return p.Text
}

// assignees lists the members that carry out a step; "" if the leader does.
func assignees(s wire.Step) string {
	var list []string
	for _, p := range s.Parts {
		list = append(list, p.Member)
	}
	return cmp.Or(s.Assignee, strings.Join(list, ", "))
}

func memberLines(o wire.Operation) (lines []string) {
	if isBackupTask(o) {
		return taskLines(o)
	}
	width := 0
	for _, id := range o.Members {
		width = max(width, len(id))
	}
	var parts []wire.Part
	if n := len(o.Steps); n > 0 {
		parts = o.Steps[n-1].Parts
	}
	for _, id := range o.Members {
		percent := 0
		text := "-"
		i := slices.IndexFunc(parts, func(p wire.Part) bool { return p.Member == id })
		switch {
		case i >= 0:
			percent, text = parts[i].Percent, barText(parts[i])
		case slices.Contains(o.Undone, id):
			text = "rolled back"
		case slices.Contains(o.Done, id):
			percent = 100
			text = "done"
		}
		lines = append(lines, fmt.Sprintf("  %-*s  %s  %s", width, id, term.Bar(percent), text))
	}
	return lines
}

func taskLines(o wire.Operation) (lines []string) {
	if n := len(o.Steps); n > 0 {
		for _, p := range o.Steps[n-1].Parts {
			lines = append(lines, fmt.Sprintf("  %s  %s  %s  %s", o.Steps[n-1].Name, p.Member, term.Bar(p.Percent), barText(p)))
		}
	}
	return lines
}

func barText(p wire.Part) string {
	if p.Fault != "" || p.Ended != "" {
		return partLine(p)
	}
	return p.Text
}
