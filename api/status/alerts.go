package status

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"roundtable/api/alert"
	"roundtable/api/wire"
)

// AlertType holds what all alerts with the same code have in common.
type AlertType struct {
	Code     string        // such as no_holder; programs depend on it, so it must never change
	Severity string        // wire.Critical, wire.Warning or wire.Info
	Grace    time.Duration // an alert younger than this is one level less severe
	Link     string        // a section of the manual, relative to docs/
	Hint     string        // the command to suggest to the operator by default
}

// unknownType applies to undeclared codes, such as an alarm raised by a newer version.
var unknownType = AlertType{
	Severity: wire.Warning, Link: "reference/status.md#problems", Hint: "roundtable history --kind alarm",
}

func builtinType(t alert.Type) AlertType {
	return AlertType{Code: t.Code, Severity: t.Severity, Grace: t.Grace.Duration, Link: t.Link, Hint: t.Hint}
}

// Alerts collects the alerts of one evaluation.
type Alerts struct {
	types  map[string]AlertType
	drafts []*Draft
	proofs map[string]string // see Evaluator.SetProofs
}

// Add raises an alert. The formatted text is its summary: what is wrong, without details. Alerts with the same code,
// member and subject are treated as the same alert across evaluations, so an evaluation should add at most one of them.
// An undeclared code has the severity warning.
func (a *Alerts) Add(code, format string, args ...any) *Draft {
	t, declared := a.types[code]
	if builtin := alert.Of(code); !declared && builtin.Code != "" {
		t = builtinType(builtin)
	} else if !declared {
		t = unknownType
	}
	text := fmt.Sprintf(format, args...)
	d := &Draft{
		alert: wire.Alert{Code: code, Severity: t.Severity, Summary: text, Text: text, Hint: t.Hint, Link: t.Link},
		grace: t.Grace, onHost: alert.Of(code).OnHost,
	}
	a.drafts = append(a.drafts, d)
	return d
}

// Draft is an alert under construction. Its methods return it for chaining.
type Draft struct {
	alert     wire.Alert
	grace     time.Duration
	start     int64 // Unix ms; 0 if unknown
	estimated bool  // start may vary between evaluations
	planned   bool
	shared    bool
	onHost    bool // the hint must be run on the affected member's host

	ending string // of the text; see Command
}

// Detail appends to the alert's text, but not to its summary. The format begins with a separator, such as ": ".
func (d *Draft) Detail(format string, args ...any) *Draft {
	d.alert.Text += fmt.Sprintf(format, args...)
	return d
}

func (d *Draft) optionalDetail(prefix, text string) *Draft {
	if text != "" {
		d.alert.Text += prefix + text
	}
	return d
}

// Member sets the affected member.
func (d *Draft) Member(id string) *Draft {
	d.alert.Member, d.alert.Hint = id, strings.ReplaceAll(d.alert.Hint, "MEMBER", id)
	return d
}

// Subject sets the affected object, such as a backup or a plan.
func (d *Draft) Subject(subject string) *Draft {
	d.alert.Subject = subject
	return d
}

// Since sets when the problem started, in Unix milliseconds. If it is 0 or not set, the alert starts with the first
// evaluation that raises it.
func (d *Draft) Since(ms int64) *Draft {
	d.start = ms
	d.estimated = false
	return d
}

// SinceAbout is like Since, for an estimated time. The first estimate is kept, so that the alert's start does not
// jitter.
func (d *Draft) SinceAbout(ms int64) *Draft {
	d.start = ms
	d.estimated = true
	return d
}

// Hint replaces the type's hint.
func (d *Draft) Hint(format string, args ...any) *Draft {
	d.alert.Hint = fmt.Sprintf(format, args...)
	return d
}

// Command ends the alert's text with a command that is not safe to run without reading. before introduces it, and
// begins with a separator. Only a hint and such a command are adapted to select the cluster.
func (d *Draft) Command(before, format string, args ...any) *Draft {
	d.alert.Command = fmt.Sprintf(format, args...)
	d.ending = before + d.alert.Command
	return d
}

// closingCommand captures the command that a reason ends with, or a choice of two. A remark in parentheses may follow.
var closingCommand = regexp.MustCompile(`(roundtable(?: [\w.-]+)+(?:, or: roundtable(?: [\w.-]+)+)?)(?: \(.*\))?$`)

// commandFrom takes the alert's command from the end of a reason that the text contains. The reason must be the
// cluster's own verdict: it must not end with the words of a user or of another program.
func (d *Draft) commandFrom(reason string) *Draft {
	if match := closingCommand.FindStringSubmatch(reason); match != nil {
		d.alert.Command = match[1]
	}
	return d
}

// Planned makes the alert one level less severe if planned is true: an operator caused the problem deliberately.
func (d *Draft) Planned(planned bool) *Draft {
	d.planned = planned
	return d
}

// Severity replaces the type's severity and cancels its grace period.
func (d *Draft) Severity(severity string) *Draft {
	d.alert.Severity = severity
	d.grace = 0
	return d
}
