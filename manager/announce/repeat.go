package announce

import (
	"slices"
	"time"

	"roundtable/api/wire"
	"roundtable/internal/feature/alert"
)

// outageConfirmation is how long an outage may last without a message of its own. Another member may have sent
// "producing" since the last log entry, and then been cut off or died before telling its peers.
const outageConfirmation = 45 * time.Second

// addRepeats resends the open critical alerts when a repeat interval has passed, or when the last message may have
// misstated whether we are producing. In the latter case, an outage alert is sent even if its cause was suppressing it.
func (p *plan) addRepeats() {
	now := p.in.now
	open := slices.DeleteFunc(slices.Clone(p.sorted), func(a *trackedAlert) bool {
		heldOutage := alert.Of(a.Alert.Code).Outage && !a.suppressedAt.IsZero() && p.production == stopped && !p.in.yielded
		return !a.BeginSent && !heldOutage || a.beginAdded || a.Alert.Severity != wire.Critical || !a.seenAt.Equal(now)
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
	last, outage := p.log[productionKey], alert.Of(a.Alert.Code).Outage
	if p.production == producing || !outage && (p.production == unknown || p.in.yielded) {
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
