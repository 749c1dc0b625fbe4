package status

import (
	"slices"
	"testing"
	"time"

	"roundtable/chain"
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
	for _, e := range Incidents(f.State.History, millisAt(3600)) {
		got = append(got, e.Text)
	}
	if !slices.Equal(got, want) {
		f.Errorf("got %q, want %q", got, want)
	}
}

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
	handoff = fsm.Transfer{
		Epoch: 1, Incarnation: incarnation("a"), Signed: slotNow, To: "b", ToIncarnation: incarnation("b"),
		Last: slotNow + 4,
	}
)

func TestIncidents(t *testing.T) {
	run(t, map[string]func(*fixture){
		"failover": func(f *fixture) {
			f.at(60, failover, missedAt(54, 3), missedAt(54, 4), lost) // the window is counted twice
			f.wantIncidents("failover from a to b: not heard; 4 slots missed")
		},
		"a failover at the end of a lost quorum": func(f *fixture) {
			outage := fsm.NoteIncident{Name: fsm.QuorumLost, Text: "no leader", Since: millisAt(30), Until: millisAt(60)}
			f.at(60, failover, outage, missedAt(48, 12))
			f.wantIncidents("no leader; 12 slots missed", "failover from a to b: not heard")
		},
		"failover stored by an older version": func(f *fixture) {
			f.at(60, grant("b", "failover from a: not heard", fsm.Details{}), lost)
			f.at(358, back)
			f.wantIncidents("failover from a to b: not heard; a was heard again")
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
		"quorum lost": func(f *fixture) {
			f.at(60, fsm.NoteIncident{Name: fsm.QuorumLost, Text: "no quorum", Since: millisAt(30), Until: millisAt(50)})
			f.at(60, grant("a", "the range was used up", fsm.Details{}), missedAt(30, 12), missedAt(48, 12))
			f.wantIncidents("no quorum; 24 slots missed")
		},
		"production withheld": func(f *fixture) {
			f.at(60, fsm.NoteIncident{Name: fsm.ProductionWithheld, Subject: "a", Text: "no votes", Since: millisAt(50)})
			f.at(62, missedAt(54, 1))
			f.wantIncidents("a: no votes; 1 slot missed")
		},
		"a grant is an incident only if it costs slots": func(f *fixture) {
			f.at(60, grant("a", "the holder was restarted", fsm.Details{}), fsm.NoteLeader{Leader: "b", Term: 4})
			f.wantIncidents()
			f.at(62, missedAt(54, 2))
			f.wantIncidents("a got the lease: the holder was restarted; 2 slots missed")
		},
		"a handoff after the missed slots": func(f *fixture) {
			f.at(60, missedAt(48, 2), missedAt(54, 1), handoff)
			f.wantIncidents("3 slots missed in 2 windows")
		},
		"a handoff that costs a slot": func(f *fixture) {
			f.at(57, handoff)
			f.at(62, missedAt(54, 1))
			f.wantIncidents("handoff to b; 1 slot missed")
		},
		"a handoff late in a missed window": func(f *fixture) {
			f.at(59, handoff)
			f.at(62, missedAt(54, 12))
			f.wantIncidents("8 slots missed", "handoff to b; 4 slots missed")
		},
		"unexplained": func(f *fixture) {
			f.at(2000, missedAt(290, 2), missedAt(490, 3), missedAt(1990, 1))
			f.wantIncidents("1 slot missed", "5 slots missed in 2 windows")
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
	f.at(60, failover, missedAt(54, 4), lost)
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
	f.wantIncidents("alice: block 5", "failover from a to b: not heard; a was heard again; 4 slots missed")
}
