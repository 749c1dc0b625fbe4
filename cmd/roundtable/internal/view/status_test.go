package view

import (
	"testing"

	"roundtable/api/wire"
)

func TestJobsLine(t *testing.T) {
	for want, summary := range map[string]wire.JobSummary{
		"1 job, 0 running": {Total: 1},
		"4 jobs, 1 running; failing: a, b; disabled: c; 1 file refused": {
			Total: 4, Running: 1, Failing: []string{"a", "b"}, Disabled: []string{"c"}, RefusedFiles: 1,
		},
	} {
		if got := jobsLine(summary); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
