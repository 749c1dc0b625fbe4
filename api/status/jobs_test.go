package status

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"roundtable/api/wire"
	"roundtable/fsm"
)

func TestJobSummary(t *testing.T) {
	s := &Snapshot{State: &fsm.State{JobHosts: map[string]fsm.JobHost{"m1": {Unconfined: "no Landlock"}}}}
	if got := s.jobSummary(); got != nil {
		t.Errorf("without jobs: %+v", got)
	}
	s.State.JobHosts["m2"] = fsm.JobHost{Faults: make([]fsm.FileFault, 2)}
	s.State.Jobs = map[string]fsm.Job{
		"claim":  {Firing: &fsm.Firing{Pieces: []fsm.Piece{{Laters: 1}}}},
		"oracle": {Failures: 1, Firing: &fsm.Firing{Pieces: []fsm.Piece{{Attempt: &fsm.Attempt{}}}}},
		"vote":   {Failures: 1, Disabled: true},
	}
	want := &wire.JobSummary{
		Total: 3, Running: 1, Failing: []string{"oracle"}, Disabled: []string{"vote"}, RefusedFiles: 2,
	}
	if diff := cmp.Diff(want, s.jobSummary()); diff != "" {
		t.Error(diff)
	}
}

func TestAJobHasOneIncident(t *testing.T) {
	history := []fsm.Event{
		{Index: 1, At: 1000, Kind: "job.put", Subject: "oracle", Text: "action"},
		{Index: 2, At: 2000, Kind: "job.failing", Subject: "oracle", Text: "first"},
		{Index: 3, At: 3000, Kind: "job.recovered", Subject: "oracle"},
		{Index: 4, At: 4000, Kind: "job.failing", Subject: "oracle", Text: "second"},
		{Index: 5, At: 5000, Kind: "job.failing", Subject: "claim"},
		{Index: 6, At: 6000, Kind: "job.recovered", Subject: "oracle"},
	}
	var got []string
	for _, e := range Incidents(&fsm.State{History: history}, 7000) {
		got = append(got, e.Text)
	}
	want := []string{"job claim started failing", "job oracle started failing: second; it has recovered"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}
