package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

const (
	missedWarningPeriod = 15 * time.Minute // after the last missed slot, the alert is a warning for this long

	refusalOutOfRange = "out_of_range" // the gate's reason for refusing a slot beyond its lease
	refusalNoLease    = "no_lease"     // ignored, like refusalClosed: both are normal when the holder changes
	refusalClosed     = "closed"
)

// checkRegistration reports the producers that were unregistered, according to any node that is up to date.
func (s *Snapshot) checkRegistration(alerts *Alerts) {
	for _, name := range s.State.Cluster.Producers {
		reports := func(id string) bool { return slices.Contains(s.signingReport(id).Unregistered, name) }
		if slices.ContainsFunc(s.signers(), reports) {
			alerts.Add(wire.AlertNotRegistered, "producer %s is not registered", name).
				Detail(": it loses its place in the schedule and its rewards until you send regproducer").
				Subject(name)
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

// checkMissedSlots reports the last hour's missed slots. Routine losses are only informational, and an outage is
// critical.
func (s *Snapshot) checkMissedSlots(alerts *Alerts, known *incidentCache) {
	var due, missed, atStart, atEnd int
	var first, last int64                    // start times of the first and last windows with misses
	series := map[string]health.LossSeries{} // by producer
	history := func() []*incident { return known.of(s.State.History) }
	urgent := false
	windows := s.windows()
	out := s.judge().Verdict == wire.VerdictOut
	if out {
		windows = s.withUncountedMisses(windows)
	}
	for _, w := range windows {
		at := w.First.UnixMilli()
		if s.age(at) >= recentPeriod {
			continue
		}
		due += w.Due
		series[w.Producer] = series[w.Producer].Add(s.slotsForEdgeCheck(w), w.Missed)
		if w.Missed == 0 {
			continue
		}
		first = cmp.Or(first, at)
		last = at
		missed += w.Missed
		ownFault := s.failedDuring(w, history())
		urgent = urgent || (s.age(at) <= missedWarningPeriod && (ownFault || !series[w.Producer].Ordinary()))
		if start, end := health.LostAtEdges(s.slotsForEdgeCheck(w)); !ownFault {
			atStart += start
			atEnd += end
		}
	}
	if missed == 0 {
		return
	}
	cause := "all at a change of producers"
	detail := ""
	if atStart+atEnd < missed {
		cause, detail = s.explainMisses(history(), missed, first, last)
	}
	d := alerts.Add(wire.AlertSlotsMissed, "%d of the last %d slots were missed%s",
		missed, due, Prefixed(": ", cause))
	d.optionalDetail("; ", detail).SinceAbout(first)
	// Latency can cost slots without a leader change, which checkElections would not report.
	if rtt := s.majorityRoundTrip(); urgent && atStart+atEnd < missed && s.tooSlowForRaft(rtt) {
		d.Detail("; the members may be too far apart: the round trip to a majority takes %d ms, raft.heartbeat is %s",
			rtt.Milliseconds(), s.Heartbeat)
	}
	if atStart > 0 {
		d.Detail("; %d at the start of a window, as happens when the previous producer is late", atStart)
	}
	if atEnd > 0 {
		d.Detail("; %d at the end of a window, as happens when the next producer gets our blocks late", atEnd)
	}
	switch {
	case out:
		d.Severity(wire.Critical)
	case !urgent:
		d.Severity(wire.Info)
	}
}

// withUncountedMisses adds the windows whose marks show misses, but that nobody has counted yet. Without a node, nobody
// will.
func (s *Snapshot) withUncountedMisses(counted []fsm.Window) []fsm.Window {
	all := slices.Clone(counted)
	for _, m := range s.productionMarks() {
		w := fsm.Window{Producer: m.Account, First: m.First, Slots: m.Slots}
		w.Missed = strings.Count(m.Slots, "m")
		w.Due = w.Missed + strings.Count(m.Slots, "s")
		switch i, found := slices.BinarySearchFunc(all, w, byFirstSlot); {
		case found && w.Missed > all[i].Missed:
			all[i] = w
		case !found && w.Missed > 0:
			all = slices.Insert(all, i, w)
		}
	}
	return all
}

// slotsForEdgeCheck returns w.Slots, or "" if the chain has no other producer that could have caused misses at the
// start or end of the window.
func (s *Snapshot) slotsForEdgeCheck(w fsm.Window) string {
	if s.gapless() {
		return ""
	}
	return w.Slots
}

// failedDuring reports whether the cluster itself is known to have had a fault during a window.
func (s *Snapshot) failedDuring(w fsm.Window, history []*incident) bool {
	for i, mark := range w.Slots {
		if leased, known := s.State.Signable(w.First + chain.Slot(i)); mark == 'm' && known && !leased {
			return true
		}
	}
	start := w.First.UnixMilli()
	cause := findCause(history, start, (w.First + chain.WindowSlots).UnixMilli())
	return (cause != nil && !cause.routine) || s.refusalDuring(start) != nil
}

// refusalDuring returns the latest gate refusal if it can explain misses in the window that begins at start, or nil.
func (s *Snapshot) refusalDuring(start int64) *wire.GateRefusal {
	from := start - blameAfterMs
	until := start + chain.WindowSlots*chain.SlotMillis + blameAfterMs
	r := s.lastRefusal()
	if r == nil || r.At < wire.FormatMillis(from) || r.At > wire.FormatMillis(until) {
		return nil
	}
	if r.Reason == refusalNoLease || r.Reason == refusalClosed {
		return nil
	}
	return r
}

// explainMisses describes the incident that cost the most slots in the windows that start between first and last, or
// returns "". A gate refusal in the last window takes precedence over a routine holder change. cause is short
// enough for a headline.
func (s *Snapshot) explainMisses(history []*incident, missed int, first, last int64) (cause, detail string) {
	worst := s.costliestIncident(history, first)
	r := s.refusalDuring(last)
	refused := worst.routine && r != nil
	switch {
	case refused && r.Reason != refusalOutOfRange:
		return r.Member + " could not sign", r.String()
	case !worst.routine || 2*worst.missed >= missed:
		if 2*worst.missed >= missed {
			cause = worst.headline()
		}
		return cause, fmt.Sprintf("%s lost to this incident: %s", slotsText(worst.missed), worst.text)
	case refused && s.Held(): // an ongoing outage has no incident yet; its own alert names the cause
		return r.Member + " could not extend its lease in time", "an election, a disk or the network was slow"
	}
	return "", ""
}

// costliestIncident returns a copy of the incident that cost the most slots, among those that lasted until first; an
// empty, routine one if there is none. It includes the local windows, which the history lacks just after an outage.
func (s *Snapshot) costliestIncident(history []*incident, first int64) incident {
	unstored := map[*incident]int{}
	for _, w := range s.localWindows() {
		start := w.First.UnixMilli()
		end := (w.First + chain.WindowSlots).UnixMilli()
		if cause := findCause(history, start, end); cause != nil {
			unstored[cause] += min(w.Missed, cause.explainedSlots(start, end))
		}
	}
	worst := incident{routine: true}
	for _, i := range history {
		missed := i.missed + unstored[i]
		if i.blameTo >= first && missed > worst.missed {
			worst = *i
			worst.missed = missed
		}
	}
	return worst
}

// checkUncountedSlots reports that counting has stopped. That is critical once it hides whether this cluster produces.
func (s *Snapshot) checkUncountedSlots(alerts *Alerts) {
	first, stopped := s.UncountedSince()
	if !stopped {
		return
	}
	d := alerts.Add(wire.AlertSlotsNotCounted, "our slots have not been counted since %s", timeText(first.UnixMilli())).
		Detail(": the number of missed slots is unknown").Since(first.UnixMilli())
	if s.State.Yielded == nil && s.judge().Unseen {
		d.Severity(wire.Critical)
	}
}
