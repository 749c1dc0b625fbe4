package announce

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"roundtable/api/alert"
	"roundtable/api/wire"
	"roundtable/internal/hint"
	"roundtable/internal/textutil"
)

// The states of an event.
const (
	Begins   = "begins"   // an alert became active
	Ended    = "ended"    // an alert was resolved
	Happened = "happened" // a line of the history
	Trial    = "trial"    // roundtable notify test
)

// Event is one item of a notification. Its text may come from an untrusted source such as nodeos' log, so it is reduced
// to one line without control characters.
type Event struct {
	State    string `json:"state"`
	Code     string `json:"code"` // the alert's code, or the history line's kind
	Severity string `json:"severity"`
	Member   string `json:"member,omitempty"` // the affected member
	Since    string `json:"since,omitempty"`  // RFC 3339, UTC
	Until    string `json:"until,omitempty"`
	Text     string `json:"text"`
	Hint     string `json:"hint,omitempty"`   // a command to run
	Link     string `json:"link,omitempty"`   // to the manual, relative to docs/
	Cause    string `json:"cause,omitempty"`  // the code of another alert, which explains this one
	Host     string `json:"host,omitempty"`   // Member's host
	Key      string `json:"key"`              // the same for an alert's start and end, whoever sends them
	Once     bool   `json:"once,omitempty"`   // no end will follow
	Repeat   bool   `json:"repeat,omitempty"` // the alert was sent before, and is still open

	summary string // Text without the details, for a resolved alert
	began   string // overrides Since when computing a resolved alert's duration
	eased   bool   // the alert was critical before
}

func (e Event) isOutage() bool {
	return alert.Of(e.Code).Outage || claimsOutage(wire.Alert{Code: e.Code, Severity: e.Severity})
}

func (a *trackedAlert) event(state, cause string) Event {
	current := a.Alert
	e := Event{
		State: state, Code: current.Code, Severity: current.Severity, Member: sanitize(current.Member), Since: current.Since,
		Text: sanitize(current.Text), Hint: wholeHint(current.Hint), Link: sanitize(current.Link), Cause: cause,
		summary: sanitize(current.Summary), Once: a.isOneOff(),
		Key: sanitize(strings.TrimSuffix(strings.ReplaceAll(a.key, "\x00", "/"), "/")),
	}
	if state == Ended {
		e.Until = wire.FormatTime(a.Gone)
	}
	return e
}

// wholeHint falls back to the status command if sanitize would truncate the hint: half a command is unsafe to paste.
func wholeHint(hint string) string {
	if len([]rune(hint)) > maxLine {
		return "roundtable status"
	}
	return sanitize(hint)
}

// Message is what a receiver gets: all currently due events, worst first.
type Message struct {
	Cluster  string  `json:"cluster"`
	Teller   string  `json:"told_by"` // the member that sends it
	At       string  `json:"at"`
	Severity string  `json:"severity"`
	Title    string  `json:"title"` // one line
	Text     string  `json:"text"`  // the whole message as text
	Events   []Event `json:"events"`
	Dropped  uint64  `json:"dropped,omitempty"` // earlier events that could not be delivered

	Production string `json:"production,omitempty"` // whether and where the cluster is producing; the first line of Text
}

// Message limits, in characters. Discord's 2,000 is the lowest among the chat services.
const (
	maxLine     = 300
	maxText     = 1800
	maxHeadline = 150
)

var severities = []string{wire.Critical, wire.Warning, wire.Info}

// atLeast reports whether severity is minimum or worse.
func atLeast(severity, minimum string) bool {
	return slices.Index(severities, severity) <= slices.Index(severities, minimum)
}

func compose(cluster, sender string, now time.Time, events []Event, dropped uint64) Message {
	events = worstFirst(events)
	m := Message{
		Cluster: sanitize(cluster), Teller: sanitize(sender), At: wire.FormatTime(now), Severity: wire.Info,
		Events: events, Dropped: dropped,
	}
	var lines []string
	for i, e := range events {
		if e.State == Begins && slices.ContainsFunc(events[i:], e.isEndedBy) {
			e.Text = "earlier: " + e.Text
			e.Hint = ""
			e.Link = ""
		} else if e.State != Ended && !atLeast(m.Severity, e.Severity) {
			m.Severity = e.Severity
		}
		if e.Cause == codeFailover || slices.ContainsFunc(events, e.isCausedBy) {
			continue
		}
		text := e.line() + e.timeIfOld(now)
		if m.Title == "" {
			m.Title = shorten(m.Cluster+": "+text, maxLine)
			text = m.Title
		}
		lines = append(lines, text)
		if e.State != Ended {
			lines = append(lines, e.help(events)...)
		}
	}
	footer := fmt.Sprintf("(sent by %s at %s UTC)", m.Teller, now.UTC().Format(time.TimeOnly))
	if m.Severity == wire.Critical { // in the footer, which is never truncated
		footer = hint.Runbook + "\n" + footer
	}
	if dropped > 0 {
		footer = fmt.Sprintf("%d earlier events were dropped: they could not be delivered\n%s", dropped, footer)
	}
	room := maxText - len([]rune(footer)) - len("\nand more: roundtable status")
	for _, line := range lines {
		room -= len([]rune(line)) + 1
		if room < 0 {
			m.Text += "and more: roundtable status\n"
			break
		}
		m.Text += line + "\n"
	}
	m.Text += footer
	return m
}

