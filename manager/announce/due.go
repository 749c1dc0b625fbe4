package announce

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"roundtable/api/alert"
	"roundtable/api/wire"
	"roundtable/fsm"
)

// plan collects the alert changes and history lines that have not been sent yet.
type plan struct {
	*tracker
	in     input
	sorted []*trackedAlert // worst first
	list   []notification
}

// collectDue returns all unsent notifications once it is this member's turn to send any of them.
func (t *tracker) collectDue(in input) []notification {
	if in.startingUp {
		return nil
	}
	p := plan{tracker: t, in: in, sorted: slices.SortedFunc(maps.Values(t.alerts), func(a, b *trackedAlert) int {
		return cmp.Or(cmp.Compare(a.order, b.order), cmp.Compare(a.key, b.key))
	})}
	p.addEnds(false) // first, so that alerts that outlast their cause go into the same message
	p.addEasings(false)
	p.addHistory()
	p.addBegins()
	p.addRepeats()
	if !slices.ContainsFunc(p.list, func(n notification) bool { return p.hasWaited(n.since) }) && !p.addAllClear() {
		return nil
	}
	p.addEnds(true)
	p.addEasings(true)
	p.addBegins()
	return mostUrgent(p.list)
}

// hasWaited reports whether the members that rank before this one have had their time to send something. That time
// starts anew with this manager, since the others may have been down too.
func (p *plan) hasWaited(dueSince time.Time) bool {
	return p.in.now.Sub(latest(dueSince, p.startedAt)) >= senderDelay(p.in.others.rank, p.in.noLeader)
}

// asSent returns the alert as the log keeps it.
func (a *trackedAlert) asSent() wire.Alert {
	sent := a.Alert
	sent.Text = abridge(sent.Text, maxLine)
	sent.Summary = sanitize(sent.Summary)
	return sent
}

// begin adds an alert's start to the list.
func (p *plan) begin(a *trackedAlert, cause string, since time.Time) *Event {
	a.beginAdded = true
	a.WasDue = true
	sent := a.asSent()
	p.list = append(p.list, notification{a.event(Begins, cause), a.key, entry{Alert: &sent, Cause: cause}, since})
	return &p.list[len(p.list)-1].event
}

// end adds an alert's end to the list, preceded by its start if the receiver may have missed that.
func (p *plan) end(a *trackedAlert, cause string, since time.Time) {
	if a.unsent() && p.isHolderBack(a) {
		p.begin(a, codeFailover, since)
	} else if a.unsent() {
		p.begin(a, cause, since)
	}
	a.endAdded = true
	event := a.event(Ended, cause)
	event.takeTimesFrom(p.in.history)
	p.list = append(p.list, notification{event: event, key: a.key, since: since})
	if p.isRemovedWhileSilent(a) {
		p.endUnheardOutage(a, since)
	}
}

// isRemovedWhileSilent reports whether an alert about a silent member has ended because that member was removed.
func (p *plan) isRemovedWhileSilent(a *trackedAlert) bool {
	since, _ := time.Parse(time.RFC3339, a.Alert.Since)
	return alert.Of(a.Alert.Code).Silence && p.wasRemoved(a.Alert.Member, since)
}

func (p *plan) wasRemoved(member string, since time.Time) bool {
	return slices.ContainsFunc(p.in.history, func(e fsm.Event) bool {
		return e.Kind == "member.removed" && e.Subject == member && e.At >= since.UnixMilli()
	})
}

// endUnheardOutage resolves what a removed member sends if it is cut off. Nobody will ever get its log, so that must be
// presumed. As a consequence of its silence, the event adds no line to the message.
func (p *plan) endUnheardOutage(silence *trackedAlert, since time.Time) {
	lost := trackedAlert{Alert: quorumAlert(silence.Alert.Since), Gone: silence.Gone}
	lost.key = keyOf(lost.Alert)
	isAdded := slices.ContainsFunc(p.list, func(n notification) bool { return n.event.Code == lost.Alert.Code })
	own := p.alerts[lost.key]
	if isAdded || p.log[lost.key].Alert != nil || (own != nil && own.Gone.IsZero()) {
		return
	}
	p.list = append(p.list, notification{event: lost.event(Ended, silence.Alert.Code), key: silence.key, since: since})
}

// addBegins adds the new root-cause alerts to the list, each with its consequences so far.
func (p *plan) addBegins() {
	now := p.in.now
	for _, a := range p.sorted {
		if a.Closed || a.beginAdded || a.endAdded || now.Sub(a.Began) < a.minAge(p.in) {
			continue
		}
		if !a.easedAt.IsZero() { // it is sent when its new severity has lasted
			continue
		}
		since := latest(a.Began.Add(a.minAge(p.in)), a.suppressedAt)
		switch {
		case a.BeginSent && p.log[a.key].Cause == "":
		case a.BeginSent && p.isStillExplained(a):
			a.suppressedAt = now
		case a.BeginSent: // it has outlasted its cause, and becomes a separate incident
			p.begin(a, "", since)
		case !a.Gone.IsZero() && (!a.isOneOff() || (a.isTooBrief(p.in) && !p.log[a.key].Unsure)):
		case alert.Of(a.Alert.Code).Routine && a.isOneOff() && p.followsFailover(a):
			p.log.put(a.key, entry{Alert: new(a.Alert)}, now) // the failover's message covers the missed slots
		case p.suppresses(a, p.causesFor(a), now):
			a.suppressedAt = now
		default:
			p.beginWithEffects(a, since)
		}
	}
}

