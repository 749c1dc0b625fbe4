package status

import (
	"fmt"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

func TestLateExtensions(t *testing.T) {
	// late checks what is shown while the range ended up to most slots ago, and then one more.
	late := func(f *fixture, most chain.Slot) {
		f.Helper()
		for n := range most + 2 {
			f.State.Lease.Last = slotNow - n
			held := n <= most
			problem, _ := f.Health("holder")
			if f.hasAlert(wire.AlertNoHolder) == held || f.Lease().SlotsLeft >= 0 != held ||
				(f.Round().Producers[0].State == fsm.ProducingNow) != held ||
				(problem == "") != (n == 0 && f.State.Lease.Holder == f.Self) {
				f.Errorf("%d slots late: %+v, holder check %q, %+v", n, f.Lease(), problem, f.alerts())
			}
		}
	}
	run(t, map[string]func(*fixture){
		"on the holder":     func(f *fixture) { late(f, 1) },
		"on another member": func(f *fixture) { f.hold("b"); late(f, 2) },
		"a fixed lease":     func(f *fixture) { f.State.Cluster.FixedLease = true; late(f, 0) },
		"released": func(f *fixture) {
			f.State.Lease.Last, f.State.Lease.Released = slotNow-1, true
			if f.Held() || f.Lease().SlotsLeft != -1 {
				f.Errorf("%+v", f.Lease())
			}
		},
		"yielded": func(f *fixture) {
			f.State.Lease.Last, f.State.Yielded = slotNow-1, &fsm.Yielded{From: slotNow}
			if problem, _ := f.Health("yielded"); problem != "" {
				f.Error(problem)
			}
		},
		"a silent holder": func(f *fixture) {
			f.hold("b")
			f.peer("b", func(p *health.Peer) { p.Seen = now.Add(-2 * time.Second) })
			f.State.Lease.Last = slotNow - 1
			f.want("warning holder_silent: holder b not heard for 2 s; its extension is due, then failover")
		},
		"a report from before the first slot": func(f *fixture) {
			f.hold("b")
			f.report(func(r *health.Report) { r.At = f.State.Lease.First.UnixMilli() - 100 }, "b")
			f.want()
			f.report(func(r *health.Report) { r.At = now.UnixMilli() }, "b")
			f.want("warning holder_paused")
		},
	})
}

func TestRoutineElections(t *testing.T) {
	// tolerates checks the highest number of elections that raises no alert.
	tolerates := func(f *fixture, most int) {
		f.Helper()
		f.Elections = most
		f.want()
		f.Elections++
		f.want("info leader_flapping")
	}
	event := func(f *fixture, kind, subject string, age time.Duration) {
		e := fsm.Event{Kind: kind, By: "a", Subject: subject, At: now.Add(-age).UnixMilli()}
		f.State.History = append(f.State.History, e)
	}
	run(t, map[string]func(*fixture){
		"for a moment no leader is known": func(f *fixture) {
			f.lead("")
			f.Led = true
			f.want()
			if problem, _ := f.Health("ready"); problem != "" {
				f.Error(problem)
			}
			f.Led = false
			f.want("warning no_leader")
			if problem, _ := f.Health("ready"); problem == "" {
				f.Error("ready without a leader")
			}
		},
		"the history explains some": func(f *fixture) {
			f.State.History = nil
			event(f, "lease.transferred", "b", 2*time.Minute)
			event(f, "lease.granted", "b", time.Second) // not to the leader
			tolerates(f, 5)
			event(f, "lease.transferred", "b", time.Second)
			event(f, "lease.granted", "a", time.Second)
			tolerates(f, 7)
			event(f, "leader.transferred", "b", time.Second)
			tolerates(f, 9)
			f.State.Cluster.FixedLease = true
			tolerates(f, 4)
		},
	})
}

func TestReserve(t *testing.T) {
	reports := func(f *fixture, ms int64, cause health.ReserveCause) {
		f.hold("b")
		f.report(func(r *health.Report) { r.Reserve = health.Reserve{Ms: ms, Cause: cause} }, "b")
	}
	for want, change := range map[string]func(*fixture){
		"12 constant: it is set by the slots setting as long as a standby can take over": func(*fixture) {},
		"0 constant: it is set by the slots setting as long as a standby can take over": func(f *fixture) {
			reports(f, 0, health.ReserveConstant)
		},
		"2000 alone: no other member could take over; this is the limit, lease.slots": func(f *fixture) {
			reports(f, 2000, health.ReserveAlone)
		},
		"3000 alone: no failover is possible without a spare voter": func(f *fixture) {
			reports(f, 3000, health.ReserveAlone)
		},
		`5 moon: b reports the cause "moon"`: func(f *fixture) { reports(f, 5, "moon") },
		"fixed 2000 switch: the setting fixed_lease is on": func(f *fixture) {
			f.apply(fsm.PatchCluster{FixedLease: new(true)})
		},
		"unknown: holder b has not reported it": func(f *fixture) { reports(f, 0, "") },
		"unknown: holder c has not reported it": func(f *fixture) {
			f.hold("c")
			f.report(func(r *health.Report) { r.Incarnation, r.Reserve = "former", f.Peers["b"].Report.Reserve }, "c")
		},
		"unknown: holder b not heard for 2 s": func(f *fixture) {
			f.peer("b", func(p *health.Peer) { p.Seen = now.Add(-2 * time.Second) })
		},
		"unknown: no member holds the lease":            func(f *fixture) { f.State.Lease.Released = true },
		"unknown: the cluster has no configuration yet": func(f *fixture) { f.State = fsm.New() },
	} {
		f := newFixture(t)
		reports(f, 12, health.ReserveConstant)
		change(f)
		r := f.Lease().Reserve
		got := r.Cause + ": " + r.Reason
		if r.Ms != nil {
			got = fmt.Sprint(*r.Ms, " ", got)
		}
		if r.Fixed {
			got = "fixed " + got
		}
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
