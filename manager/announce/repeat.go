package announce

import (
	"slices"
	"time"

	"roundtable/api/wire"
	"roundtable/internal/feature/alert"
)

// outageConfirmation is how long an outage may last without a message of its own. The log cannot rule out that another
// member has said "producing" since: that member may be cut off, or have died before its peers heard of it.
const outageConfirmation = 45 * time.Second

// addRepeats lists the open critical alerts again when the interval has passed for one of them, or when the receiver's
// last message may be wrong about production. In that case, an outage is no longer held back for its cause.
func (p *plan) addRepeats() {
	now := p.in.now
	open := slices.DeleteFunc(slices.Clone(p.sorted), func(a *trackedAlert) bool {
		heldOutage := alert.Of(a.Alert.Code).Outage && !a.heldAt.IsZero() && p.production == stopped && !p.in.yielded
		return !a.BeginSent && !heldOutage || a.beginListed || a.Alert.Severity != wire.Critical || !a.seenAt.Equal(now)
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

// correctionDue reports whether an open critical alert must be sent again to say that production is out, and since when.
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
	if p.production == unknown { // losing sight of an outage is no news
		began = a.activeSince
	}
	return began.Add(minAlertAge), outage && last.Time.Before(began) && p.in.now.Sub(began) >= outageConfirmation
}
