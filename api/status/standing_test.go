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

func (f *fixture) wantStanding(want string) {
	f.Helper()
	if got := f.evaluator.Overview(&f.Snapshot).Standing; got != want {
		f.Errorf("got the standing %q, want %q", got, want)
	}
}

// cutOff makes b, a standby among three voters, lose the other members a minute ago.
func (f *fixture) cutOff() {
	f.remove("w")
	f.Self = "b"
	f.lead("")
	f.State.Lease.First, f.State.Lease.Last = slotNow-2000, slotNow-120
	f.down(now.Add(-time.Minute), "a", "c")
}

// restarted gives this member a new process, which the state does not record yet.
func (f *fixture) restarted(uptime time.Duration) {
	f.Uptime = uptime
	f.report(func(r *health.Report) { r.Incarnation = incarnation("n") }, f.Self)
}

func TestARemovedMemberSaysOnlyThat(t *testing.T) {
	f := newFixture(t)
	f.cutOff()
	f.Removed = true
	f.want("warning removed_member_runs: this member was removed from the cluster: *stop its service")
	f.wantStanding(wire.StandingRemoved)
	if got := f.Lease().Reason; got != removedText {
		t.Errorf("got the lease reason %q, want %q", got, removedText)
	}
}

func TestAMemberWithoutAQuorumLooksAtTheChain(t *testing.T) {
	const schedule = 21
	// counted has the local node report one window of alice, which began that many slots ago.
	counted := func(f *fixture, ago chain.Slot, marks string) {
		f.State.Round.Schedule = append(strings.Fields(strings.Repeat("other ", schedule-1)), "alice")
		f.State.Round.Windows = nil
		f.State.History = nil
		f.State.Past = []fsm.Lease{{Epoch: 2, First: 12, Last: f.State.Lease.First - 1}}
		seen := production.Marks{{Account: "alice", First: (slotNow - ago).WindowFirst(), Slots: marks}}
		f.report(func(r *health.Report) { r.Marks = seen }, "b")
	}
	own := func(f *fixture, edit func(*health.Report)) { f.report(edit, "b") }
	const whole = "ssssssssssss"
	for name, c := range map[string]struct {
		ago    chain.Slot
		marks  string
		edit   func(*fixture)
		signed bool
	}{
		"signed since the cut":    {ago: 36, marks: whole, signed: true},
		"no window since the cut": {ago: 200, marks: whole, signed: true},
		"signed after a failover": {ago: 36, marks: "mmmmmmmsssss", signed: true},
		"a late neighbor":         {ago: 36, marks: "ssssssssssmm", signed: true},
		"missed":                  {ago: 36, marks: "mmmmmmmmmmmm"},
		"stopped within a window": {ago: 36, marks: "sssmmmmmmmmm"},
		"no recent window":        {ago: 1300, marks: whole},
		"no blocks": {ago: 200, marks: whole, edit: func(f *fixture) {
			own(f, func(r *health.Report) { r.Head.Slot = slotNow - 100 })
		}},
		"no node": {ago: 36, marks: whole, edit: func(f *fixture) {
			own(f, func(r *health.Report) { r.Node = "backoff" })
		}},
		"a minority of the chain": {ago: 36, marks: whole, edit: func(f *fixture) {
			own(f, func(r *health.Report) { r.Isolation.Absent = 15 })
		}},
		"our other producer has no window": {ago: 36, marks: whole, edit: func(f *fixture) {
			f.State.Cluster.Producers = []string{"alice", "bob"}
			f.State.Round.Schedule[0] = "bob"
		}},
		"the chain of one producer has halted": {ago: 24, marks: whole, edit: func(f *fixture) {
			f.State.Round.Schedule = []string{"alice"}
			own(f, func(r *health.Report) { r.Head.Slot = slotNow - 11 })
		}},
		"a voter stopped, so the rest has no majority": {ago: 200, marks: whole, edit: func(f *fixture) {
			f.report(func(r *health.Report) { r.Leaving = true }, "c")
		}},
		"a voter stopped, but the chain shows its return": {ago: 36, marks: whole, signed: true, edit: func(f *fixture) {
			f.report(func(r *health.Report) { r.Leaving = true }, "c")
		}},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.cutOff()
			counted(f, c.ago, c.marks)
			if c.edit != nil {
				c.edit(f)
			}
			f.alerts()
			f.Now = f.Now.Add(5 * time.Second) // the grace period
			own(f, func(r *health.Report) { r.Head.Slot += 10 })
			if !c.signed {
				f.wantStanding("")
				if a := f.alert(wire.AlertNoLeader, ""); a.Severity != wire.Critical || !f.hasAlert(wire.AlertNoHolder) {
					t.Errorf("got %+v, want a critical no_leader and no_holder", f.alerts())
				}
				return
			}
			f.wantStanding(wire.StandingChainOnly)
			const want = "quorum lost here, but our last window was signed"
			if a := f.alert(wire.AlertNoLeader, ""); a.Summary != want || a.Severity != wire.Warning {
				t.Errorf("got %s %q, want the warning %q", a.Severity, a.Summary, want)
			}
			const advice = "repair this member's network"
			if got := f.alert(wire.AlertNoLeader, "").Text; !strings.Contains(got, advice) {
				t.Errorf("got %q, want the advice %q", got, advice)
			}
			for _, a := range f.alerts() {
				if a.Severity == wire.Critical || strings.Contains(a.Text, "recover") {
					t.Errorf("got %s %q, want nothing critical, and no advice to recover", a.Severity, a.Text)
				}
			}
		})
	}
}

