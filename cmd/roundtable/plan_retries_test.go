package main

import (
	"strings"
	"testing"

	"roundtable/api/wire"
)

func TestZeroRetriesAreSentOnlyIfGiven(t *testing.T) {
	f := newFakeAPI(t)
	f.on("POST /cluster/plans", wire.PlanSet{})
	for flag, want := range map[string]bool{"--retries=0": true, "--catch-up": false} {
		mustRun(t, "plan", "add", "p", "--every", "1d", "--server", f.URL, flag)
		if sent := f.bodies[len(f.bodies)-1]; strings.Contains(sent, `"tries":0`) != want {
			t.Errorf("%s: got %s, want 0 tries in it: %v", flag, sent, want)
		}
	}
}
