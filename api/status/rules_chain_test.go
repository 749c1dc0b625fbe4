package status

import (
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/chain/nodeargs"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

func isolate(r *health.Report) {
	r.Isolation, r.Peers = health.Isolation{Since: slotNow - 40, Absent: 2}, 2
}

func TestALostChain(t *testing.T) {
	says := func(outside health.OutsideView, cause string, unconfirmed bool) func(*fixture) {
		return func(f *fixture) {
			f.report(isolate, "a", "b", "c")
			f.report(func(r *health.Report) { r.Outside = outside }, "w")
			f.want("critical chain_lost: *" + cause)
			f.wantVitals("lost the chain")
			if w := f.Round().Windows[0]; w.Unconfirmed != unconfirmed {
				f.Errorf("got the window %+v, want unconfirmed %v", w, unconfirmed)
			}
		}
	}
	run(t, map[string]func(*fixture){
		"no outside view":     says(health.OutsideView{}, "no peers but each other", true),
		"cut off":             says(health.OutsideView{Running: true}, "we are cut off", true),
		"halted":              says(health.OutsideView{Halted: true}, "probably halted", true),
		"the others are down": says(health.OutsideView{Running: true, Confirmed: slotNow}, "producers are down", false),
		"one node follows it": func(f *fixture) {
			f.report(isolate, "b", "c")
			f.want()
		},
		"an API alone changes nothing": func(f *fixture) {
			f.report(func(r *health.Report) { r.Outside.Halted = true }, "a", "b", "c")
			f.want()
		},
	})
}

func TestMembersAreJudgedByWhatTheyDo(t *testing.T) {
	full := func(r *health.Report) { r.LogProblem = "no space" }
	run(t, map[string]func(*fixture){
		"a witness whose log is stuck": func(f *fixture) {
			before := f.StopRisk("a")
			f.report(full, "w")
			f.want("warning log_stuck: *w*no space", "warning no_quorum_margin: 3 of 4")
			if before != "" || !strings.Contains(f.StopRisk("a"), "log of w") || f.StopRisk("w") != "" {
				f.Errorf("before: %q, a: %q, w: %q", before, f.StopRisk("a"), f.StopRisk("w"))
			}
		},
		"the stuck member itself": func(f *fixture) {
			f.Self, f.Leading, f.State.Lease.Last = "c", false, slotNow-20
			f.report(full, "c")
			if f.hasAlert(wire.AlertNoHolder) || !f.Lease().Outdated {
				f.Errorf("%+v\n%+v", f.alerts(), f.Lease())
			}
		},
		"another member's certificate": func(f *fixture) {
			c := newFixture(f.T)
			c.Self, c.CertificateEnds = "c", now.Add(time.Hour)
			own := c.alert(wire.AlertCertificateEnds, "c")
			f.peer("c", func(p *health.Peer) { p.Alerts = c.evaluator.SharedAlerts() })
			if got := f.alert(wire.AlertCertificateEnds, "c"); got != own || len(f.evaluator.SharedAlerts()) > 0 {
				f.Errorf("got %+v, want %+v, and not passed on", got, own)
			}
		},
		"other transactions": func(f *fixture) {
			f.report(func(r *health.Report) { r.Admission = []byte{1, 1, 2, 2} }, "a")
			f.report(func(r *health.Report) { r.Admission = []byte{1, 1, 3, 3} }, "b")
			f.want("warning rules_differ: standby b*differ in actor-blacklist;")
			f.report(func(r *health.Report) { r.Admission = []byte(nodeargs.AdmissionUnreadable) }, "b")
			f.want("warning rules_differ: member b cannot read which transactions*")
		},
		"other accounts": func(f *fixture) {
			f.member("b", func(m *fsm.Member) { m.Producers = []string{"bob"} })
			f.want("warning producers_differ: member b*bob*alice")
		},
		"missed slots quote their incident": func(f *fixture) {
			first := slotNow.WindowFirst() - 12
			f.apply(window(first, 9),
				fsm.NoteIncident{Name: fsm.QuorumLost, Text: "no leader", Since: first.UnixMilli(), Until: now.UnixMilli()})
			f.want("warning slots_missed: *missed: there was no raft leader; hint")
		},
	})
}

func TestANodeOnAnotherChainHidesNoAlert(t *testing.T) {
	for code, problem := range map[string]func(*health.Report){
		wire.AlertChainLost:      isolate,
		wire.AlertFinalityStands: func(r *health.Report) { r.Finality.Stands = 45 },
		wire.AlertChainStands:    func(r *health.Report) { r.Watch.Still = 2400 },
	} {
		f := newFixture(t)
		f.State.Cluster.ChainID = strings.Repeat("a", 64)
		f.report(problem, "a", "b")
		f.report(func(r *health.Report) { r.Chain = "bbbb" }, "c")
		if !f.hasAlert(code) {
			t.Errorf("got %+v, want %s", f.alerts(), code)
		}
	}
}
