package status

import (
	"cmp"
	"slices"
	"time"

	"roundtable/api/wire"
	"roundtable/fsm"
)

const (
	burstPeriod  = 10 * time.Minute
	burstSlots   = 24               // missing more within burstPeriod is critical; a failover costs fewer
	missedUrgent = 15 * time.Minute // after the last missed slot, the alert is a warning for this long
)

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
	d := alerts.Add(wire.AlertSlotsMissed, "%d of the last %d slots were missed", missed, due).SinceAbout(first)
	if refusal := s.lastRefusal(); refusal != nil {
		d.Detail("; %s", refusal)
	}
	switch {
	case burst > burstSlots:
		d.Severity(wire.Critical)
	case s.age(last) > missedUrgent:
		d.Severity(wire.Info)
	}
}

func (s *Snapshot) checkCounting(alerts *Alerts) {
	if first, ok := s.UncountedSince(); ok {
		alerts.Add(wire.AlertSlotsNotCounted, "our slots are not counted since %s", timeText(first.UnixMilli())).
			Detail(": how many were missed is unknown").Since(first.UnixMilli())
	}
}
