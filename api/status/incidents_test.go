package status

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/fsm"
)

func millisAt(second int) int64 { return now.UnixMilli() + int64(second)*1000 }

// at applies commands the given number of seconds after now.
func (f *fixture) at(second int, commands ...fsm.Command) {
	f.Helper()
	f.Now = time.UnixMilli(millisAt(second))
	f.apply(commands...)
}

func (f *fixture) wantIncidents(want ...string) {
	f.Helper()
	var got []string
	for _, e := range Incidents(f.State, millisAt(3600)) {
		if e.Outage != nil && len(e.Outage.Also) > 0 {
			e.Text += fmt.Sprint(" ", e.Outage.Also)
		}
		got = append(got, e.Text)
	}
	if !slices.Equal(got, want) {
		f.Errorf("got %q, want %q", got, want)
	}
}

// explain gives each outage its cause, as a member would.
func (f *fixture) explain() {
	for _, o := range slices.Backward(f.State.Round.Outages) {
		why := control.ReadNotes(f.State, f.Peers, f.Now).Explain(f.State, o)
		f.apply(fsm.ExplainOutage{First: o.First, Index: o.Index, Explanation: why})
	}
}

// heldUntil makes the first lease last until that many seconds after now.
func (f *fixture) heldUntil(second int) { f.State.Lease.Last = chain.SlotAt(millisAt(second)) }

func grant(holder, reason string, details fsm.Details) fsm.Grant {
	return fsm.Grant{
		Epoch: 2, Holder: holder, Incarnation: incarnation(holder), First: slotNow + 2000, Last: slotNow + 2003,
		Reason: reason, Details: details,
	}
}

func missedAt(second, missed int) fsm.Command {
	return window(chain.SlotAt(millisAt(second)).WindowFirst(), missed)
}

var (
	failover = grant("b", "any text", fsm.Details{Cause: fsm.CauseFailover, Lost: "a", Reason: "not heard"})
	lost     = fsm.NoteIncident{Name: fsm.MemberLost, Subject: "a", Text: "not heard", Since: millisAt(58)}
	back     = fsm.NoteIncident{
		Name: fsm.MemberBack, Subject: "a", Text: "heard again", Since: lost.Since, Until: millisAt(358),
	}
)