func (p *plan) beginWithEffects(a *trackedAlert, since time.Time) {
	if cause := causeOf(a, p.causesFor(a), p.in.now); cause != nil && !cause.isOneOff() {
		p.begin(a, cause.Alert.Code, since)
		return
	}
	p.begin(a, "", since)
	for _, effect := range p.sorted {
		if effect.unsent() && effect.Gone.IsZero() && causeOf(effect, p.causesFor(effect), p.in.now) == a {
			p.begin(effect, a.Alert.Code, since)
		}
	}
}

// causesFor returns the alerts that may explain effect. An alert that only a peer observes must not hide one that this
// member observes: that peer may be the one that is cut off.
func (p *plan) causesFor(effect *trackedAlert) []*trackedAlert {
	return slices.DeleteFunc(slices.Clone(p.sorted), func(a *trackedAlert) bool {
		return effect.isLocal(p.in.now) && !a.isLocal(p.in.now)
	})
}

// isStillExplained reports whether an alert sent as a consequence still counts as one. If the cause is a one-off event,
// that lasts only for failoverWindow.
func (p *plan) isStillExplained(a *trackedAlert) bool {
	observed := a.seenAt.Equal(p.in.now)
	return !observed || a.isOneOff() || slices.ContainsFunc(p.causesFor(a), func(cause *trackedAlert) bool {
		explains := cause.Alert.Code == p.log[a.key].Cause || alert.Covers(cause.Alert, a.Alert)
		lasts := !cause.isOneOff() || p.in.now.Sub(a.Began) < failoverWindow
		return explains && lasts && !cause.Closed && !cause.endAdded
	})
}

// isHolderBack reports whether an alert's end means that the holder lost in the last failover is back. That is worth
// sending even if its absence was reported only in the failover message. Removing the member also ends the alert, but
// does not count.
func (p *plan) isHolderBack(a *trackedAlert) bool {
	return a.Alert.Code == wire.AlertMemberDown && p.followsFailover(a) && !p.wasRemoved(a.Alert.Member, p.failoverAt)
}

// addEnds adds resolutions for alerts that have been inactive long enough, and for their inactive consequences. If
// sending is set, a message is going out anyway, so it also adds resolutions that await this member's turn, and outage
// resolutions delayed by flapping, since the message will say that we are producing.
func (p *plan) addEnds(sending bool) {
	now := p.in.now
	gone := slices.DeleteFunc(slices.Clone(p.sorted), func(a *trackedAlert) bool {
		return a.Gone.IsZero() || a.Closed || a.endAdded
	})
	causes := map[*trackedAlert]*trackedAlert{}
	for _, a := range gone {
		if cause := causeOf(a, gone, now); cause != nil && p.mayWaitFor(a, cause) {
			causes[a] = cause
		}
	}
	for _, a := range gone {
		logged := p.log[a.key].Alert != nil
		since, isDue := p.allClearDue(a, a.overSince(), a.endDueAt(), sending)
		if began := a.Began.Add(a.minAge(p.in)); !a.BeginSent && began.Before(since) {
			since = began // others may not have seen it, so senderDelay counts from its start
		}
		partOfFailover := p.followsFailover(a) && a.Gone.Sub(p.failoverAt) < failoverWindow
		hasExplanation := partOfFailover || !a.suppressedAt.IsZero()
		switch {
		case a.endAdded:
		case !logged && (causes[a] != nil || (hasExplanation && !p.isHolderBack(a))):
			a.Closed = true // the message about its cause is enough
		case !isDue || (!logged && a.isTooBrief(p.in)):
		case a.isOneOff():
			if a.BeginSent {
				p.log.put(a.key, entry{}, now)
			}
		case causes[a] == nil:
			p.end(a, "", since)
			for _, effect := range gone {
				if causes[effect] == a && p.log[effect.key].Alert != nil && !effect.isOneOff() {
					p.end(effect, a.Alert.Code, since)
				}
			}
		}
	}
}

// mayWaitFor reports whether an alert's end may wait for that of its cause. An outage's all-clear has a deadline.
func (p *plan) mayWaitFor(a, cause *trackedAlert) bool {
	if p.log[a.key].Alert == nil || !claimsOutage(a.Alert) {
		return true
	}
	return claimsOutage(cause.Alert) && cause.overSince().Sub(a.overSince()) <= minAlertAge
}

// allClearDue reports whether to add the end of an alert or of its critical phase, and when its senderDelay starts.
func (p *plan) allClearDue(a *trackedAlert, over, dueAt time.Time, sending bool) (since time.Time, isDue bool) {
	since = dueAt
	if claimsOutage(a.Alert) {
		since = over.Add(allClearStart)
	}
	if sending && (claimsOutage(a.Alert) || alert.Of(a.Alert.Code).Outage) {
		dueAt = over.Add(resolveDelay)
	}
	return since, !p.in.now.Before(dueAt) && (sending || p.in.isTurn())
}

func latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }
