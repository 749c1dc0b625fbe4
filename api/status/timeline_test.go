package status

import (
	"fmt"
	"slices"
	"strconv"
	"testing"

	"roundtable/fsm"
)

// wantTimeline compares the entries that began after the fixture was set up.
func (f *fixture) wantTimeline(want ...string) {
	f.Helper()
	var got []string
	for _, e := range Timeline(f.State, millisAt(3600)) {
		if e.At > Event(f.State.History[0]).At {
			got = append(got, fmt.Sprintf("%s %v incident=%v operation=%s", e.Text, e.Members, e.Incident, e.Operation))
		}
	}
	if !slices.Equal(got, want) {
		f.Errorf("got %q, want %q", got, want)
	}
}

// ended runs an operation to an outcome, and returns its ID.
func (f *fixture) ended(second int, start fsm.StartOperation, outcome fsm.Outcome) string {
	f.Helper()
	start.Deadline = millisAt(second + 10)
	f.at(second, start)
	o, _ := f.State.Operation(f.State.Index)
	var end fsm.Command = fsm.CancelOperation{ID: o.ID, Reason: "why"}
	if outcome != fsm.Canceled {
		end = fsm.FinishOperation{ID: o.ID, Step: o.Current().Name, Number: o.StepNumber(), Outcome: outcome, Reason: "why"}
	}
	f.at(second+1, end)
	return strconv.FormatUint(o.ID, 10)
}

func TestTimeline(t *testing.T) {
	run(t, map[string]func(*fixture){
		"ordered by the start, not by when it was recorded": func(f *fixture) {
			f.at(60, failover)
			f.at(70, fsm.NoteIncident{Name: fsm.QuorumLost, Text: "no quorum", Since: millisAt(30), Until: millisAt(40)})
			f.wantTimeline("failover from a to b: not heard [a b] incident=true operation=",
				"no quorum [] incident=true operation=")
		},
		"maintenance is listed when it changes": func(f *fixture) {
			f.at(10, fsm.SetMember{ID: "b", Priority: new(3)})
			f.at(20, fsm.SetMember{ID: "b", Maintenance: new(true)})
			f.at(30, fsm.SetMember{ID: "b", Priority: new(4)})
			f.at(40, fsm.PatchCluster{Maintenance: new(true), Until: millisAt(100)})
			f.at(50, fsm.SetMember{ID: "b", Maintenance: new(false)})
			f.at(100, fsm.EndMaintenance{Until: millisAt(100)}, fsm.PatchCluster{Slots: new(uint64(5))})
			f.wantTimeline("maintenance expired for the whole cluster [] incident=false operation=",
				"maintenance switched off for b [b] incident=false operation=",
				"maintenance switched on for the whole cluster [] incident=false operation=",
				"maintenance switched on for b [b] incident=false operation=")
		},
		"maintenance ends with its member": func(f *fixture) {
			b := f.State.Members["b"]
			f.at(10, fsm.SetMember{ID: "b", Maintenance: new(true)})
			f.at(20, fsm.RemoveMember{ID: "b"})
			f.at(30, fsm.PutMember{Member: b})
			f.at(40, fsm.SetMember{ID: "b", Priority: new(3)})
			f.wantTimeline("b joined the cluster [b] incident=false operation=",
				"b was removed from the cluster [b] incident=false operation=",
				"maintenance switched on for b [b] incident=false operation=")
		},
		"each operation is listed once, with its ID": func(f *fixture) {
			restart := fsm.StartOperation{Name: fsm.KindRestart, Roll: &fsm.Roll{Members: []string{"b"}, Limit: 60_000}}
			handoff := f.ended(10, fsm.StartOperation{Name: fsm.KindHandoff, Handoff: &fsm.Handoff{To: "c", When: "now"}},
				fsm.Failed)
			canceled, failed := f.ended(20, restart, fsm.Canceled), f.ended(30, restart, fsm.Failed)
			f.wantTimeline("restart "+failed+": why [b] incident=true operation="+failed,
				"restart of b canceled: why [b] incident=false operation="+canceled,
				"handoff from a to c failed: why [a c] incident=false operation="+handoff)
		},
	})
}
