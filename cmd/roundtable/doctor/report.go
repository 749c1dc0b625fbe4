package doctor

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/term"
	"roundtable/cmd/roundtable/view"
	"roundtable/internal/hint"
	"roundtable/node"
)

// Status is the result of a check.
type Status string

// The possible results of a check.
const (
	OK      Status = "ok"
	Warning Status = "warning" // it works, but not as well as it should
	Failed  Status = "failed"
	Unknown Status = "unknown" // the check could not be made
	Missing Status = "missing" // an item of the production checklist is not set up, which may be on purpose
)

// Check is one line of a report.
type Check struct {
	Name    string `json:"name"`
	Subject string `json:"subject,omitempty"` // the key, member, job or repository, if the check covers several
	Status  Status `json:"status"`
	Detail  string `json:"detail"` // what was measured, or why the check was skipped
	Fix     string `json:"fix,omitempty"`

	OtherMember string `json:"-"` // set if the check reports an alert about another member
}

// Report is the result of Examine.
type Report struct {
	Home     string  `json:"home"`
	Member   string  `json:"member,omitempty"`
	Running  bool    `json:"running"` // a manager is running in the home
	Passed   int     `json:"passed"`
	Warnings int     `json:"warnings"`
	Failed   int     `json:"failed"`
	Unknown  int     `json:"unknown"`
	Missing  int     `json:"missing"`
	Checks   []Check `json:"checks"`

	HostLosses []wire.HostLoss `json:"host_losses,omitempty"` // omitted unless a member reports them
}

func (e *exam) report() Report {
	r := Report{Home: e.Home, Running: e.running, Checks: e.checks}
	if e.cfg != nil {
		r.Member = e.cfg.Manager.ID
	}
	if e.cluster != nil {
		r.HostLosses = e.cluster.HostLosses
	}
	counts := map[Status]*int{
		OK: &r.Passed, Warning: &r.Warnings, Failed: &r.Failed, Unknown: &r.Unknown, Missing: &r.Missing,
	}
	for _, c := range r.Checks {
		*counts[c.Status]++
	}
	return r
}

// Fails reports whether doctor should exit with an error.
func (r Report) Fails(strict bool) bool {
	return slices.ContainsFunc(r.Checks, func(c Check) bool { return c.fails(strict) })
}

func (c Check) fails(strict bool) bool {
	if c.Name == deletionCheck { // old versions only cost money, and some providers never reveal their lifecycle rules
		return c.Status == Failed
	}
	if c.Name == peersCheck { // any long list has peers that are down; other checks say if the node lacks blocks
		return c.Status == Failed
	}
	return c.Status == Failed || (strict && (c.Status == Warning || c.Status == Unknown))
}

var labels = map[Status]term.Styled{
	OK: term.Plain.Paint("ok"), Warning: term.Yellow.Paint("WARNING"), Failed: term.Red.Paint("FAILED"),
	Unknown: term.Plain.Paint("unknown"), Missing: term.Yellow.Paint("missing"),
}

// Print writes one line per check, and a summary. On a terminal, passed checks are only counted.
func (r Report) Print(w *term.Printer) {
	brief := w.Width > 0
	for _, c := range r.Checks {
		if !brief || c.Status != OK {
			c.print(w)
		}
	}
	switch atRisk := func(loss wire.HostLoss) bool { return len(loss.Risks) > 0 }; {
	case brief && slices.ContainsFunc(r.HostLosses, atRisk):
		w.Line("\nIf a host died now:")
		view.HostLossReasons(w, r.HostLosses)
	case !brief && len(r.HostLosses) > 0:
		w.Line("\nWhat would be left if a host died now:")
		view.HostLosses(w, r.lossesWithSetupNotes())
	}
	if r.Missing > 0 {
		w.Line("\n%s missing from the production checklist: see %s", view.Plural(r.Missing, "item"), checklist)
	}
	w.Line("\n%d passed, %s, %d failed, %d not checked", r.Passed, view.Plural(r.Warnings, "warning"), r.Failed, r.Unknown)
	if brief && r.Passed > 0 {
		w.Line("To see the checks that passed, add: | cat")
	}
}

// PrintProblems writes the warnings and failures. If strict, a check that could not be made is a problem too.
func (r Report) PrintProblems(w *term.Printer, strict bool) {
	for _, c := range r.Checks {
		if c.Status == Warning || c.fails(strict) {
			c.print(w)
		}
	}
}

func (c Check) print(w *term.Printer) {
	text := c.Detail
	if c.Status == Unknown {
		text = "not checked: " + text
	}
	if c.Subject != "" {
		text = c.Subject + ": " + text
	}
	const fixLabel = "         Fix: "
	switch {
	case c.Fix == "":
	case w.Width == 0:
		text = strings.TrimSuffix(text, ".") + ". Fix: " + c.Fix
	case c.Name == deletionCheck:
		defer w.Raw(fixLabel, c.Fix) // a wrapped lifecycle rule could not be pasted
	default:
		defer w.Para(term.Plain, fixLabel, c.Fix)
	}
	w.Para(labels[c.Status].Style, fmt.Sprintf("%-8s %-14s ", labels[c.Status].Text, c.Name), text)
}

// line adds one check's results to the report.
type line struct {
	exam          *exam
	name, subject string
}

func (e *exam) checkFor(name, subject string) line { return line{e, name, subject} }

func (l line) add(status Status, fix, format string, args ...any) {
	detail := strings.ReplaceAll(fmt.Sprintf(format, args...), "\n", "; ") // flatten joined errors
	l.exam.checks = append(l.exam.checks, Check{
		Name: l.name, Subject: l.subject, Status: status, Detail: exit.Scrub(detail), Fix: fix,
	})
}

func (l line) ok(format string, args ...any)        { l.add(OK, "", format, args...) }
func (l line) unknown(format string, args ...any)   { l.add(Unknown, "", format, args...) }
func (l line) warn(fix, format string, args ...any) { l.add(Warning, fix, format, args...) }
func (l line) fail(fix, format string, args ...any) { l.add(Failed, fix, format, args...) }

func (l line) missing(fix, format string, args ...any) { l.add(Missing, fix, format, args...) }

// failWith reports an error with its own hint, or with fix if it has none.
func (l line) failWith(err error, fix string) {
	detail, hints := hint.Split(err)
	if n, ok := errors.AsType[*node.ConfigError](err); ok {
		detail = n.Key + ": " + n.Text // omit the error's prefix: the check's name is shown instead
	}
	l.fail(cmp.Or(hints, fix), "%s", detail)
}

func millis(d time.Duration) string {
	if d.Abs() >= 100*time.Millisecond {
		return fmt.Sprintf("%d ms", d.Milliseconds())
	}
	if d.Abs() < time.Millisecond {
		return fmt.Sprintf("%.2f ms", float64(d)/float64(time.Millisecond))
	}
	return fmt.Sprintf("%.1f ms", float64(d)/float64(time.Millisecond))
}
