package status

import (
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/cluster/production"
	"roundtable/fsm"
)

func (f *fixture) wantProduction(verdict, text string) {
	f.Helper()
	if got := f.evaluator.Overview(&f.Snapshot).Production; got.Verdict != verdict || got.Text != text {
		f.Errorf("got %+v, want %s: %s", got, verdict, text)
	}
}

func (f *fixture) wantSeverity(code, want string) {
	f.Helper()
	if got := f.alert(code, ""); got.Severity != want {
		f.Errorf("got %s %q, want %s", got.Severity, got.Text, want)
	}
}

// ourWindow is when alice's window began, that many rounds ago, among three producers.
func ourWindow(roundsAgo chain.Slot) chain.Slot { return slotNow - roundsAgo*36 }

// amongThree has the cluster produce for long among three producers. Its last counted window was three rounds ago.
func (f *fixture) amongThree() {
	f.schedule(fsm.ProducingNow, "alice", "bob", "carol")
	f.State.History = nil
	f.State.Lease.First = ourWindow(3)
	f.State.Round.Windows = []fsm.Window{window(ourWindow(3), 0).Window}
	f.report(func(r *health.Report) { r.Signed.Slot = slotNow }, "a")
}

// sees has a node report the same mark for all slots of alice's last two windows.
func (f *fixture) sees(id, mark string) {
	var marks production.Marks
	for _, first := range []chain.Slot{ourWindow(2), ourWindow(1)} {
		marks.Put(production.Window{Account: "alice", First: first, Slots: strings.Repeat(mark, 12)})
	}
	f.report(func(r *health.Report) { r.Marks = marks }, id)
}

func (f *fixture) stopNodes() { f.report(func(r *health.Report) { r.Node = "failed" }, nodes...) }

func TestProductionIsJudgedByTheChain(t *testing.T) {
	const out, unknown, producing = wire.VerdictOut, wire.VerdictUnknown, wire.VerdictProducing
	cases := map[string]func(*fixture){
		"sound": func(f *fixture) {
			f.member("a", func(m *fsm.Member) { m.API = "https://host-a:9080" })
			f.sees("b", "s")
			f.wantProduction(producing, "Producing on a (host-a).")
		},
		"all decline, and the lease has just moved": func(f *fixture) {
			f.State.Past = []fsm.Lease{{Epoch: 1, First: ourWindow(3), Last: slotNow - 1}}
			f.State.Lease.First = slotNow
			f.sees("b", "m")
			want := wire.Production{Verdict: out, Text: "Not producing.", Since: FormatSlot(ourWindow(2)), Missed: 24}
			if got := f.Production(); got != want || f.Round().Producers[0].State != fsm.NotProducing {
				f.Errorf("got %+v and %+v, want %+v", got, f.Round().Producers, want)
			}
			f.wantSeverity(wire.AlertSlotsMissed, wire.Critical)
			f.wantVitals("not producing")
		},
		"a witness without a quorum": func(f *fixture) {
			f.Self = "w"
			f.lead("")
			f.down(now.Add(-time.Minute), "a", "c")
			f.sees("b", "m")
			f.wantProduction(out, "Not producing.")
		},
		"the holder counted blocks that the chain dropped": func(f *fixture) {
			f.apply(window(ourWindow(2), 0), window(ourWindow(1), 0))
			f.sees("a", "s")
			f.report(isolate, "a")
			f.sees("b", "m")
			f.wantProduction(out, "Not producing.")
			f.wantSeverity(wire.AlertSlotsMissed, wire.Critical)
		},
		"the highest irreversible block decides": func(f *fixture) {
			f.sees("a", "s")
			f.sees("b", "m")
			f.report(func(r *health.Report) { r.LIB++ }, "a")
			f.wantProduction(producing, "Producing on a.")
		},
		"one of two accounts": func(f *fixture) {
			f.State.Cluster.Producers = []string{"alice", "bob"}
			f.sees("b", "m")
			f.wantProduction(out, "Not producing for alice.")
		},
		"voted out during an outage": func(f *fixture) {
			f.sees("b", "m")
			f.schedule(fsm.NotProducing, "bob", "carol")
			f.wantProduction(wire.VerdictIdle, "Not in the schedule.")
		},
		"no holder, and no slot lost yet": func(f *fixture) {
			f.sees("b", "s")
			f.State.Lease.Last = slotNow - 10
			f.wantProduction(producing, "Producing so far.")
		},
		"no node and no lease": func(f *fixture) {
			f.stopNodes()
			f.State.Lease.Last = ourWindow(2) - 1
			f.wantProduction(out, "Not producing.")
			f.wantSeverity(wire.AlertSlotsMissed, wire.Critical)
		},
		"no node, and a holder that signs nothing": func(f *fixture) {
			f.stopNodes()
			f.report(func(r *health.Report) { r.Signed.Slot = ourWindow(2) - 1 }, "a")
			f.wantProduction(out, "Not producing.")
		},
		"a lease proves no production": func(f *fixture) {
			f.report(isolate, nodes...)
			f.wantProduction(unknown, "Production unknown.")
			f.wantSeverity(wire.AlertSlotsNotCounted, wire.Critical)
		},
		"a stale lease proves no miss": func(f *fixture) {
			f.cutOff()
			f.stopNodes()
			f.wantProduction(unknown, "Production unknown.")
		},
		"yielded": func(f *fixture) {
			f.State.Lease.Last, f.State.Lease.Released = ourWindow(2)-1, true
			f.State.Yielded = &fsm.Yielded{From: ourWindow(2)}
			f.sees("b", "s")
			f.wantProduction(producing, "Not producing here.")
			f.stopNodes()
			f.wantProduction(unknown, "Not producing here.")
			f.wantSeverity(wire.AlertSlotsNotCounted, wire.Warning)
		},
		"misses before the first lease": func(f *fixture) {
			f.State.Round.Windows, f.State.Lease.First = nil, slotNow
			f.sees("b", "m")
			f.wantProduction(unknown, "Production unknown.")
			f.want()
		},
		"catching up": func(f *fixture) {
			f.sees("b", "m")
			f.restarted(time.Second)
			f.wantProduction(unknown, "Production unknown.")
		},
		"relays": func(f *fixture) {
			f.State.Cluster.NoProducer = true
			f.wantProduction(out, "Not serving.")
			f.report(func(r *health.Report) { r.Service = health.Serving }, "a", "b")
			f.wantProduction(producing, "Serving on a, b.")
			f.report(func(r *health.Report) { r.Head.Slot -= 100 }, "a", "b")
			f.wantProduction(out, "Not serving recent blocks.")
		},
	}
	for name, test := range cases {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.amongThree()
			test(f)
		})
	}
}
