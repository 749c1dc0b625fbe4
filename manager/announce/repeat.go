package announce

import (
	"slices"
	"time"

	"roundtable/api/wire"
)

// outageConfirmation is how long an outage may last without a message of its own. Another member may have sent
// "producing" since the last log entry, and then been cut off or died before telling its peers.
const outageConfirmation = 45 * time.Second

// codeProducing is the code of an event that only corrects the last message's first line.
const codeProducing = "producing"

// addAllClear adds an event if production is fine, but the last message may say otherwise. It is the last resort, since
// any other message makes the same correction. It reports whether this member must send it now.
func (p *plan) addAllClear() bool {
	last, anySent := p.log[productionKey]
	saysSo := last.Production == producing && !last.Unsure
	if !anySent || saysSo || p.production != producing || !p.views.agreeOnProducing() {
		return false
	}
	wrongSince := p.productionSince
	if !last.Unsure { // a failed attempt must not delay the other members
		wrongSince = latest(wrongSince, last.Time)
	}
	since := wrongSince.Add(allClearStart)
	if p.in.now.Sub(wrongSince) < maxOutageResolveDelay || !p.hasWaited(since) || !p.in.isTurn() {
		return false
	}
	event := Event{
		State: Happened, Code: codeProducing, Severity: wire.Info, Since: wire.FormatTime(p.productionSince),
		Text: "production is running",
	}
	if p.in.noProducer {
		event.Text = "the cluster is serving"
	}
	p.list = append(p.list, notification{event: event, since: since})
	return true
}

// isAboutOutage reports whether a notification starts or ends an outage.
func (n notification) isAboutOutage() bool {
	return n.event.eased || n.event.Code == codeProducing || n.event.isOutage()
}

// addRepeats resends the open critical alerts when a repeat interval has passed, or when the last message may have
// misstated whether we are producing. In the latter case, an outage alert is sent even if its cause was suppressing it.
func (p *plan) addRepeats() {
	now := p.in.now
	open := slices.DeleteFunc(slices.Clone(p.sorted), func(a *trackedAlert) bool {
		isCritical := a.Alert.Severity == wire.Critical && a.seenAt.Equal(now) && a.easedAt.IsZero()
		heldOutage := claimsOutage(a.Alert) && !a.suppressedAt.IsZero() && p.production == stopped && !p.in.yielded
		return !isCritical || a.beginAdded || (!a.BeginSent && !heldOutage)
	})
	var times []time.Time
	for _, a := range open {
		if at := p.log[a.key].Time.Add(p.filter.repeat); a.BeginSent && p.filter.repeat > 0 && !now.Before(at) {
			times = append(times, at)
		}
		if at, needed := p.correctionDue(a); needed {
			times = append(times, at)
		}
	}
	if len(times) == 0 {
		return
	}
	for _, a := range open {
		p.begin(a, p.log[a.key].Cause, slices.MinFunc(times, time.Time.Compare)).Repeat = a.BeginSent
	}
}

// correctionDue reports whether an open critical alert must be resent to say that production is down, and when that
// became due.
func (p *plan) correctionDue(a *trackedAlert) (since time.Time, needed bool) {
	last := p.log[productionKey]
	outage := claimsOutage(a.Alert)
	if p.production == producing || (!outage && (p.production == unknown || p.in.yielded)) {
		return since, false
	}
	if p.views.agreeOnProducing() { // this member cannot tell, but another can
		return since, false
	}
	began := latest(a.activeSince, p.productionSince)
	if last.Production == producing {
		since = latest(began, last.Time).Add(minAlertAge)
		return since, !p.in.now.Before(since)
	}
	if p.production == unknown { // a change to unknown does not start a new outage
		began = a.activeSince
	}
	return began.Add(minAlertAge), outage && last.Time.Before(began) && p.in.now.Sub(began) >= outageConfirmation
}
