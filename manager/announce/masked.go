package announce

import (
	"slices"
	"time"

	"roundtable/api/alert"
	"roundtable/api/wire"
)

// suppresses reports whether to delay an alert because a sent or pending message explains it. An alert that persists is
// eventually sent, except during an outage, which gets one message at its start and one at its end.
func (t *tracker) suppresses(a *trackedAlert, among []*trackedAlert, now time.Time) bool {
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

// followsFailover reports whether a warning began around the last failover, and concerns the failed member or results
// from briefly having no holder. A failover does not explain the slots that a lost quorum has cost.
func (t *tracker) followsFailover(a *trackedAlert) bool {
	if a.Alert.Code == wire.AlertSlotsMissed && t.quorumBackAt.Sub(t.failoverAt).Abs() < failoverWindow {
		return false
	}
	follows := a.Alert.Member == "" && a.Alert.Subject == "" &&
		slices.Contains(alert.Of(a.Alert.Code).Follows, wire.AlertNoHolder)
	minor := a.Alert.Severity != wire.Critical && !alert.NeedsAction(a.Alert)
	atFailover := a.Began.Sub(t.failoverAt).Abs() < failoverWindow
	return minor && atFailover && (a.Alert.Member == t.failedMember || follows)
}

// mayStillBeActive reports whether a sent alert may still be active although it has disappeared.
func mayStillBeActive(sent wire.Alert, in input) bool {
	switch {
	case in.startingUp && in.others.count == 0:
		return true
	case isDisproved(sent, in):
		return false
	}
	return (in.noLeader && !alert.Of(sent.Code).Outage) || hiddenByRelatedAlert(sent, in.alerts)
}

// isDisproved reports whether an alert claims an outage while this member, or one that it hears, sees production.
// Only an observer can keep such an alert open.
func isDisproved(sent wire.Alert, in input) bool {
	isProducing := in.production == producing || (in.production == unknown && in.others.views.agreeOnProducing())
	return isProducing && claimsOutage(sent)
}

// mayAwaitResolution reports whether any member may have sent a firing notification for the alert, but no resolved notification.
func (t *tracker) mayAwaitResolution(a *trackedAlert) bool {
	return t.log[a.key].Alert != nil || (a.WasDue && !a.Closed)
}

// isDowngraded reports whether a sent alert is still active, but below the notification threshold. That happens during
// planned work, or when a reload restarts its grace period. If it stays downgraded for longer than the grace period
// plus alert.MaintenanceDelay, it counts as resolved.
func (t *tracker) isDowngraded(current wire.Alert, in input) bool {
	a, definition := t.alerts[keyOf(current)], alert.Of(current.Code)
	if a == nil || !t.mayAwaitResolution(a) || definition.Severity == wire.Info || definition.Routine {
		return false
	}
	hasEased := current.Severity == wire.Warning && a.isPastGrace(in.now) // and only critical alerts are wanted
	if hasEased || isDisproved(a.Alert, in) {
		return false
	}
	return a.downgradedAt.IsZero() || in.now.Sub(a.downgradedAt) <= definition.Grace.Duration+alert.MaintenanceDelay
}

// hiddenByRelatedAlert reports whether an alert may merely be hidden by a related one, and so must not be resolved.
func hiddenByRelatedAlert(gone wire.Alert, present []wire.Alert) bool {
	return slices.ContainsFunc(present, func(a wire.Alert) bool {
		t := alert.Of(a.Code)
		stillSilent := gone.Code == wire.AlertHolderSilent && a.Code == wire.AlertMemberDown && a.Member == gone.Member
		ongoing := stillSilent || (t.Outage && a.Severity == wire.Critical && alert.Explains(gone, a))
		mayHide := t.Outage || (t.Silence && !alert.Of(gone.Code).FromChain)
		return ongoing || (mayHide && alert.Explains(a, gone))
	})
}

// isActiveForOperator reports whether the operator still considers an alert active. A flapping alert is resolved only after a
// long delay, and must not suppress other alerts all that time.
func (a *trackedAlert) isActiveForOperator(now time.Time) bool {
	return !a.Closed && !a.endAdded && (a.Gone.IsZero() || now.Sub(a.Gone) < failoverWindow)
}

// isLocal reports whether this member has recently observed the alert itself.
func (a *trackedAlert) isLocal(now time.Time) bool { return now.Sub(a.seenAt) < failoverWindow }

// causeOf returns the open alert that is the root cause of effect, or nil.
func causeOf(effect *trackedAlert, among []*trackedAlert, now time.Time) (cause *trackedAlert) {
	for range among { // bounds the chain of causes
		i := slices.IndexFunc(among, func(a *trackedAlert) bool {
			return a.isActiveForOperator(now) && alert.Covers(a.Alert, effect.Alert)
		})
		if i < 0 {
			break
		}
		cause = among[i]
		effect = among[i]
	}
	return cause
}

// inOutage reports whether the operator has been told of an outage that is still open.
func (t *tracker) inOutage(now time.Time) bool {
	for _, a := range t.alerts {
		if !a.unsent() && a.isActiveForOperator(now) && a.isLocal(now) && alert.Of(a.Alert.Code).Outage {
			return true
		}
	}
	return false
}
