package status

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"sync"
	"time"

	"roundtable/api/alert"
	"roundtable/api/wire"
	"roundtable/cluster/control"
	"roundtable/cluster/health"
	"roundtable/internal/hint"
	"roundtable/internal/redact"
)

// flapWindow is how long an alert may be absent and still keep its start time.
const flapWindow = 10 * time.Second

var (
	severities  = []string{wire.Critical, wire.Warning, wire.Info}
	lessSevere  = map[string]string{wire.Critical: wire.Warning, wire.Warning: wire.Info, wire.Info: wire.Info}
	codePattern = regexp.MustCompile(`^[a-z][a-z0-9_.]*$`)
)

// Tracker assigns alerts their start times, severities and order. It is the cluster-independent part of an Evaluator.
// It is safe for concurrent use.
type Tracker struct {
	types map[string]AlertType

	mu     sync.Mutex
	active map[alertKey]alertSpan
	shared []health.Alert // from the last evaluation
}

// alertKey identifies an alert across evaluations. The text is excluded because the numbers in it change.
type alertKey struct{ code, member, subject string }

func keyOf(a wire.Alert) alertKey { return alertKey{a.Code, alert.KeyMember(a), a.Subject} }

// alertSpan is when an alert started and when it was last raised, in Unix ms.
type alertSpan struct{ start, last int64 }

// NewTracker returns a Tracker for alerts of the given types. It fails if a type is invalid or a code is used twice.
func NewTracker(types ...AlertType) (*Tracker, error) {
	t := &Tracker{types: map[string]AlertType{}, active: map[alertKey]alertSpan{}}
	for _, typ := range types {
		switch _, taken := t.types[typ.Code]; {
		case !codePattern.MatchString(typ.Code):
			return nil, hint.With(fmt.Errorf("status: invalid alert code %q", typ.Code), "use a name such as job_failed")
		case taken:
			return nil, hint.With(fmt.Errorf("status: alert code %s is declared twice", typ.Code), "choose another code")
		case !slices.Contains(severities, typ.Severity):
			return nil, hint.Withf(fmt.Errorf("status: alert %s has severity %q", typ.Code, typ.Severity),
				"use one of %v", severities)
		}
		t.types[typ.Code] = typ
	}
	return t, nil
}

// Evaluate calls check and returns the alerts that it added: the most severe first, causes before consequences,
// otherwise in the order they were added. The result is never nil. An alert keeps its start time only if Evaluate is
// called every few seconds.
func (t *Tracker) Evaluate(now time.Time, check func(*Alerts)) []wire.Alert {
	alerts := Alerts{types: t.types}
	check(&alerts)

	t.mu.Lock()
	defer t.mu.Unlock()
	at := now.UnixMilli()
	maps.DeleteFunc(t.active, func(_ alertKey, s alertSpan) bool { return at-s.last > flapWindow.Milliseconds() })
	list := make([]wire.Alert, 0, len(alerts.drafts))
	t.shared = nil
	for _, d := range alerts.drafts {
		a, start := d.alert, t.track(d, at)
		a.Summary, a.Text = redact.Text(a.Summary), redact.Text(a.Text)
		a.Since = wire.FormatMillis(start)
		if d.planned || at-start < d.grace.Milliseconds() {
			a.Severity = lessSevere[a.Severity]
		}
		if d.shared {
			shared := forGossip(a, start)
			shared.Detail += d.ending
			t.shared = append(t.shared, shared)
		}
		if d.onHost && a.Hint != "" {
			a.Text += "; check it on the host of " + a.Member
		}
		a.Text += d.ending
		list = append(list, a)
	}
	for i, root := range alert.Roots(list) {
		if root != i {
			list[i].Cause = list[root].Code
		}
	}
	slices.SortStableFunc(list, func(a, b wire.Alert) int {
		return cmp.Or(
			cmp.Compare(slices.Index(severities, a.Severity), slices.Index(severities, b.Severity)),
			control.CompareBool(a.Cause != "", b.Cause != ""),
		)
	})
	return list
}

// track records that d was raised at now, and returns its start time.
func (t *Tracker) track(d *Draft, now int64) int64 {
	start := d.start
	if start > now { // a future time, such as the end of a restarted holder's lease
		start = 0
	}
	key := keyOf(d.alert)
	span, known := t.active[key]
	if !known || (start != 0 && !d.estimated) {
		span.start = cmp.Or(start, now)
	}
	span.last = now
	t.active[key] = span
	return span.start
}
