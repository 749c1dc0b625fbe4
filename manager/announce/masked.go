package announce

import (
	"slices"
	"time"

	"roundtable/api/wire"
	"roundtable/internal/feature/alert"
)

// holds reports whether a message that was sent, or is about to be, explains an alert for now. An alert that lasts
// longer is sent after all, except during an outage: that is one message, and one more when it is over.
func (t *tracker) holds(a *trackedAlert, among []*trackedAlert, now time.Time) bool {
	cause := causeOf(a, among, now)
	switch {
	case cause != nil && (cause.unsent() || alert.Of(cause.Alert.Code).Outage):
		return true
	case cause == nil && !t.followsFailover(a):
		return false
	}
	since := a.Began
	if cause == nil {
		since = t.failoverAt
	}
	return now.Sub(since) < failoverWindow
}

// followsFailover reports whether a warning began near the last failover, and is about the member that failed or
// follows from the moment without a holder.
func (t *tracker) followsFailover(a *trackedAlert) bool {
	follows := a.Alert.Member == "" && a.Alert.Subject == "" &&
		slices.Contains(alert.Of(a.Alert.Code).Follows, wire.AlertNoHolder)
	return a.Alert.Severity != wire.Critical && !alert.NeedsAction(a.Alert) &&
		a.Began.Sub(t.failoverAt).Abs() < failoverWindow && (a.Alert.Member == t.failedMember || follows)
}

// mayGoOn reports whether an alert that was sent, and has disappeared, is not known to be over.
func mayGoOn(sent wire.Alert, in input) bool {
	return in.startingUp && in.others.count == 0 || in.noLeader && !alert.Of(sent.Code).Outage || masked(sent, in.alerts)
}

// mayBeOpen reports whether any member may have sent an alert's start, and not its end.
func (t *tracker) mayBeOpen(a *trackedAlert) bool {
	return t.log[a.key].Alert != nil || a.WasDue && !a.Closed
}

// isLowered reports whether an alert that was sent goes on with a severity below the filter's. A reload starts its grace
// period again, and planned work lowers it too. One that stays lower for longer than both is over.
func (t *tracker) isLowered(current wire.Alert, in input) bool {
	a, declared := t.alerts[keyOf(current)], alert.Of(current.Code)
	return a != nil && t.mayBeOpen(a) && declared.Severity != wire.Info && !declared.Routine &&
		(a.loweredAt.IsZero() || in.now.Sub(a.loweredAt) <= declared.Grace.Duration+alert.ChoreTime)
}

// masked reports whether an alert may have disappeared only because a related one hides it. It is not resolved then.
func masked(gone wire.Alert, present []wire.Alert) bool {
	return slices.ContainsFunc(present, func(a wire.Alert) bool {
		t := alert.Of(a.Code)
		stillSilent := gone.Code == wire.AlertHolderSilent && a.Code == wire.AlertMemberDown && a.Member == gone.Member
		goesOn := stillSilent || t.Outage && a.Severity == wire.Critical && alert.Explains(gone, a)
		return goesOn || (t.Outage || t.Silence && !alert.Of(gone.Code).FromChain) && alert.Explains(a, gone)
	})
}

// open reports whether the operator has yet to learn that an alert is over. One that flaps waits long for its
// all-clear, and must not hold others back for all that time.
func (a *trackedAlert) open(now time.Time) bool {
	return !a.Closed && !a.endListed && (a.Gone.IsZero() || now.Sub(a.Gone) < failoverWindow)
}

// isLocal reports whether this member has recently observed the alert itself.
func (a *trackedAlert) isLocal(now time.Time) bool { return now.Sub(a.seenAt) < failoverWindow }

// causeOf returns the open alert at the start of the chain that explains another one, or nil.
func causeOf(effect *trackedAlert, among []*trackedAlert, now time.Time) (cause *trackedAlert) {
	for range among { // no chain is longer
		i := slices.IndexFunc(among, func(a *trackedAlert) bool { return a.open(now) && alert.Covers(a.Alert, effect.Alert) })
		if i < 0 {
			break
		}
		cause, effect = among[i], among[i]
	}
	return cause
}

// inOutage reports whether the operator has been told of an outage that is still open.
func (t *tracker) inOutage(now time.Time) bool {
	for _, a := range t.alerts {
		if !a.unsent() && a.open(now) && a.isLocal(now) && alert.Of(a.Alert.Code).Outage {
			return true
		}
	}
	return false
}
