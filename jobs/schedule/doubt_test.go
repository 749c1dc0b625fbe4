package schedule

import (
	"strings"
	"testing"
	"time"

	"roundtable/cluster/health"
	"roundtable/fsm"
)

// grow lets time pass, with a block in each slot.
func (b *bench) grow(d time.Duration) {
	b.pass(d)
	b.report(func(_ string, p *health.Peer) {
		for range d / (500 * time.Millisecond) {
			p.Report.Head.Num++
			p.Report.Head.Slot++
		}
	})
}

func (b *bench) useVersion(version uint32) {
	for id, m := range b.state.Members {
		m.EntryVersion = version
		b.state.Members[id] = m
	}
}

func TestWhichDoubtsExpire(t *testing.T) {
	const never = time.Hour
	change := func(do func(*fsm.JobSpec)) func(*bench) {
		return func(b *bench) {
			spec := b.job().Spec
			do(&spec)
			b.apply("b", fsm.PutJob{Spec: spec, File: &fsm.JobFile{Digest: "two", Modified: 1}})
		}
	}
	late := func(ms int64) func(*bench) { return change(func(s *fsm.JobSpec) { s.Late = ms }) }
	byBlocks := fsm.JobSchedule{Blocks: 120}
	for name, c := range map[string]struct {
		when          fsm.JobSchedule
		before, asked func(*bench)
		want          time.Duration
	}{
		"every":                  {when: everyMinute, want: time.Minute},
		"cron":                   {when: fsm.JobSchedule{Cron: "* * * * *"}, want: time.Minute},
		"every_blocks":           {when: byBlocks, want: time.Minute},
		"late":                   {when: everyMinute, before: late(20_000), want: 21 * time.Second},
		"late, by blocks":        {when: byBlocks, before: late(20_000), want: 21 * time.Second},
		"late beyond the period": {when: everyMinute, before: late(600_000), want: time.Minute},

		"after":    {when: fsm.JobSchedule{After: 60_000}, want: never},
		"at_block": {when: fsm.JobSchedule{AtBlock: 170}, before: late(20_000), want: never},
		"catch_up": {when: everyMinute, before: change(func(s *fsm.JobSpec) { s.CatchUp = true }), want: never},
		"job run":  {when: everyMinute, before: func(b *bench) { b.apply("a", fsm.QueueJob{ID: "j"}) }, want: never},
		"disabled": {
			when: everyMinute, asked: func(b *bench) { b.apply("a", fsm.SetJob{ID: "j", Disabled: true}) }, want: never,
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBench(t, c.when, byAction)
			b.useVersion(fsm.EntryVersion)
			if c.before != nil {
				c.before(b)
			}
			stepUntil := func(done func() bool) (took time.Duration) {
				for b.settle(); !done() && took < never; b.settle() {
					b.grow(time.Second)
					took += time.Second
				}
				return took
			}
			running := func() bool { return b.job().Firing.Running() > 0 }
			stepUntil(running)
			b.apply("a", fsm.ConfirmLog{Outage: true})
			b.apply("a", fsm.ReportAttempt{ID: "j", Attempt: b.attempt().ID, Order: 1, End: fsm.EndInDoubt, Text: "no proof"})
			if c.asked != nil {
				c.asked(b)
			}
			if got := stepUntil(func() bool { return !b.job().InDoubt() }); got != c.want {
				t.Fatalf("the doubt lasted %v, want %v", got, c.want)
			}
			if c.want == never {
				return
			}
			stepUntil(running)
			j := b.job()
			if len(j.Displaced) != 1 || j.Counts.Skipped != 1 || !strings.Contains(j.Results[0].Text, "may have been sent") {
				t.Errorf("got the results %+v and dropped %+v, want one skipped firing in both", j.Results, j.Displaced)
			}
			if !running() || j.NeedsProof() {
				t.Errorf("got the next firing %+v, want it to run without a mark", j.Firing)
			}
		})
	}
}
