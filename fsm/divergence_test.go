package fsm

import (
	"errors"
	"testing"

	"roundtable/chain"
)

func TestFenceHistory(t *testing.T) {
	before := leased(t)
	common := before.History[1].At
	at := chain.Slot(104).UnixMilli()
	fence := func(leaseEnd chain.Slot) *State {
		c := FenceHistory{LeaseEnd: leaseEnd, Lines: []int64{before.History[0].At, common, at - 1}}
		s, r := before.Apply(Entry{Index: before.Index + 1, At: at, By: "c", Command: c})
		if want := (LogGap{Since: common, Until: at}); r.Err != nil || s.Unrecorded != want {
			t.Fatalf("got %+v and the error %v, want %+v", s.Unrecorded, r.Err, want)
		}
		return s
	}
	if s := fence(50); s.Lease != before.Lease {
		t.Errorf("after a lease that is long over: got %+v, want %+v", s.Lease, before.Lease)
	}
	if got, want := fence(maxSlot).LostLeaseEnd, chain.Slot(104+2*MaxLease); got != want {
		t.Errorf("after an impossible lease: got a wait until slot %d, want %d", got, want)
	}
	s := fence(105)
	if s.Lease.Open() || s.Lease.Last != before.Lease.Last {
		t.Errorf("got the lease %+v, want it released with its whole range", s.Lease)
	}
	const end = 105 + MaxLease
	if _, r := s.Apply(stamp(s, grantOf(2, "b", inc("b", 0), end, end+1, ""))); !errors.Is(r.Err, ErrRange) {
		t.Errorf("a grant within the lost lease: got %v, want %v", r.Err, ErrRange)
	}
	must(t, s, grantOf(2, "b", inc("b", 0), end+1, end+2, ""))
}

func TestTheSpanOfALostHistory(t *testing.T) {
	const hour, now = 3_600_000, 100 * 3_600_000
	putBack := LogGap{9 * hour, 10 * hour}
	for name, c := range map[string]struct {
		outage LogGap
		ended  int64
		want   LogGap // zero: nothing is marked
	}{
		"it ended in the outage": {putBack, 10*hour - 1, LogGap{}},
		"it went on beside ours": {putBack, 11 * hour, LogGap{9 * hour, 11*hour + 90_000}},
		"a later outage":         {LogGap{11 * hour, 13 * hour}, 12 * hour, LogGap{hour, 12*hour + 90_000}},
		"no outage":              {LogGap{}, 10 * hour, LogGap{hour, 10*hour + 90_000}},
		"its clock was behind":   {putBack, 1, LogGap{hour, now}},
		"its clock was ahead":    {putBack, 2 * now, LogGap{9 * hour, now}},
	} {
		s := atMinute(t, 0, leased(t), putJob(scheduled(JobSchedule{})))
		s.History, s.Unrecorded = s.History[:2], c.outage
		s.History[0].At, s.History[1].At = hour, 10*hour
		s, r := s.Apply(Entry{Index: s.Index + 1, At: now, By: "c", Command: FenceHistory{Lines: []int64{hour}, Ended: c.ended}})
		if got := (LogGap{s.Jobs["j"].LostSince, s.Jobs["j"].Lost.Until}); r.Err != nil || got != c.want {
			t.Errorf("%s: got %+v and the error %v, want %+v", name, got, r.Err, c.want)
		}
	}
}
