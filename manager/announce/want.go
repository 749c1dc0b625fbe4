package announce

import (
	"cmp"
	"slices"
	"time"

	"roundtable/api/alert"
	"roundtable/api/wire"
)

const (
	failoverWindow = 2 * time.Minute // how long a cause may hold back an alert; also the window around a failover

	// localTime is how long an alert counts as this member's own observation after it has last seen it.
	localTime = outageHold + maxOutageResolveDelay
)

// A wish is what the receiver should know of one alert.
type wish struct {
	*trackedAlert

	severity string // "": it is resolved, or too young
	cause    string // the code of the alert that the receiver should file it under
	isRoot   bool   // cause is only an earlier page for the same outage
	isSent   bool   // the receiver is known to have it, and as critical if it is
	isHeld   bool   // another message explains it, so its start is not sent
}

// want is the second step. It returns the wishes for the alerts, worst first, and changes nothing. If sending is set, a
// message is going out anyway. Consequences then go with their causes, and so do the ends of outages that flapping has
// delayed, since the message will say that we produce.
func (t *tracker) want(in input, sending bool) (wishes []*wish) {
	allClear := sending && in.production == producing && t.anOutageEnds(in.now)
	for _, a := range t.alerts {
		if a.isIdle() {
			continue
		}
		w := &wish{trackedAlert: a, severity: a.settledSeverity(in, sending, allClear)}
		w.isSent = t.log[a.key].isOpen() && !a.isEscalating()
		w.isHeld = t.followsFailover(a) && in.now.Sub(t.failoverAt) < failoverWindow
		wishes = append(wishes, w)
	}
	slices.SortFunc(wishes, func(a, b *wish) int {
		return cmp.Or(cmp.Compare(a.order, b.order), cmp.Compare(a.key, b.key))
	})
	for _, w := range wishes {
		cause := w.rootAmong(wishes, in.now, sending)
		switch {
		case cause == nil:
			w.cause = t.earlierPage(w, wishes, in.now)
			w.isRoot = w.cause != ""
		case w.level == "":
			w.endWith(cause, sending)
		default:
			w.beginWith(cause, in.now, sending)
		}
	}
	return wishes
}

// anOutageEnds reports whether the end of an outage's alert can be sent. Its other alerts may have fallen a little
// later, and go with it.
func (t *tracker) anOutageEnds(now time.Time) bool {
	for _, a := range t.alerts {
		if claimsOutage(a.Alert) && !a.fellAt.IsZero() && now.Sub(a.overAt) >= resolveDelay {
			return true
		}
	}
	return false
}

func (a *trackedAlert) isEscalating() bool {
	return a.own == wire.Critical && a.logged != wire.Critical
}

// isSettled reports whether the alert has been what it is for long enough to be sent.
func (w *wish) isSettled() bool {
	return w.severity == wire.Critical || (w.severity != "" && !w.isEscalating())
}

// settledSeverity returns what the receiver was told, until a change has lasted long enough.
func (a *trackedAlert) settledSeverity(in input, sending, allClear bool) string {
	isNews := a.isEscalating() || (a.own != "" && a.logged == "")
	dueAt := a.endDueAt()
	if allClear && isOutage(a.Alert) {
		dueAt = a.overAt
	} else if sending && isOutage(a.Alert) {
		dueAt = a.overAt.Add(resolveDelay)
	}
	switch {
	case isNews && in.now.Sub(a.Began) >= a.minAge(in):
		return a.own
	case a.fellAt.IsZero() || in.now.Before(dueAt):
		return a.told()
	case a.level == "":
		return ""
	}
	return cmp.Or(a.own, a.told()) // only an observer can say what it has become
}

// rootAmong returns the root cause of an alert, or nil.
func (w *wish) rootAmong(wishes []*wish, now time.Time, sending bool) (root *wish) {
	effect := w
	explains := func(c *wish) bool {
		switch {
		case c.level == "" && now.Sub(c.overAt) >= failoverWindow: // a flapping alert must not hide others for an hour
			return false
		case c.level == "" && c.severity == "" && sending && w.level != "": // w has outlasted it
			return false
		case w.isLocal(now) && !c.isLocal(now): // the peer that observes it may be the one that is cut off
			return false
		}
		return alert.Covers(c.Alert, effect.Alert)
	}
	for range wishes { // bounds the chain of causes
		i := slices.IndexFunc(wishes, explains)
		if i < 0 {
			break
		}
		root, effect = wishes[i], wishes[i]
	}
	return root
}

func (a *trackedAlert) isLocal(now time.Time) bool { return now.Sub(a.seenAt) < localTime }

// beginWith sends an active alert together with its cause. One that comes later is held back for a while, or for the
// whole of an outage, which gets one message at its start and one at its end.
func (w *wish) beginWith(cause *wish, now time.Time, sending bool) {
	isYoung := now.Sub(w.Began) < failoverWindow
	if cause.isSent && cause.isOneOff() && !isYoung { // no end of that cause will follow
		return
	}
	w.cause = cause.Alert.Code
	if cause.isSent {
		w.isHeld = isYoung || isOutage(cause.Alert)
		return
	}
	causeBegins := cause.level != "" && cause.isSettled() && !cause.isHeld
	w.isHeld = !sending || !causeBegins
	if !w.isHeld && !w.isSent {
		w.severity = w.Alert.Severity
	}
}

// endWith resolves an alert together with its cause, if that is gone too. The end of an outage has a deadline, so it
// does not wait.
func (w *wish) endWith(cause *wish, sending bool) {
	switch {
	case cause.level != "" || cause.isOneOff():
	case cause.severity == "" && sending:
		w.severity, w.cause = "", cause.Alert.Code
	case !claimsOutage(w.Alert):
		w.severity = w.told()
	}
}

// earlierPage returns the code of a consequence that has paged before its cause was known, or "". The cause is then
// filed under it, so that one outage rings once. Double signing always rings.
func (t *tracker) earlierPage(w *wish, wishes []*wish, now time.Time) string {
	if w.level == "" || !claimsOutage(w.Alert) || w.Alert.Code == wire.AlertDoubleSigned {
		return ""
	}
	for _, page := range wishes {
		rings := page.isSent && page.severity == wire.Critical && t.log[page.key].Cause == ""
		isOurs := w.isSent || page.isLocal(now)
		if rings && isOurs && claimsOutage(page.Alert) && alert.Explains(w.Alert, page.Alert) {
			return page.Alert.Code
		}
	}
	return ""
}

// followsFailover reports whether a warning began around the last failover, and concerns the failed member or results
// from briefly having no holder. A failover does not explain the slots that a lost quorum has cost.
func (t *tracker) followsFailover(a *trackedAlert) bool {
	isNear := func(at time.Time) bool { return at.Sub(t.failoverAt).Abs() < failoverWindow }
	if !isNear(a.Began) || (a.Alert.Code == wire.AlertSlotsMissed && isNear(t.quorumBackAt)) {
		return false
	}
	follows := a.Alert.Member == "" && a.Alert.Subject == "" &&
		slices.Contains(alert.Of(a.Alert.Code).Follows, wire.AlertNoHolder)
	minor := a.Alert.Severity != wire.Critical && !alert.NeedsAction(a.Alert)
	return minor && (a.Alert.Member == t.failedMember || follows)
}
