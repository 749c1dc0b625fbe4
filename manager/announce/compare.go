package announce

import (
	"cmp"
	"slices"
	"time"

	"roundtable/api/alert"
	"roundtable/api/wire"
	"roundtable/fsm"
)

const (
	// codeProducing is the code of an event that only corrects the last message's first line.
	codeProducing = "producing"

	// headStart is how long an alert has to report a change of the verdict. The members' senderDelay for anything about
	// an outage starts then, so that even the last member reports it within two minutes.
	headStart = 10 * time.Second

	// outageConfirmation is how long an outage may last without a message of its own, if the last one does not deny it.
	// Another member may have sent "producing", and then been cut off or died before telling its peers.
	outageConfirmation = 45 * time.Second
)

// compare is the third step. It returns what must be sent for the log to match the wishes, the history and the verdict.
func (t *tracker) compare(wishes []*wish, in input) (list []notification) {
	repeatAt, mustRepeat := t.repeatDue(wishes, in.now)
	for _, w := range wishes {
		e := t.log[w.key]
		causeRings := slices.ContainsFunc(wishes, func(c *wish) bool { // a restarted member never saw it
			return c.Alert.Code == e.Cause && c.isSent && c.severity == wire.Critical
		})
		outlastsCause := e.Cause != "" && w.cause == "" && !w.isOneOff() && !causeRings
		switch {
		case w.severity == "" && w.told() != "":
			list = append(list, inTurn(t.end(w, in))...)
		case w.level == "":
		case w.logged == wire.Critical && w.severity != wire.Critical:
			list = append(list, inTurn(t.ease(w))...)
		case !w.isSent && w.isSettled():
			list = append(list, t.begin(w, in.now)...)
		case w.isStanding() && outlastsCause:
			w.dueSince = cmp.Or(w.dueSince, in.now)
			list = append(list, w.start("", w.dueSince))
		case w.isStanding() && w.own == wire.Critical && mustRepeat:
			repeat := w.start(e.Cause, repeatAt)
			repeat.event.Repeat = true
			list = append(list, repeat)
		default:
			w.dueSince = time.Time{}
		}
	}
	list = append(list, t.unheardOutage(list, in)...)
	inOutage := slices.ContainsFunc(wishes, func(w *wish) bool {
		goesOn := w.severity == wire.Critical || (w.severity != "" && alert.Of(w.Alert.Code).Outage)
		return w.isSent && goesOn && w.isLocal(in.now) && isOutage(w.Alert)
	})
	list = append(list, t.dueHistory(inOutage, in.now)...)
	if n, isDue := t.correction(wishes, in); isDue && !slices.ContainsFunc(list, t.oursToSend(in)) {
		list = append(list, n) // any other message makes the same correction
	}
	return list
}

// inTurn marks notifications that take back an earlier one. They fall due at a different time on each member, so the
// ranks alone would not keep two members from sending them at once.
func inTurn(list []notification) []notification {
	for i := range list {
		list[i].needsTurn = true
	}
	return list
}

// isStanding reports whether this member observes the alert as the receiver has it.
func (w *wish) isStanding() bool { return w.isSent && w.own != "" && w.fellAt.IsZero() }

// isOpenPage reports whether the receiver was paged for an outage that this member still observes.
func (w *wish) isOpenPage() bool {
	return w.isStanding() && w.own == wire.Critical && claimsOutage(w.Alert)
}

// repeatDue reports whether the open critical alerts must be repeated, and since when.
func (t *tracker) repeatDue(wishes []*wish, now time.Time) (since time.Time, isDue bool) {
	for _, w := range wishes {
		since = t.log[w.key].Time.Add(t.filter.repeat)
		if t.filter.repeat > 0 && w.isStanding() && w.own == wire.Critical && !now.Before(since) {
			return since, true
		}
	}
	return since, false
}

func (w *wish) start(cause string, since time.Time) notification {
	sent := w.Alert
	sent.Text = abridge(sent.Text, maxLine)
	sent.Summary = sanitize(sent.Summary)
	n := notification{event: w.event(Begins, cause), key: w.key, entry: entry{Alert: &sent, Cause: cause}, since: since}
	n.event.isRoot = w.isRoot
	return n
}

// begin returns the start of an alert, unless another message explains it.
func (t *tracker) begin(w *wish, now time.Time) []notification {
	switch atFailover := t.followsFailover(w.trackedAlert); {
	case atFailover && w.isOneOff() && alert.Of(w.Alert.Code).Routine: // the failover's message covers the missed slots
		t.log.putUnsent(w.key, w.start("", now).entry, now)
	case w.isHeld:
		w.Owed = atFailover && w.Alert.Code == wire.AlertMemberDown // the return of a failed holder is news
		w.dueSince = time.Time{}
	default:
		w.Owed = true
		w.dueSince = cmp.Or(w.dueSince, now)
		return []notification{w.start(w.cause, w.dueSince)}
	}
	return nil
}

// allClearSince returns when the members' senderDelay starts for an alert's fall.
func (w *wish) allClearSince() time.Time {
	if claimsOutage(w.Alert) {
		return w.overAt.Add(headStart)
	}
	return w.endDueAt()
}

