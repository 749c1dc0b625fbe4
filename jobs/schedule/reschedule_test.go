package schedule

import (
	"slices"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

const day = 24 * time.Hour

// clockBench runs a job while the clock is changed, and records the true times of its runs.
type clockBench struct {
	*bench
	start  time.Time
	offset time.Duration   // of the clock from the true time
	runs   []time.Duration // since start
}

func newClockBench(t *testing.T, when fsm.JobSchedule) *clockBench {
	b := &clockBench{bench: newBench(t, when)}
	for id, m := range b.state.Members {
		m.EntryVersion = fsm.EntryVersion
		b.state.Members[id] = m
	}
	b.start = b.now.Truncate(day)
	b.step(0)
	return b
}

// step lets time pass, in which the chain follows the true time, and completes any run that is due.
func (b *clockBench) step(d time.Duration) {
	b.Helper()
	b.pass(d)
	trueTime := b.now.Add(-b.offset)
	b.report(func(_ string, p *health.Peer) { p.Report.Head.Slot = chain.SlotAt(trueTime.UnixMilli()) })
	b.settle()
	if b.job().Firing != nil {
		b.runs = append(b.runs, trueTime.Sub(b.start).Truncate(time.Hour))
		b.end(fsm.EndFinal)
	}
}

// runUntil passes the true time up to an hour since the start.
func (b *clockBench) runUntil(hour int) {
	b.Helper()
	for b.now.Add(-b.offset).Sub(b.start) < time.Duration(hour)*time.Hour {
		b.step(time.Hour)
	}
}

func (b *clockBench) setClock(offset time.Duration) {
	b.Helper()
	b.now = b.now.Add(offset - b.offset)
	b.offset = offset
	b.step(0)
}

func TestAWrongClockNeitherDelaysNorRepeatsRuns(t *testing.T) {
	every := fsm.JobSchedule{Every: day.Milliseconds()}
	after := fsm.JobSchedule{After: day.Milliseconds()}
	midnight := fsm.JobSchedule{Cron: "0 0 * * *"}
	for _, c := range []struct {
		name    string
		when    fsm.JobSchedule
		offsets []time.Duration // from hour 60 on, for an hour each
		want    []int           // the hours of the runs from then on
	}{
		{"every, far ahead", every, []time.Duration{30 * day}, []int{60, 85, 109}},
		{"after, far ahead", after, []time.Duration{30 * day}, []int{60, 85, 109}},
		{"cron, far ahead: the early run replaces the next", midnight, []time.Duration{30 * day}, []int{60, 96, 120}},
		{"every, hours ahead", every, []time.Duration{14 * time.Hour}, []int{60, 85, 109}},
		{"cron, hours ahead", midnight, []time.Duration{14 * time.Hour}, []int{60, 96, 120}},
		{"cron, two due times ahead", midnight, []time.Duration{38 * time.Hour}, []int{60, 120}},
		{"every, far behind", every, []time.Duration{-30 * day}, []int{72, 96, 120}},
		{"after, far behind", after, []time.Duration{-30 * day}, []int{72, 96, 120}},
		{"cron, far behind", midnight, []time.Duration{-30 * day}, []int{72, 96, 120}},
		{"every, hours behind", every, []time.Duration{-20 * time.Hour}, []int{72, 96, 120}},
		{"cron, two due times behind", midnight, []time.Duration{-38 * time.Hour}, []int{72, 96, 120}},
		{"every, behind twice", every, []time.Duration{-10 * day, -30 * day}, []int{72, 96, 120}},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := newClockBench(t, c.when)
			b.runUntil(960) // far enough from the chain's first slot for a clock that is behind
			b.start = b.start.Add(960 * time.Hour)
			b.runUntil(60)
			b.runs = nil
			for _, offset := range c.offsets {
				b.setClock(offset)
				b.step(time.Hour)
			}
			b.setClock(0)
			b.runUntil(120)
			var got []int
			for _, at := range b.runs {
				got = append(got, int(at.Hours()))
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("got runs in the hours %v, want %v", got, c.want)
			}
		})
	}
}

func TestADisabledJobCanBeEnabledAfterTheClockWasAhead(t *testing.T) {
	b := newClockBench(t, fsm.JobSchedule{Every: day.Milliseconds()})
	b.setClock(30 * day)
	b.apply("a", fsm.SetJob{ID: "j", Disabled: true})
	b.setClock(0)
	b.apply("a", fsm.SetJob{ID: "j", Due: b.now.Add(day).UnixMilli()})
}

func TestAClockThatIsAheadExpiresNoItem(t *testing.T) {
	b := newClockBench(t, fsm.JobSchedule{})
	b.apply("a", fsm.QueueJob{ID: "j"})
	b.settle()
	b.end(fsm.EndFinal, fsm.Item{Place: "report", Expires: b.now.Add(day).UnixMilli()})
	b.setClock(30 * day)
	b.setClock(0)
	if got := len(b.job().Items); got != 1 {
		t.Fatalf("got %d items after the clock was ahead, want 1", got)
	}
	b.runUntil(25)
	if got := len(b.job().Items); got != 0 {
		t.Errorf("got %d items after their expiry, want 0", got)
	}
}

func TestACronJobIsNotRepeatedIfTheClockGoesBackDuringItsRun(t *testing.T) {
	for _, ahead := range []time.Duration{30 * time.Second, time.Hour} {
		b := newClockBench(t, fsm.JobSchedule{Cron: "0 0 * * *"})
		midnight := time.UnixMilli(b.job().Due)
		b.pass(midnight.Sub(b.now))
		b.settle()
		if b.job().Firing == nil {
			t.Fatal("got no run at midnight, want one")
		}
		b.now = midnight.Add(-ahead)
		b.end(fsm.EndFinal)
		b.step(0)
		b.step(ahead)
		if len(b.runs) != 0 {
			t.Errorf("the clock was %v ahead: got %d more runs for the same midnight, want 0", ahead, len(b.runs))
		}
	}
}
