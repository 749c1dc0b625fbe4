package status

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/api/wire"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

func TestAlertKeepsItsStart(t *testing.T) {
	f := newFixture(t)
	f.unfit("its head is 9 slots behind", "b")
	f.keepFor(20 * time.Second)
	f.unfit("its head is 30 slots behind", "b")
	f.wantAge(wire.AlertMemberUnfit, "b", 0)

	clearFor := func(d time.Duration) {
		f.Candidates[1].Fit = true
		f.keepFor(d)
		f.want()
		f.unfit("no peers", "b")
	}
	clearFor(flapWindow)
	f.wantAge(wire.AlertMemberUnfit, "b", 0)
	clearFor(flapWindow + time.Second)
	f.wantAge(wire.AlertMemberUnfit, "b", now.Sub(f.Now))

	f.keepFor(time.Minute - time.Second)
	f.want("info member_unfit")
	f.keepFor(time.Second)
	f.want("warning member_unfit")
}

func TestFeatureAddsAnAlert(t *testing.T) {
	f := newFixture(t, Rule{
		Types: []AlertType{{Code: "job_failed", Severity: wire.Critical, Grace: time.Second, Hint: "roundtable jobs"}},
		Check: func(s *Snapshot, alerts *Alerts) { alerts.Add("job_failed", "a job failed").Detail(" on %s", s.Self) },
	})
	f.lead("")
	f.want("warning no_leader", "warning job_failed: a job failed on a; hint: roundtable jobs")
	f.keepFor(time.Second)
	f.want("critical job_failed", "warning no_leader")
}

func TestInvalidRules(t *testing.T) {
	declare := func(code, severity string) Rule {
		return Rule{Types: []AlertType{{Code: code, Severity: severity}}, Check: func(*Snapshot, *Alerts) {}}
	}
	for want, rule := range map[string]Rule{
		"no Check":           {},
		"invalid alert code": declare("Job failed", wire.Info),
		"declared twice":     declare(wire.AlertNoHolder, wire.Info),
		`severity "fatal"`:   declare("job_failed", "fatal"),
	} {
		_, err := NewEvaluator(func() *Snapshot { return nil }, rule)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestRunNoticesAlertsWithoutRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, start := newFixture(t), time.Now()
		f.Doubled = 1
		e, err := NewEvaluator(func() *Snapshot {
			s := f.Snapshot
			s.Now = now.Add(time.Since(start))
			return &s
		})
		if err != nil {
			t.Fatal(err)
		}
		if list := e.LatestAlerts(); list != nil {
			t.Errorf("before the first evaluation: %+v", list)
		}
		go e.Run(t.Context())
		time.Sleep(time.Minute)
		if a := e.LatestAlerts()[0]; a.Since > wire.FormatTime(now.Add(2*time.Second)) {
			t.Errorf("%+v", a)
		}
	})
}

func TestOnlyAHintForThisHostNamesItsHome(t *testing.T) {
	for _, tc := range []struct{ member, command, flag, want string }{
		{"a", "reload", " --home /a", "roundtable reload --home /a"},
		{"b", "reload", " --home /a", "roundtable reload"},
		{"b", "reload", " --instance test", "roundtable reload --instance test"},
		{"b", "restart b", " --home /a", "roundtable restart b --home /a"},
	} {
		a := wire.Alert{Member: tc.member, Hint: "roundtable " + tc.command}
		if (&Evaluator{flag: tc.flag}).nameCluster(&a, "a"); a.Hint != tc.want {
			t.Errorf("about %s: got %q, want %q", tc.member, a.Hint, tc.want)
		}
	}
}

func TestOnlyOurOwnCommandsNameTheCluster(t *testing.T) {
	const quoted = "try: roundtable handoff m9"
	f := newFixture(t)
	e, err := NewEvaluator(func() *Snapshot { return &f.Snapshot }, Rule{Check: func(_ *Snapshot, alerts *Alerts) {
		alerts.Add("quotes", "a job failed").Detail(": %s", quoted).Hint("roundtable job logs j")
		alerts.Add("advises", "a job failed").Command("; then: ", "roundtable job run j").Detail(": %s", quoted)
	}})
	if err != nil {
		t.Fatal(err)
	}
	e.NameCluster(" --home /a", "")
	list := e.Alerts()
	if len(list) != 2 {
		t.Fatalf("got %+v, want two alerts", list)
	}
	if a := list[0]; a.Text != "a job failed: "+quoted || a.Hint != "roundtable job logs j --home /a" {
		t.Errorf("got %+v, want the flag only in the hint", a)
	}
	const command = "roundtable job run j --home /a"
	if a := list[1]; a.Text != "a job failed: "+quoted+"; then: "+command || a.Command != command {
		t.Errorf("got %+v, want the flag only in our command", a)
	}
}

func TestTheCommandInAVerdictNamesTheCluster(t *testing.T) {
	const giveUp = "roundtable handoff b --give-up-block 35"
	noFailover := func(m *fsm.Member) { m.NoFailover = true }
	for name, c := range map[string]struct {
		change func(*fixture)
		want   string
	}{
		"a takeover": {func(f *fixture) { f.signsOutside(3) }, "roundtable takeover --instance x (or wait"},
		"maintenance": {
			func(f *fixture) { f.State.Cluster.Maintenance = true },
			"roundtable maintenance off --instance x, or: roundtable handoff --instance x;",
		},
		"giving up blocks": {
			func(f *fixture) {
				f.member("b", noFailover)
				f.unfit("its node lacks a block: run: "+giveUp, "a")
				f.report(func(r *health.Report) { r.Fit = true }, "a")
				f.member("a", noFailover)
			},
			giveUp + " --instance x;",
		},
		"a message of nodeos": {
			func(f *fixture) {
				f.member("b", noFailover)
				f.unfit("its node has failed: try: "+giveUp, "a")
			},
			giveUp + ";",
		},
	} {
		f := newFixture(t)
		f.evaluator.NameCluster(" --instance x", "")
		f.lead("b")
		f.State.Lease.Last = slotNow - 10
		f.report(func(r *health.Report) { r.Fit = false }, "a", "c")
		c.change(f)
		if got := f.alert(wire.AlertNoHolder, "").Text; !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want it to contain %q", name, got, c.want)
		}
	}
}