// end returns the end of an alert, after its start if the receiver may have missed that.
func (t *tracker) end(w *wish, in input) (list []notification) {
	since := w.allClearSince()
	if !w.isSent {
		since = cmp.Or(w.dueSince, since) // the others may not have seen it
		cause := w.cause
		if w.Alert.Code == wire.AlertMemberDown && t.followsFailover(w.trackedAlert) {
			cause = codeFailover
			since = cmp.Or(w.dueSince, w.Began) // the returned member may rank first, and knows nothing of its absence
		}
		list = append(list, w.start(cause, since))
	}
	switch {
	case w.logged == "" && (w.cause != "" || w.wasRemoved(w.Began, in.history)): // it is no news any more
		w.Owed = false
		return nil
	case w.isOneOff() && w.isSent:
		t.log.putUnsent(w.key, entry{}, in.now)
	case w.isOneOff():
		list[0].entry = entry{}
	default:
		event := w.event(Ended, w.cause)
		event.takeTimesFrom(in.history)
		list = append(list, notification{event: event, key: w.key, since: since})
	}
	return list
}

// ease returns the end of an alert's critical phase.
func (t *tracker) ease(w *wish) (list []notification) {
	cause, since := t.log[w.key].Cause, w.allClearSince()
	warning := wish{trackedAlert: &trackedAlert{Alert: w.Alert, key: w.key}, isRoot: w.isRoot}
	warning.Alert.Severity = wire.Warning
	n := warning.start(cause, since)
	n.event.eased = true
	if warning.isOneOff() && !w.isOneOff() { // only the critical phase was a condition that lasts
		if !w.isSent {
			list = append(list, w.start(cause, since))
		}
		n.event = w.event(Ended, cause)
	}
	return append(list, n)
}

// wasRemoved reports whether an alert is about a silent member that has since been removed.
func (a *trackedAlert) wasRemoved(since time.Time, history []fsm.Event) bool {
	return alert.Of(a.Alert.Code).Silence && slices.ContainsFunc(history, func(e fsm.Event) bool {
		return e.Kind == "member.removed" && e.Subject == a.Alert.Member && e.At >= since.UnixMilli()
	})
}

// unheardOutage resolves what a removed member sends if it is cut off. Nobody will ever get its log, so that must be
// presumed. As a consequence of its silence, the event adds no line to the message.
func (t *tracker) unheardOutage(list []notification, in input) []notification {
	i := slices.IndexFunc(list, func(n notification) bool {
		since, _ := time.Parse(time.RFC3339, n.event.Since)
		return n.event.State == Ended && t.alerts[n.key].wasRemoved(since, in.history)
	})
	if i < 0 {
		return nil
	}
	silence := t.alerts[list[i].key]
	lost := trackedAlert{Alert: quorumAlert(silence.Alert.Since), fellAt: silence.fellAt}
	lost.key = keyOf(lost.Alert)
	if known := t.alerts[lost.key]; known != nil && !known.isIdle() {
		return nil
	}
	end := list[i]
	end.event = lost.event(Ended, silence.Alert.Code)
	return []notification{end}
}

// correction compares the verdict with the last message. It returns an event that only corrects that message.
func (t *tracker) correction(wishes []*wish, in input) (n notification, isDue bool) {
	last, anySent := t.log[productionKey]
	saysFine := last.Production == producing || last.Production == resting
	wrongSince := t.productionSince
	if !last.Unsure { // a failed attempt must not delay the other members
		wrongSince = latest(wrongSince, last.Time)
	}
	wrongFor := in.now.Sub(wrongSince)
	n.since = wrongSince.Add(headStart)
	n.event = Event{
		State: Happened, Code: codeProducing, Severity: wire.Warning, Since: wire.FormatTime(t.productionSince),
		Text: "the outage has begun or goes on", Hint: "roundtable status", Link: "runbook.md",
	}
	switch t.production {
	case unknown:
		n.event.Text = "no member can confirm production"
		isPaging := slices.ContainsFunc(wishes, (*wish).isOpenPage)
		peerKnows := t.views.include(producing) || t.views.include(resting) // it would take the correction back
		return n, saysFine && isPaging && !peerKnows && wrongFor >= headStart
	case stopped:
		began, err := time.Parse(time.RFC3339, in.verdict.Since)
		isOfAnEarlierOutage := last.Time.Before(t.productionSince) && (err != nil || last.Time.Before(began))
		isWrong := anySent && last.Production != stopped
		return n, (isWrong && wrongFor >= headStart) || (isOfAnEarlierOutage && wrongFor >= outageConfirmation)
	}
	n.event = Event{
		State: Happened, Code: codeProducing, Severity: wire.Info, Since: n.event.Since, Text: "production is running",
	}
	n.needsTurn = true
	isRight := last.Production == producing && !last.Unsure
	if t.production == resting {
		n.event.Text = "the cluster has nothing to sign"
		isRight = saysFine
	} else if in.noProducer {
		n.event.Text = "the cluster is serving"
	}
	return n, anySent && !isRight && !t.views.include(stopped) && wrongFor >= maxOutageResolveDelay
}
