package announce

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"roundtable/api/wire"
	"roundtable/fsm"
	"roundtable/internal/feature/alert"
	"roundtable/internal/lib/backoff"
)

// due returns the notifications that it is this member's turn to send.
func (t *tracker) due(in input) []notification {
	if in.startingUp {
		return nil
	}
	delay := time.Duration(0)
	if in.rank > 0 {
		delay = backupDelay + time.Duration(in.rank-1)*backupDelayStep
	}
	if in.noLeader {
		delay += noLeaderDelay
	}
	list := t.dueAfter(delay, in)
	if len(list) > 0 && delay > 0 { // put everything pending into the same message
		list = append(list, t.dueAfter(0, in)...)
	}
	return list
}

// dueAfter returns the notifications that have been pending for at least delay, and marks them as queued.
func (t *tracker) dueAfter(delay time.Duration, in input) []notification {
	alerts := slices.SortedFunc(maps.Values(t.alerts), func(a, b *trackedAlert) int {
		return cmp.Or(cmp.Compare(a.order, b.order), cmp.Compare(a.beginID, b.beginID))
	})
	ends := t.dueEnds(alerts, delay, in) // first, so that what outlasts its cause goes into the same message
	events := t.dueHistory(delay, in.now)
	return slices.Concat(events, t.dueBegins(alerts, delay, in), ends)
}

// dueHistory holds back the moves of the lease during an outage, until it is over.
func (t *tracker) dueHistory(delay time.Duration, now time.Time) (list []notification) {
	outage := t.inOutage(now)
	for _, h := range t.pending {
		switch {
		case h.queued || now.Before(h.dueAt):
		case h.isLoss && outage:
			h.dueAt = now
		case now.Sub(h.dueAt) >= delay:
			h.queued = true
			list = append(list, notification{event: h.event, id: h.id, at: now})
		}
	}
	return list
}

// dueBegins returns the new causes, each with the consequences that it has so far.
func (t *tracker) dueBegins(alerts []*trackedAlert, delay time.Duration, in input) (list []notification) {
	now := in.now
	begin := func(a *trackedAlert, cause string) {
		a.beginQueued, a.Ours, a.SentUnder = true, true, cause
		n := notification{event: a.event(Begins), id: a.beginID, at: now}
		n.event.Cause = cause
		list = append(list, n)
	}
	for _, a := range alerts {
		switch {
		case a.outlastsItsCause(alerts, in):
			a.SentUnder = ""
			list = append(list, notification{event: a.event(Begins), id: newEventID("outlasts", keyOf(a.Alert)), at: now})
		case a.Closed || a.BeginSent || a.unsent() && now.Sub(a.Began) < a.minAge(in)+delay:
		case !a.unsent() || !a.Gone.IsZero():
		case alert.Of(a.Alert.Code).Routine && a.expires() && t.followsFailover(a): // missed slots are part of the failover's news
			t.markSent(a.beginID, now)
		case t.holds(a, alerts, now):
			a.heldAt = now
		case now.Sub(a.heldAt) < delay:
		case causeOf(a, alerts, now) != nil && !causeOf(a, alerts, now).expires():
			begin(a, causeOf(a, alerts, now).Alert.Code)
		default:
			begin(a, "")
			for _, effect := range alerts {
				if effect.unsent() && effect.Gone.IsZero() && causeOf(effect, alerts, now) == a {
					begin(effect, a.Alert.Code)
				}
			}
		}
	}
	return list
}

// outlastsItsCause reports whether a consequence is left over, and so becomes an incident of its own.
// A cause that gets no end explains it only for a while.
func (a *trackedAlert) outlastsItsCause(alerts []*trackedAlert, in input) bool {
	age := in.now.Sub(a.Began)
	return a.SentUnder != "" && a.BeginSent && a.seenAt.Equal(in.now) && age >= a.minAge(in) && !a.expires() &&
		!slices.ContainsFunc(alerts, func(cause *trackedAlert) bool {
			explains := cause.Alert.Code == a.SentUnder || alert.Covers(cause.Alert, a.Alert)
			return explains && !cause.Closed && !cause.endQueued && (!cause.expires() || age < failoverWindow)
		})
}