// worstFirst gives each event a key, and sorts them. The starts and ends of one alert stay in order.
func worstFirst(events []Event) []Event {
	sorted := slices.Clone(events)
	byKey := map[string][]Event{}
	for i := range sorted {
		e := &sorted[i]
		if e.Key == "" {
			e.Key = strings.Join([]string{e.Code, e.Member, e.Since}, "/")
			e.Once = e.State == Happened || e.State == Trial
		}
		byKey[e.Key] = append(byKey[e.Key], *e)
	}
	slices.SortStableFunc(sorted, func(a, b Event) int { return cmp.Compare(sortKey(a), sortKey(b)) })
	for i, e := range sorted {
		sorted[i], byKey[e.Key] = byKey[e.Key][0], byKey[e.Key][1:]
	}
	return sorted
}

func (e Event) isEndedBy(later Event) bool { return later.State == Ended && later.Key == e.Key }

// sortKey orders events by severity. A failover comes before the alerts that it explains.
func sortKey(e Event) int {
	switch e.State {
	case Ended:
		if e.Cause == "" && e.isOutage() { // an outage's end matters more than the remaining warnings
			return 1
		}
		return 10
	case Happened:
		return 3*slices.Index(severities, e.Severity) - 1
	}
	return 3 * slices.Index(severities, e.Severity)
}

func (e Event) line() string {
	if e.Repeat {
		return fmt.Sprintf("%s (repeat): %s", e.Severity, e.Text)
	}
	if e.eased {
		return fmt.Sprintf("%s (no longer critical): %s", e.Severity, e.Text)
	}
	if e.State != Ended {
		return fmt.Sprintf("%s: %s", e.Severity, e.Text)
	}
	after := ""
	since, err := time.Parse(time.RFC3339, cmp.Or(e.began, e.Since))
	until, err2 := time.Parse(time.RFC3339, e.Until)
	if err == nil && err2 == nil {
		after = " after " + textutil.FormatDuration(max(until.Sub(since), time.Second))
	}
	return fmt.Sprintf("resolved%s: %q", after, cmp.Or(e.summary, e.Text))
}

// timeIfOld dates a line of the history that was held back, so that it does not read as news.
func (e Event) timeIfOld(now time.Time) string {
	at, err := time.Parse(time.RFC3339, cmp.Or(e.Until, e.Since))
	if e.State != Happened || e.Code == codeProducing || err != nil || now.Sub(at) < failoverWindow {
		return ""
	}
	return " (" + textutil.FormatDuration(now.Sub(at)) + " ago)"
}

func (e Event) isCausedBy(cause Event) bool {
	return e.Cause != "" && e.Cause == cause.Code && e.State == cause.State
}

// help returns the lines below an event: its host, its hint (on its own line, for pasting), the manual section, and its
// consequences. It omits the page's .md extension, which a chat could mistake for a host name.
func (e Event) help(all []Event) (lines []string) {
	if e.Host != "" {
		lines = append(lines, "  "+e.Member+" is on "+e.Host)
	}
	if e.Hint != "" {
		lines = append(lines, "  "+e.Hint)
	}
	if page, anchor, _ := strings.Cut(e.Link, "#"); anchor != "" {
		path := slices.Compact([]string{strings.TrimSuffix(page, ".md"), strings.ReplaceAll(anchor, "-", " ")})
		lines = append(lines, "  see the manual: "+strings.Join(path, ", "))
	}
	for _, effect := range all {
		if effect.isCausedBy(e) {
			lines = append(lines, "- "+withHost(cmp.Or(effect.summary, effect.Text), effect.Host))
		}
	}
	return lines
}

// sanitize reduces untrusted text to one line, removing control characters and any that reorder or hide text.
func sanitize(text string) string {
	return shorten(strings.Join(strings.FieldsFunc(text, func(r rune) bool {
		return r == ' ' || r == unicode.ReplacementChar || !unicode.IsPrint(r)
	}), " "), maxLine)
}

func shorten(text string, limit int) string {
	if r := []rune(text); len(r) > limit {
		return string(r[:limit-1]) + "…"
	}
	return text
}
