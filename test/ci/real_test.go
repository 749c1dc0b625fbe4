package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"roundtable/test/kit"
)

func TestTheSuiteRealNeedsANodeos(t *testing.T) {
	t.Setenv(nodeosVariable, "")
	if _, _, _, err := parseArgs([]string{realSuite}); !strings.Contains(fmt.Sprint(err), "proves no release") {
		t.Errorf("got the error %v, want one that asks for a nodeos", err)
	}
	var out strings.Builder
	run := &fullRun{record: new(record), out: &out}
	if err := run.writeReport(nil, nil); err != nil || !strings.Contains(out.String(), "proves no release") {
		t.Errorf("got %q and %v, want a report that says what is not proved", &out, err)
	}
}

func TestEachNodeosHasItsOwnResults(t *testing.T) {
	programs := []string{
		kit.WriteFileMode(t, t.TempDir()+"/nodeos", "old", 0o755), kit.WriteFileMode(t, t.TempDir()+"/nodeos", "new", 0o755),
	}
	steps := []plannedStep{{suite: realSuite}}
	before := forEachNodeos(steps, programs)
	if len(before) != 2 || before[0].key(test{}) == before[1].key(test{}) {
		t.Fatalf("got %+v, want two steps with different keys", before)
	}
	kit.WriteFileMode(t, programs[1], "newer", 0o755)
	if got := forEachNodeos(steps, programs)[0].env; slices.Equal(got, before[0].env) {
		t.Errorf("got the inputs %q again, want others after the upgrade's target was replaced", got)
	}
}

func TestTheSuiteSizeNeedsANodeos(t *testing.T) {
	t.Setenv(nodeosVariable, "")
	if _, _, _, err := parseArgs([]string{sizeSuite}); !strings.Contains(fmt.Sprint(err), "--nodeos") {
		t.Errorf("got the error %v, want one that asks for a nodeos", err)
	}
}

func TestTheSuiteSizeGetsTheNewestNodeos(t *testing.T) {
	got := forEachNodeos([]plannedStep{{suite: sizeSuite}}, []string{"/old", "/new"})
	if want := nodeosVariable + "=/new"; len(got) != 1 || !slices.Contains(got[0].env, want) {
		t.Errorf("got %+v, want one step with %s", got, want)
	}
}
