package status

import (
	"cmp"
	"slices"
	"time"

	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/fsm"
)

// Report returns the cluster's record for the days from one to another, which are midnights in UTC. It has only what
// the cluster has stored, so all members give the same figures.
func (s *Snapshot) Report(from, to time.Time) wire.SlotReport {
	r := wire.SlotReport{
		Cluster: s.State.Cluster.Name, Producers: append([]string{}, s.State.Cluster.Producers...),
		From: from.Format(time.DateOnly), To: to.Format(time.DateOnly),
		Days: []wire.ReportDay{}, Outages: []wire.Outage{},
	}
	end := to.Add(day)
	totals := s.State.Round.Totals()
	byDate := map[string]fsm.Day{}
	for _, d := range totals {
		byDate[time.UnixMilli(d.At).UTC().Format(time.DateOnly)] = d
	}
	var sum fsm.Day
	recordedSince := cmp.Or(s.State.Round.RecordedSince, s.Now.UnixMilli())
	missedEarlier := 0
	for at := from; at.Before(end) && !at.After(s.Now); at = at.Add(day) {
		date := at.Format(time.DateOnly)
		d := byDate[date]
		r.Days = append(r.Days, wire.ReportDay{Date: date, ReportTotal: reportTotal(d)})
		sum = fsm.Day{Signed: sum.Signed + d.Signed, Missed: sum.Missed + d.Missed, Minor: sum.Minor + d.Minor}
		if at.UnixMilli() <= recordedSince {
			missedEarlier += d.Missed
		}
	}
	r.ReportTotal = reportTotal(sum)
	if since := s.firstCounted(totals); since > from.UnixMilli() {
		r.CountedSince = wire.FormatMillis(since)
	}

	first := chain.SlotAt(from.UnixMilli())
	next := chain.SlotAt(end.UnixMilli())
	accounted := sum.Minor
	for _, o := range s.State.Round.Outages {
		if o.Cause != fsm.OutageMinor && o.First < next && o.Last >= first {
			r.Outages = append(r.Outages, outageView(s.State, o))
			accounted += o.Missed
		}
	}
	r.MissedWithoutRecord = missedEarlier > 0 && accounted < sum.Missed
	r.Uncounted = s.uncountedBetween(first, next)
	return r
}

// firstCounted returns when the totals begin, in Unix ms; now if there are none.
func (s *Snapshot) firstCounted(totals []fsm.Day) int64 {
	if len(totals) == 0 {
		return s.Now.UnixMilli()
	}
	if first := s.oldestLease(); first.Epoch == 1 && first.First.UnixMilli() < totals[0].At+time.Hour.Milliseconds() {
		return max(totals[0].At, first.First.UnixMilli()) // the totals know only the hour
	}
	return totals[0].At
}

func reportTotal(d fsm.Day) wire.ReportTotal {
	t := wire.ReportTotal{Due: d.Signed + d.Missed, Signed: d.Signed, Missed: d.Missed, Minor: d.Minor}
	if t.Due > 0 {
		t.Percent = new(float64(100_000*int64(t.Signed)/int64(t.Due)) / 1000)
	}
	return t
}

// uncountedBetween returns the times without a stored count, from one slot up to but excluding another.
func (s *Snapshot) uncountedBetween(first, next chain.Slot) []wire.Uncounted {
	gaps := slices.Clone(s.State.Round.Gaps)
	if overdue, ok := s.State.NextToCount(0); ok && overdue.WindowLast()+countGraceSlots < s.slot() {
		gaps = append(gaps, fsm.UncountedSlots{First: overdue, Last: s.slot()})
	}
	list := []wire.Uncounted{}
	for _, g := range gaps {
		if g.First >= next || g.Last < first {
			continue
		}
		u := wire.Uncounted{Since: FormatSlot(max(g.First, first))}
		if until := min(g.Last+1, next); until <= s.slot() {
			u.Until = FormatSlot(until)
		}
		list = append(list, u)
	}
	return list
}
