package main

import (
	"strings"
	"testing"

	"roundtable/drill"
)

func TestDrillVerdict(t *testing.T) {
	good, bad := drill.Report{Scenario: "handoff", Runs: 1}, drill.Report{Scenario: "mix", Runs: 1, Doubled: 1}
	for want, got := range map[string]string{
		"PASSED":      drillVerdict([]drill.Report{good}, nil),
		"INCOMPLETE":  drillVerdict([]drill.Report{good}, errDrill),
		"FAILED: mix": drillVerdict([]drill.Report{good, bad}, errDrill),
	} {
		if !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %s", got, want)
		}
	}
}
