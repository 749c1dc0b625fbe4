package announce

import (
	"cmp"
	"slices"
	"time"

	"roundtable/api/alert"
	"roundtable/api/wire"
	"roundtable/internal/backoff"
)

// The critical phase of an alert is treated like an alert of its own: it must last minAlertAge to be sent, and be over
// for as long as a resolved alert to be taken back. Until then the tracked alert stays critical, as the receiver has it.

// easing is the state of an alert that was sent as critical, and may have become a warning.
type easing struct {
	easedAt     time.Time // since when it is critical for no member; zero otherwise
	isWarning   bool      // this member observes it, and it is certain to be only a warning
	wasCritical bool      // this process has seen it critical since it last became active
	easings     int       // how often it has eased before
}

// claimsOutage reports whether an alert tells the operator that production is out: it is critical, and is an outage or
// a direct sign of one, such as missed slots.
func claimsOutage(a wire.Alert) bool {
	if a.Severity != wire.Critical {
		return false
	}
	t := alert.Of(a.Code)
	return t.Outage || slices.Contains(t.Follows, wire.AlertNoHolder)
}

// isCritical reports whether the receiver may have the alert open as a critical one.
func (e entry) isCritical() bool { return e.Alert != nil && e.Alert.Severity == wire.Critical }

// isPastGrace reports whether a low severity can be believed. A manager's start begins the grace period anew, during
// which the status shows a critical alert as a warning.
func (a *trackedAlert) isPastGrace(now time.Time) bool {
	return a.wasCritical || now.Sub(a.activeSince) > alert.Of(a.Alert.Code).Grace.Duration
}

// keptSeverity returns the severity that counts for an alert while it is below the notification threshold.
func (t *tracker) keptSeverity(a *trackedAlert) string {
	if a.isWarning {
		return wire.Warning
	}
	return cmp.Or(t.log[a.key].Alert, &a.Alert).Severity
}

// followSeverity updates an alert's easing from the severity that this member observes, which is "" if it does not.
func (t *tracker) followSeverity(a *trackedAlert, observed string, in input) {
	e := t.log[a.key]
	critical := observed == wire.Critical || in.others.views.observeCritical(a.key)
	if critical && !a.easedAt.IsZero() {
		if e.isOpen() && e.isCritical() && in.now.After(a.easeDueAt()) && !e.Time.After(a.easedAt) {
			e.Unsure = true // another member may have sent the warning without our knowledge
			t.log.put(a.key, e, in.now)
		}
	}
	if observed == "" && e.Alert != nil {
		a.Alert.Severity = e.Alert.Severity
	}
	a.isWarning = observed != "" && !critical && a.isPastGrace(in.now)
	// An outage's all-clear must not be put off by a warning that comes and goes.
	isOutageOver := claimsOutage(a.Alert) && !critical && !a.Closed
	switch {
	case e.isCritical() && a.isWarning:
		a.easedAt = cmp.Or(a.easedAt, in.now)
	case e.isCritical() && isOutageOver:
		a.easedAt = cmp.Or(a.easedAt, a.Gone)
	case !a.easedAt.IsZero():
		a.easedAt = time.Time{}
		a.easings++
	}
}

// easeDueAt returns when an alert that has eased counts as a warning.
func (a *trackedAlert) easeDueAt() time.Time {
	return a.easedAt.Add(backoff.Delay(resolveDelay, a.longestResolveDelay(), a.easings))
}

// addEasings adds the critical alerts that have been warnings for long enough. sending is as for addEnds.
func (p *plan) addEasings(sending bool) {
	for _, a := range p.sorted {
		if a.easedAt.IsZero() || !a.isWarning || a.beginAdded || a.endAdded {
			continue
		}
		since, isDue := p.allClearDue(a, a.easedAt, a.easeDueAt(), sending)
		if !isDue {
			continue
		}
		cause := p.log[a.key].Cause
		warning := a.asSent()
		warning.Severity = wire.Warning
		eased := trackedAlert{Alert: warning, key: a.key}
		event := eased.event(Begins, cause)
		event.eased = true
		if eased.isOneOff() && !a.isOneOff() { // only the critical phase was a condition that lasts, so that phase ends
			if a.unsent() {
				p.begin(a, cause, since)
			}
			event = a.event(Ended, cause)
			event.Until = wire.FormatTime(a.easedAt)
		}
		a.beginAdded = true
		p.list = append(p.list, notification{event, a.key, entry{Alert: &warning, Cause: cause}, since})
	}
}