func TestIncidents(t *testing.T) {
	run(t, map[string]func(*fixture){
		"failover": func(f *fixture) {
			f.heldUntil(59)
			f.at(60, failover, missedAt(54, 3), missedAt(54, 4), lost) // the window is counted twice
			f.explain()
			f.wantIncidents("failover from a to b: not heard; 4 slots missed [a: not heard]")
			if e := Incidents(f.State, 0)[0]; e.Kind != "lease.granted" || e.Outage.Missed != 4 || e.Until == "" {
				f.Errorf("got %+v, want the grant's kind, and the outage with its end", e)
			}
		},
		"a failover at the end of a lost quorum": func(f *fixture) {
			f.heldUntil(47)
			outage := fsm.NoteIncident{Name: fsm.QuorumLost, Text: "no leader", Since: millisAt(48), Until: millisAt(60)}
			f.at(60, failover, outage)
			f.wantIncidents("no leader; also: failover from a to b: not heard")
			f.at(62, missedAt(48, 12))
			f.explain()
			f.wantIncidents("there was no raft leader; 12 slots missed [no member could take over]")
		},
		"a cut peer": func(f *fixture) {
			f.heldUntil(3600)
			noPeers := fsm.Details{Reason: "no peers"}
			f.at(60, fsm.NoteIncident{Name: fsm.ChainLost, Text: "lost", Since: millisAt(50), Details: noPeers})
			for _, id := range nodes {
				f.at(61, fsm.NoteIncident{Name: fsm.ProductionWithheld, Subject: id, Text: "no votes", Since: millisAt(60)})
			}
			f.at(62, alarm("finality", "a", ""))
			f.at(80, missedAt(54, 2), missedAt(60, 12), missedAt(66, 12))
			f.explain()
			f.wantIncidents("the cluster had lost the chain: no peers; 26 slots missed " +
				"[nodeos paused for lack of votes a: oops]")
			if e := Incidents(f.State, millisAt(80))[0]; e.Until != "" || e.Outage.Until != "" {
				f.Errorf("got %+v, want no end", e)
			}
		},
		"failover stored by an older version": func(f *fixture) {
			f.at(60, grant("b", "failover from a: not heard", fsm.Details{}), lost)
			f.at(358, back)
			f.wantIncidents("failover from a to b: not heard; also: a: not heard; heard again")
		},
		"a slow holder is lost later": func(f *fixture) {
			f.at(20, failover)
			f.at(68, lost)
			f.wantIncidents("a: not heard", "failover from a to b: not heard")
		},
		"standby lost": func(f *fixture) {
			f.at(68, lost)
			f.at(358, back)
			f.wantIncidents("a: not heard; heard again")
		},
		"a grant is an incident only if it costs slots": func(f *fixture) {
			f.heldUntil(59)
			f.at(60, grant("a", "the holder was restarted", fsm.Details{}), fsm.NoteLeader{Leader: "b", Term: 4})
			f.wantIncidents()
			f.at(62, missedAt(54, 2))
			f.explain()
			f.wantIncidents("a lost the lease and got it again: the holder was restarted; 2 slots missed")
		},
		"unexplained": func(f *fixture) {
			f.heldUntil(3600)
			f.at(2000, missedAt(290, 2), missedAt(490, 3), missedAt(1990, 1))
			f.explain()
			f.wantIncidents("the cause is not known; 1 slot missed", "the cause is not known; 5 slots missed")
		},
		"slots that were missed before there were records": func(f *fixture) {
			old := missedAt(54, 2).(fsm.PutWindow)
			old.Window.Slots = ""
			f.at(62, old)
			f.at(2000, missedAt(1990, 1))
			f.wantIncidents("the cause is not known; 1 slot missed",
				fmt.Sprint("alice: 2 of 12 slots in the window from slot ", old.Window.First))
		},
		"alarm": func(f *fixture) {
			f.at(60, alarm("config", "b", ""))
			f.wantIncidents("b: oops")
		},
		"recovery": func(f *fixture) {
			f.State = f.State.Recovered(fsm.Recovery{By: "c", Lost: []string{"b", "a"}, At: now.UnixMilli()})
			f.wantIncidents("c recovered the cluster without a, b")
		},
	})
}

func TestRoutineOperationsEvictNoAlarmOrFailover(t *testing.T) {
	f := newFixture(t)
	f.heldUntil(59)
	f.at(60, failover, missedAt(54, 4), lost)
	f.explain()
	f.at(358, back)
	f.at(400, fsm.RaiseAlarm{Name: "doubled", Subject: "alice", Text: "block 5", Details: fsm.Details{Critical: true}})
	for i := range 3000 {
		id := f.apply(fsm.StartOperation{
			Name: fsm.KindHandoff, Handoff: &fsm.Handoff{To: "c", When: "now"}, Deadline: millisAt(500),
		})
		o, _ := f.State.Operation(id)
		outcome := []fsm.Outcome{fsm.Canceled, fsm.Failed}[i%2]
		f.apply(fsm.FinishOperation{ID: id, Step: o.Current().Name, Number: o.StepNumber(), Outcome: outcome})
	}
	if _, complete := f.State.RecentHistory(); complete {
		t.Fatal("the operations did not overflow the history")
	}
	if a := f.alert("alarm.doubled", ""); a.Severity != "critical" {
		t.Errorf("%+v", a)
	}
	f.wantIncidents("alice: block 5", "failover from a to b: not heard; 4 slots missed [a: not heard; heard again]")
}
