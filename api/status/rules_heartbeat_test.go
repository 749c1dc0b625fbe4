package status

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// wantVitals expects a problem that contains the given text, or with "" that the cluster produces.
func (f *fixture) wantVitals(problem string) {
	f.Helper()
	if ok, got := f.Vitals(); ok != (problem == "") || !strings.Contains(got, problem) {
		f.Errorf("got %v, %q; want %q", ok, got, problem)
	}
}

// amongOthers schedules alice as one of 21 producers. Her only counted window began the given number of windows ago.
func (f *fixture) amongOthers(windowsAgo, missed int) {
	first := slotNow.WindowFirst() - chain.Slot(windowsAgo)*chain.WindowSlots
	schedule := make([]string, 21)
	for i := range schedule {
		schedule[i] = fmt.Sprintf("other%c", 'a'+i)
	}
	schedule[first.Owner(21)] = "alice"
	f.schedule(fsm.ProducingNow, schedule...)
	f.State.Round.Windows = []fsm.Window{window(first, missed).Window}
}

func TestVitals(t *testing.T) {
	run(t, map[string]func(*fixture){
		"healthy": func(f *fixture) { f.wantVitals("") },
		"a standby is down": func(f *fixture) {
			f.down(now.Add(-time.Minute), "c")
			f.wantVitals("")
		},
		"the holder is in maintenance but signs": func(f *fixture) {
			f.member("a", func(m *fsm.Member) { m.Maintenance = true })
			f.wantVitals("")
		},
		"no quorum": func(f *fixture) {
			f.lead("")
			f.wantVitals("no leader")
		},
		"the lease ended": func(f *fixture) {
			f.State.Lease.Last = slotNow - 10
			f.wantVitals("no member holds")
		},
		"the holder is silent": func(f *fixture) {
			f.hold("b")
			f.down(now.Add(-time.Minute), "b")
			f.wantVitals("the holder b is not fit")
		},
		"the holder's node is unwell": func(f *fixture) {
			f.report(func(r *health.Report) { r.Fit, r.Reason = false, "its head stands still" }, "a")
			f.wantVitals("its head stands still")
		},
		"nodeos withholds production": func(f *fixture) {
			f.report(func(r *health.Report) { r.Withheld = "no recent votes" }, "a")
			f.wantVitals("paused")
		},
		"unknown schedule": func(f *fixture) {
			f.State.Round.Schedule = nil
			f.wantVitals("schedule is not known")
		},
		"nobody counts": func(f *fixture) {
			f.State.History = nil
			f.State.Round.Windows = []fsm.Window{window(slotNow.WindowFirst()-60, 0).Window}
			f.State.Lease.First = slotNow - 60
			f.report(func(r *health.Report) { r.Signed.Slot = slotNow }, "a")
			f.wantVitals("no recent block of ours")
		},
		"between two windows of 21 producers": func(f *fixture) {
			f.amongOthers(20, 0)
			f.wantVitals("")
		},
		"a failover in the last window": func(f *fixture) {
			f.amongOthers(20, 5)
			f.wantVitals("")
		},
		"half of the last window is missing": func(f *fixture) {
			f.amongOthers(20, 6)
			f.wantVitals("")
		},
		"the last window is empty": func(f *fixture) {
			f.amongOthers(20, 12)
			f.wantVitals("not producing: 12 slots were missed")
		},
		"back in the schedule, with only an old window": func(f *fixture) {
			f.amongOthers(1000, 0)
			f.wantVitals("no recent block of ours")
		},
		"outside the schedule": func(f *fixture) {
			f.schedule(fsm.NotProducing, "bob")
			f.State.Round.Windows = nil
			f.wantVitals("")
			f.report(func(r *health.Report) { r.Fit = false }, "a")
			f.wantVitals("not fit")
		},
	})
}

func TestHeartbeatAlert(t *testing.T) {
	f := newFixture(t)
	f.report(func(r *health.Report) { r.Heartbeat = health.Heartbeat{On: true, Problem: "it answered 404"} }, "b")
	f.want("info heartbeat_failed: member b cannot send the heartbeat: it answered 404; " +
		"check it on the host of b; hint: roundtable notify test")
	f.report(func(r *health.Report) { r.Heartbeat.Problem = "" }, "b")
	f.want()
}
