package schedule

import (
	"testing"
	"time"

	"roundtable/fsm"
)

func TestKeepWarning(t *testing.T) {
	now := time.UnixMilli(1_800_000_000_000)
	spec := fsm.JobSpec{ID: "archive", Kind: fsm.JobWorker, Needs: "disk", Timeout: 1000, Backoff: 1000}
	s := fsm.New()
	s.Members["m1"] = fsm.Member{ID: "m1", EntryVersion: fsm.EntryVersion}
	s.Jobs = map[string]fsm.Job{spec.ID: {Spec: spec, Items: []fsm.Item{
		{Place: "old", Created: now.Add(-time.Hour).UnixMilli()}, {Place: "new", Created: now.UnixMilli()},
	}}}
	for keep, want := range map[time.Duration]string{
		6 * time.Minute: "the new keep setting expires 1 of the job's 2 items immediately",
		2 * time.Hour:   "",
	} {
		spec.Keep = keep.Milliseconds()
		if got := KeepWarning(s, fsm.PutJob{Spec: spec}, "", now); got != want {
			t.Errorf("keep %s: got %q, want %q", keep, got, want)
		}
	}
}
