package announce

import (
	"cmp"
	"slices"
	"strings"
	"unicode"

	"roundtable/api/wire"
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
	isRoot  bool   // Cause only names the alert that has paged for the same outage
	isOver  bool   // its end follows in the same message
}

func (e Event) isOutage() bool { return isOutage(wire.Alert{Code: e.Code, Severity: e.Severity}) }

func (a *trackedAlert) event(state, cause string) Event {
	current := a.Alert
	e := Event{
		State: state, Code: current.Code, Severity: current.Severity, Member: sanitize(current.Member), Since: current.Since,
		Text: abridge(current.Text, maxEventText), Hint: wholeHint(current.Hint), Link: sanitize(current.Link),
		Cause: cause, summary: sanitize(current.Summary), Once: a.isOneOff(),
		Key: sanitize(strings.TrimSuffix(strings.ReplaceAll(a.key, "\x00", "/"), "/")),
	}
	if state == Ended {
		e.Until = wire.FormatTime(a.fellAt)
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

	Production string `json:"production,omitempty"` // whether and where the cluster is producing; Text begins with it

	links []string // the lines of Text that link to this member's page, and hold no untrusted text
}

// Limits, in characters.
const (
	maxLine      = 300
	maxEventText = 900 // with its hint and its link, an event fits into a message
)

var severities = []string{wire.Critical, wire.Warning, wire.Info}

// atLeast reports whether severity is minimum or worse.
func atLeast(severity, minimum string) bool {
	return slices.Index(severities, severity) <= slices.Index(severities, minimum)
}

// isWorse compares two severities, either of which may be "" for none.
func isWorse(severity, other string) bool {
	return severity != "" && (other == "" || !atLeast(other, severity))
}

func worse(severity, other string) string {
	if isWorse(other, severity) {
		return other
	}
	return severity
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

// sanitize reduces untrusted text to one short line.
func sanitize(text string) string { return shorten(oneLine(text), maxLine) }

// oneLine removes control characters, and any that reorder or hide text.
func oneLine(text string) string {
	return strings.Join(strings.FieldsFunc(text, func(r rune) bool {
		return r == ' ' || r == unicode.ReplacementChar || !unicode.IsPrint(r)
	}), " ")
}

// abridge is like sanitize for an alert's text. That ends with its advice, so the cut is made in the middle.
func abridge(text string, limit int) string {
	r := []rune(oneLine(text))
	if len(r) <= limit {
		return string(r)
	}
	return string(r[:limit/2-1]) + "…" + string(r[len(r)-limit/2:])
}

func shorten(text string, limit int) string {
	if r := []rune(text); len(r) > limit {
		return string(r[:limit-1]) + "…"
	}
	return text
}
