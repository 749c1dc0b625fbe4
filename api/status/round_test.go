package status

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/cluster/production"
	"roundtable/fsm"
)

// roundStart is the first slot of a round for schedules of 21, 3 and 1 producers.
var roundStart = slotNow - slotNow%(21*12)

// roundAt returns the round 100 ms into the given slot after roundStart.
func (f *fixture) roundAt(schedule, ours string, slot chain.Slot) wire.Round {
	f.State.Round.Schedule, f.State.Cluster.Producers = strings.Fields(schedule), strings.Fields(ours)
	f.Now = time.UnixMilli((roundStart + slot).UnixMilli() + 100)
	return f.Round()
}

func TestTurns(t *testing.T) {
	const many = "a b c d e f g h i j k l m n o p q r s t u"
	for _, tc := range []struct {
		name, schedule, ours string
		slot                 chain.Slot
		now, next            string // producer and slot in the window; producer and seconds
	}{
		{"far away", many, "c", 0, "a 1", "c 11.9"},
		{"the last slot before ours", many, "c", 23, "b 12", "c 0.4"},
		{"ours begins", many, "c", 24, "c 1 ours", "c 125.9"},
		{"ours ends", many, "c", 35, "c 12 ours", "c 120.4"},
		{"over the end of the round", many, "a", 250, "u 11", "a 0.9"},
		{"two of ours, apart", many, "c k", 30, "c 7 ours", "k 44.9"},
		{"two of ours, the later one in progress", many, "c k", 125, "k 6 ours", "c 75.4"},
		{"one follows the other", many, "c d", 24, "c 1 ours", "d 5.9"},
		{"the other one in progress", many, "c d", 47, "d 12 ours", "c 114.4"},
		{"every slot is ours", "a", "a", 5, "a 6 ours", "a 3.4"},
		{"every slot is ours, of several", "a b c", "a b c", 35, "c 12 ours", "a 0.4"},
		{"none of ours is scheduled", many, "z", 5, "a 6", ""},
		{"the schedule is not known", "", "a", 5, "", ""},
	} {
		r := newFixture(t).roundAt(tc.schedule, tc.ours, tc.slot)
		var now, next string
		if r.Now != nil {
			if now = fmt.Sprintf("%s %d", r.Now.Producer, r.Now.Slot); r.Now.Ours {
				now += " ours"
			}
			if r.Now.Seconds != 0 || r.Now.First != (roundStart+tc.slot).WindowFirst() || r.Window != r.Now.First.Window() {
				t.Errorf("%s: %+v in window %d", tc.name, r.Now, r.Window)
			}
		}
		if r.Next != nil {
			next = fmt.Sprintf("%s %g", r.Next.Producer, r.Next.Seconds)
			if !r.Next.Ours || r.Next.Slot != 0 || r.Next.FirstAt != FormatSlot(r.Next.First) {
				t.Errorf("%s: %+v", tc.name, r.Next)
			}
		}
		if now != tc.now || next != tc.next {
			t.Errorf("%s: now %q, next %q; want %q, %q", tc.name, now, next, tc.now, tc.next)
		}
	}
}

func TestNewSchedule(t *testing.T) {
	f := newFixture(t)
	if next := f.roundAt("a b c", "c", 5).Next; next.Producer != "c" || next.First != roundStart+24 {
		t.Errorf("%+v", next)
	}
	first := f.roundAt("a c b d", "c", 5).Next.First
	if first.Owner(4) != 1 || first <= roundStart+5 || first > roundStart+5+48 {
		t.Errorf("the next window starts at slot %d", first)
	}
	if r := f.roundAt("a b d", "c", 5); r.Next != nil || r.Now.Ours {
		t.Errorf("%+v", r)
	}
	f.Owner = func(chain.Slot) (string, bool) { return "c", true } // the chain is ahead of the stored schedule
	if r := f.roundAt("a b d", "c", 5); r.Now.Producer != "c" || !r.Now.Ours || r.Current == nil {
		t.Errorf("%+v", r.Now)
	}
}

