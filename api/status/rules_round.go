package status

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

const missedWarningPeriod = 15 * time.Minute // after the last missed slot, the alert is a warning for this long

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

// recentMisses sums up the last hour's windows.
type recentMisses struct {
	due, missed int
	since       int64 // when the first window with a miss began
	atStart     int   // missed at the start of a window, without a fault of ours
	atEnd       int   // likewise at its end
	isUrgent    bool
	byCause     map[fsm.OutageCause]int
	worst       fsm.Explanation // the latest one for the cause that cost the most
}

func (s *Snapshot) recentMisses() recentMisses {
	r := recentMisses{byCause: map[fsm.OutageCause]int{}}
	series := map[string]health.LossSeries{} // by producer
	notes := sync.OnceValue(func() control.Notes { return control.ReadNotes(s.State, s.Peers, s.Now) })
	for _, w := range s.Windows() {
		at := w.First.UnixMilli()
		if s.age(at) >= recentPeriod {
			continue
		}
		r.due += w.Due
		why := s.explanationOf(w, notes)
		edges := "" // a late neighbor costs slots at a window's edges, even more than the report counts as minor
		if !control.IsOwnFault(why.Cause) && !chain.Gapless(s.State.Round.Schedule, s.State.Cluster.Ours) {
			edges = w.Slots
		}
		if start, end := health.LostAtEdges(edges); start+end == w.Missed {
			why = fsm.Explanation{Cause: fsm.OutageMinor}
			r.atStart += start
			r.atEnd += end
		}
		series[w.Producer] = series[w.Producer].Add(edges, w.Missed)
		if w.Missed == 0 {
			continue
		}
		r.missed += w.Missed
		r.since = cmp.Or(r.since, at)
		isUnusual := control.IsOwnFault(why.Cause) || !series[w.Producer].Ordinary()
		r.isUrgent = r.isUrgent || (isUnusual && s.age(at) <= missedWarningPeriod)
		r.byCause[why.Cause] += w.Missed
		if r.byCause[why.Cause] >= r.byCause[r.worst.Cause] {
			r.worst = why
		}
	}
	r.addEarlierSlots(s.State.Round)
	return r
}

// addEarlierSlots adds the part of the latest outage that lies in no stored window: it was too long, or counted later.
func (r *recentMisses) addEarlierSlots(round fsm.Round) {
	n := len(round.Outages)
	if n == 0 || round.Outages[n-1].Repeats > 0 || round.Outages[n-1].Last.UnixMilli() < r.since || r.missed == 0 {
		return
	}
	o := round.Outages[n-1]
	for _, w := range round.Windows {
		if w.First.WindowLast() >= o.First {
			o.Missed -= w.Missed
		}
	}
	if o.Missed > 0 {
		r.due += o.Missed
		r.missed += o.Missed
		r.byCause[o.Cause] += o.Missed
	}
}

// explanationOf returns the cause of a window's misses. It looks for one itself if the window has no explained record,
// as before an upgrade is finalized. The state says nothing about a window that it has not counted.
func (s *Snapshot) explanationOf(w fsm.Window, notes func() control.Notes) fsm.Explanation {
	misses := w.Outage()
	if _, stored := s.State.Round.Counted(w.First); !stored || misses.Missed == 0 {
		return fsm.Explanation{Cause: fsm.OutageUnknown}
	}
	if i, found := s.State.Round.Outages.Find(misses.First); found {
		misses = s.State.Round.Outages[i]
	}
	if misses.Cause == "" {
		return notes().Explain(s.State, misses)
	}
	return misses.Explanation
}

// checkMissedSlots reports the last hour's missed slots. Routine losses are only informational, and an outage is
// critical.
func (s *Snapshot) checkMissedSlots(alerts *Alerts) {
	r := s.recentMisses()
	answer := s.judge()
	missed := max(r.missed, answer.Missed) // the marks may know more than the counts
	if missed == 0 {
		return
	}
	cause := causeText(r.worst.Cause, r.worst.Members)
	explained := r.byCause[r.worst.Cause]
	d := alerts.Add(wire.AlertSlotsMissed, "%d of the last %d slots were missed", missed, max(r.due, missed))
	switch {
	case r.worst.Cause == fsm.OutageUnknown || explained == 0:
	case explained == r.missed:
		d.Detail(": %s", cause).optionalDetail("; ", fsm.ShownText(r.worst.Detail))
	case r.worst.Cause != fsm.OutageMinor:
		d.Detail("; the cause of %d: %s", explained, cause).optionalDetail("; ", fsm.ShownText(r.worst.Detail))
	}
	if r.isUrgent && r.atStart+r.atEnd == missed {
		d.Detail("; %d at the start of a window, %d at the end", r.atStart, r.atEnd)
	}
	d.SinceAbout(cmp.Or(r.since, answer.Since.UnixMilli()))
	// Latency can cost slots without a leader change, which checkElections would not report.
	if rtt := s.majorityRoundTrip(); r.isUrgent && r.byCause[fsm.OutageMinor] < missed && s.tooSlowForRaft(rtt) {
		d.Detail("; the members may be too far apart: the round trip to a majority takes %d ms, raft.heartbeat is %s",
			rtt.Milliseconds(), s.Heartbeat)
	}
	switch {
	case answer.Verdict == wire.VerdictOut:
		d.Severity(wire.Critical)
	case !r.isUrgent:
		d.Severity(wire.Info)
	}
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