// isReturn reports whether the end of an alert means that the holder of the last failover is back. That is news, even
// if only the failover has told of its absence. The removal of that member also ends the alert, but is no return.
func (t *tracker) isReturn(a *trackedAlert, history []fsm.Event) bool {
	removed := func(e fsm.Event) bool {
		return e.Kind == "member.removed" && e.Subject == a.Alert.Member && e.At >= t.failoverAt.UnixMilli()
	}
	return a.Alert.Code == wire.AlertMemberDown && t.followsFailover(a) && !slices.ContainsFunc(history, removed)
}

// adoptConsequences makes the member that ends another's alert responsible for what may outlast it.
func (a *trackedAlert) adoptConsequences(alerts []*trackedAlert) {
	for _, effect := range alerts {
		if !a.Ours && !effect.Ours && effect.BeginSent && effect.Gone.IsZero() && alert.Covers(a.Alert, effect.Alert) {
			effect.SentUnder = a.Alert.Code
		}
	}
}

// isTurnForEnds keeps members from sending the same end in the same moment. Their waits cannot do that, since each has
// counted its own recurrences.
func (in input) isTurnForEnds() bool {
	const turn, turns = 3 * time.Second, 3
	into := in.now.Sub(in.now.Truncate(turns*turn)) - time.Duration(in.rank%turns)*turn
	return !in.peersCanSend || into >= 0 && into < turn/2
}

// dueEnds returns the alerts that have been gone for long enough, each with its consequences that are gone too.
func (t *tracker) dueEnds(alerts []*trackedAlert, delay time.Duration, in input) (list []notification) {
	causes := map[*trackedAlert]*trackedAlert{}
	gone := slices.DeleteFunc(slices.Clone(alerts), func(a *trackedAlert) bool {
		return a.Gone.IsZero() || a.Closed || a.endQueued
	})
	for _, a := range gone {
		causes[a] = causeOf(a, gone, in.now)
	}
	end := func(a *trackedAlert, cause string) {
		if !a.BeginSent { // no end goes out without its start
			start := notification{event: a.event(Begins), id: a.beginID, at: in.now, replaces: a.beginID}
			if start.event.Cause = cause; t.isReturn(a, in.history) {
				start.event.Cause = codeFailover
			}
			list = append(list, start)
		}
		a.beginQueued, a.endQueued = true, true
		n := notification{event: a.event(Ended), id: a.endID, at: in.now}
		n.event.takeTimesFrom(in.history)
		n.event.Cause = cause
		list = append(list, n)
	}
	for _, a := range gone {
		endDelay := backoff.Delay(resolveDelay, maxResolveDelay, a.Recurrences)
		if a.BeginSent && !a.Ours {
			endDelay += backupDelay + time.Duration(in.rank)*backupDelayStep
		}
		partOfFailover := t.followsFailover(a) && a.Gone.Sub(t.failoverAt) < failoverWindow
		switch {
		case a.unsent() && (causes[a] != nil || (partOfFailover || !a.heldAt.IsZero()) && !t.isReturn(a, in.history)):
			// Its cause has said it all.
			a.Closed = true
		case a.unsent() && in.now.Sub(a.Began) < a.minAge(in)+delay:
		case a.expires():
			a.Closed = a.BeginSent
		case causes[a] == nil && in.now.Sub(a.Gone) >= endDelay && in.isTurnForEnds():
			end(a, "")
			a.adoptConsequences(alerts)
			for _, effect := range gone {
				// What another member began has had its own message, and that member ends it.
				if causes[effect] == a && !effect.unsent() && !effect.expires() && (effect.Ours || !a.Ours) {
					end(effect, a.Alert.Code)
				}
			}
		}
	}
	return list
}