func TestCurrentWindow(t *testing.T) {
	f := newFixture(t)
	f.State.History = nil
	f.State.Round.Windows = nil
	f.State.Lease.First = roundStart
	f.State.Lease.Last = roundStart + 100
	f.report(func(r *health.Report) { r.Signed.Slot = roundStart + 23 }, "a")
	sees := func(marks string) {
		f.report(func(r *health.Report) {
			r.Marks = production.Marks{{Account: "b", First: roundStart + 12, Slots: marks}}
		}, "c")
	}
	current := func(slot chain.Slot) *wire.Window { return f.roundAt("a b c", "b", slot).Current }
	if c := current(11); c != nil {
		t.Errorf("before its start: %+v", c)
	}
	if c := current(19); c == nil || c.Slots != "............" {
		t.Errorf("while no node reports it: %+v", c)
	}
	sees("sssssmu.....")
	want := wire.Window{
		Producer: "b", First: roundStart + 12, FirstAt: FormatSlot(roundStart + 12),
		Due: 12, Signed: 6, Missed: 1, Slots: "sssssms.....",
	}
	if c := current(19); c == nil || *c != want {
		t.Fatalf("%+v", c)
	}
	const marks = "sssssmssssss"
	sees(marks)
	if c := current(25); c == nil || c.Signed != 11 {
		t.Errorf("after its end: %+v", c)
	}
	f.State.Round.Windows = []fsm.Window{{First: roundStart + 12, Slots: marks}}
	if c := current(27); c != nil || f.Round().Windows[0].Slots != marks {
		t.Errorf("once it is counted: %+v", f.Round())
	}
}

func TestNotProducingWithoutAHolder(t *testing.T) {
	f := newFixture(t)
	if p := f.Round().Producers[0]; p.State != fsm.ProducingNow {
		t.Errorf("%+v", p)
	}
	f.apply(fsm.Release{Epoch: 1, Incarnation: incarnation("a"), Signed: slotNow - 1})
	if p := f.Round().Producers[0]; p.State != fsm.NotProducing || !p.InSchedule || !f.hasAlert(wire.AlertNoHolder) {
		t.Errorf("%+v, %+v", p, f.alerts())
	}
}

func TestTotals(t *testing.T) {
	hour := func(ago, due, missed int) fsm.Hour {
		return fsm.Hour{At: millisAt(-3600 * ago), Due: due, Signed: due - missed, Missed: missed}
	}
	total := func(due, missed int) wire.Total { return wire.Total{Due: due, Signed: due - missed, Missed: missed} }
	f := newFixture(t) // its only window ended just before noon
	check := func(hours, lastDue int, want ...wire.Total) {
		t.Helper()
		r := f.RoundDetails()
		if got := []wire.Total{r.Day, r.Week, r.Month}; !slices.Equal(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
		if len(r.Hours) != hours || r.Hours[0].At != "2026-11-21T11:00:00.000Z" || r.Hours[0].Due != lastDue {
			t.Errorf("%+v", r.Hours)
		}
	}
	check(1, 12, total(12, 0), total(12, 0), total(12, 0))
	f.State.Round.Windows = nil
	f.State.Round.Hours = []fsm.Hour{
		hour(24*31, 1000, 0), hour(24*8, 60, 10), hour(24, 60, 1), hour(23, 60, 4), hour(1, 60, 0),
	}
	check(5, 60, total(120, 4), total(180, 5), total(240, 15))
}

func TestTheAlertHasTheSlotsThatWereCountedLater(t *testing.T) {
	f := newFixture(t)
	gap := fsm.UncountedSlots{First: slotNow, Last: slotNow + 119}
	f.heldUntil(3600)
	f.at(70, fsm.NoteGap{Gap: gap}, window(slotNow+120, 12),
		fsm.FillGap{Gap: gap, Outages: fsm.Outages{{First: gap.First, Last: gap.Last, Missed: 120}}})
	if got, want := f.alert(wire.AlertSlotsMissed, "").Summary, "132 of the last 144 slots were missed"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestGapIsShownUntilItIsFilled(t *testing.T) {
	f, gap := newFixture(t), fsm.UncountedSlots{First: slotNow, Last: slotNow + 119}
	f.State.History = nil
	f.at(60, fsm.NoteGap{Gap: gap})
	want := []wire.Uncounted{{Since: FormatSlot(gap.First), Until: FormatSlot(gap.Last + 1)}}
	if got := f.Round().Uncounted; !slices.Equal(got, want) {
		t.Errorf("%+v", got)
	}
	f.apply(fsm.FillGap{
		Gap: gap, Hours: []fsm.Hour{{At: now.UnixMilli(), Due: 120, Missed: 120}},
		Outages: fsm.Outages{{First: gap.First, Last: gap.Last, Missed: 120}},
	})
	if r := f.Round(); len(r.Uncounted) > 0 || r.Day.Missed != 120 {
		t.Errorf("%+v", r)
	}
	f.wantIncidents("the cause is not known; 120 slots missed")
}
