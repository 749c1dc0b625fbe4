package status

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"roundtable/api/internal/format"
	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/fsm"
)

const (
	burstPeriod  = 10 * time.Minute
	burstSlots   = 24               // missing more within burstPeriod is critical; a failover costs fewer
	missedUrgent = 15 * time.Minute // after the last missed slot, the alert is a warning for this long

	refusalOutOfRange = "out_of_range" // a gate's reason for a slot beyond its lease
	refusalNoLease    = "no_lease"     // this and the next follow from any change of the holder, and so explain none
	refusalClosed     = "closed"
)

// checkRegistration reports the producers that were unregistered, according to any node that is up to date.
func (s *Snapshot) checkRegistration(alerts *Alerts) {
	for _, name := range s.State.Cluster.Producers {
		reports := func(id string) bool { return slices.Contains(s.signingReport(id).Unregistered, name) }
		if slices.ContainsFunc(s.signers(), reports) {
			alerts.Add(wire.AlertNotRegistered, "producer %s is not registered", name).
				Detail(": it loses its place in the schedule and its rewards until you send regproducer").
				Subject(name).Hint("cleos system regproducer %s PUBLIC_KEY URL LOCATION", name)
		}
	}
}

func (s *Snapshot) checkSchedule(alerts *Alerts) {
	r := s.State.Round
	for _, name := range s.State.Cluster.Producers {
		if len(r.Schedule) == 0 || slices.Contains(r.Schedule, name) {
			continue
		}
		d := alerts.Add(wire.AlertNotScheduled, "producer %s is not in the schedule of the chain", name).Subject(name)
		producedToday := func(w fsm.Window) bool { return w.Producer == name && s.age(w.First.UnixMilli()) < day }
		if !slices.ContainsFunc(r.Windows, producedToday) { // a standby producer may be unscheduled for years
			d.Severity(wire.Info)
		}
	}
}

func (s *Snapshot) checkMissedSlots(alerts *Alerts) {
	var due, missed, burst int
	var first, last int64 // starts of windows with missed slots
	for _, w := range s.windows() {
		at := w.First.UnixMilli()
		if s.age(at) >= recent {
			continue
		}
		due += w.Due
		if w.Missed == 0 {
			continue
		}
		first, last, missed = cmp.Or(first, at), at, missed+w.Missed
		if s.age(at) < burstPeriod {
			burst += w.Missed
		}
	}
	if missed == 0 {
		return
	}
	cause, detail := s.explainMisses(missed, first, last)
	d := alerts.Add(wire.AlertSlotsMissed, "%d of the last %d slots were missed%s",
		missed, due, format.Prefixed(": ", cause))
	d.optionalDetail("; ", detail).SinceAbout(first)
	switch {
	case burst > burstSlots:
		d.Severity(wire.Critical)
	case s.age(last) > missedUrgent:
		d.Severity(wire.Info)
	}
}

// explainMisses returns the incident that cost the most slots between the starts of two windows, or "". A gate's
// refusal during the last of them says more than a routine change of the holder. cause is short enough for a headline.
func (s *Snapshot) explainMisses(missed int, first, last int64) (cause, detail string) {
	worst := &incident{routine: true}
	for _, i := range incidents(s.State.History, s.Now.UnixMilli()) {
		if i.blameTo >= first && i.missed > worst.missed {
			worst = i
		}
	}
	from, until := last-missedAfter, last+chain.WindowSlots*chain.SlotMillis+missedAfter
	r := s.lastRefusal()
	refused := worst.routine && r != nil && r.At >= wire.FormatMillis(from) && r.At <= wire.FormatMillis(until)
	refused = refused && r.Reason != refusalNoLease && r.Reason != refusalClosed
	switch {
	case refused && r.Reason != refusalOutOfRange:
		return r.Member + " could not sign", r.String()
	case !worst.routine || 2*worst.missed >= missed:
		if 2*worst.missed >= missed {
			cause = worst.headline()
		}
		return cause, fmt.Sprintf("%s lost to this incident: %s", slotsText(worst.missed), worst.text)
	case refused && s.Held(): // an outage that lasts has no incident yet, and its own alert names the cause
		return r.Member + " could not extend its lease in time", "an election, a disk or the network was slow"
	}
	return "", ""
}

func (s *Snapshot) checkCounting(alerts *Alerts) {
	if first, ok := s.UncountedSince(); ok {
		alerts.Add(wire.AlertSlotsNotCounted, "our slots are not counted since %s", timeText(first.UnixMilli())).
			Detail(": how many were missed is unknown").Since(first.UnixMilli())
	}
}