func TestAMemberThatIsCatchingUpSaysOnlyThat(t *testing.T) {
	const catchingUp = "info catching_up: this member is catching up with the cluster"
	stale := func(f *fixture, uptime time.Duration) {
		f.cutOff()
		f.restarted(uptime)
		f.CertificateEnds, f.CertificateProblem = now.Add(90*day), "was not renewed: no other member is known yet"
		f.report(func(r *health.Report) { r.DeafAt, r.Isolation.Absent = "b:9060", 15 }, "b")
	}
	run(t, map[string]func(*fixture){
		"no advice about ports, certificates or the chain": func(f *fixture) {
			stale(f, maxLeaderSearch-1)
			f.want(catchingUp)
			f.wantStanding(wire.StandingCatchingUp)
		},
		"a lost quorum shows soon": func(f *fixture) {
			stale(f, maxLeaderSearch)
			f.wantStanding("")
			f.alert(wire.AlertCertificateEnds, "b")
			if got := f.alert(wire.AlertNoHolder, "").Severity; got != wire.Critical {
				f.Errorf("got %s, want critical", got)
			}
		},
		"a long log may take a minute": func(f *fixture) {
			stale(f, maxCatchUp-1)
			f.lead("a")
			f.want(catchingUp)
			f.Uptime++
			f.alert(wire.AlertNoHolder, "")
		},
		"a fault shows as soon as the state is current": func(f *fixture) {
			f.Uptime = time.Second
			f.State.Lease.Last = slotNow - 120
			f.wantStanding("")
			f.alert(wire.AlertNoHolder, "")
		},
		"the holder's first report is awaited": func(f *fixture) {
			f.Uptime = time.Second
			f.hold("b")
			f.down(time.Time{}, "b")
			f.want(catchingUp)
			f.Uptime = startupGrace
			f.alert(wire.AlertHolderSilent, "b")
		},
		"double signing is not hidden": func(f *fixture) {
			stale(f, time.Second)
			f.Doubled = 1
			f.want("critical double_signed", catchingUp)
		},
		"after a partition": func(f *fixture) {
			f.cutOff()
			f.lead("a")
			f.Rejoining = true
			f.want(catchingUp)
		},
	})
}

func TestNoAdviceAboutPortsJustAfterAnotherMembersStart(t *testing.T) {
	for started, want := range map[time.Duration]string{
		3 * time.Second: "c has just started", time.Minute: "open the raft port",
	} {
		f := newFixture(t)
		f.remove("w")
		for _, id := range nodes {
			f.member(id, func(m *fsm.Member) { m.Started = now.Add(-time.Hour).UnixMilli() })
		}
		f.member("c", func(m *fsm.Member) { m.Started = now.Add(-started).UnixMilli() })
		f.report(func(r *health.Report) { r.Reach = &health.Connectivity{Unreached: []string{"c"}} }, "b")
		if got := f.StopRisk("a"); !strings.Contains(got, want) {
			t.Errorf("%s after the start: got %q, want %q", started, got, want)
		}
	}
}

func TestAReplacementDoesNotInheritAlarms(t *testing.T) {
	f := newFixture(t)
	alarm := func(kind string) {
		f.State.History = append(f.State.History, fsm.Event{Kind: kind, Subject: "c", At: now.UnixMilli()})
	}
	alarm("alarm.votes")
	alarm("alarm.doubled")
	f.alert("alarm.votes", "c")
	replacement := f.State.Members["c"]
	f.apply(fsm.RemoveMember{ID: "c"}, fsm.PutMember{Member: replacement})
	if f.hasAlert("alarm.votes") || !f.hasAlert("alarm.doubled") {
		t.Errorf("got %+v, want only the alarm about double signing", f.alerts())
	}
	alarm("alarm.votes")
	f.alert("alarm.votes", "c")
}

func TestTheHealthCheckOfARemovedMemberSaysSo(t *testing.T) {
	f := newFixture(t)
	delete(f.State.Members, f.Self)
	f.Removed = true
	if got, _ := f.Health("ready"); got != removedText {
		t.Errorf("got %q, want %q", got, removedText)
	}
}

// A member that was removed while it was away is still in its own state.
func TestARemovedMemberFailsTheHealthChecksWhateverItsStateSays(t *testing.T) {
	f := newFixture(t)
	f.hold("b")
	f.Removed = true
	for _, check := range []string{"ready", "synced", "standby"} {
		if got, _ := f.Health(check); got != removedText {
			t.Errorf("%s: got %q, want %q", check, got, removedText)
		}
	}
}
