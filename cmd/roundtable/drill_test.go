package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"roundtable/cmd/roundtable/exit"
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

// Each report has one handoff that missed a slot, in a drill of 20 slots.
func TestDrillExitCodes(t *testing.T) {
	for stalls, want := range map[string]struct {
		code    int
		verdict string
	}{
		`{"slots_due":0}`:                     {exit.Failed, "FAILED: handoff"},
		`{"slots_due":10,"missed_slots":[7]}`: {exit.OK, "PASSED, 1 excused"},
		`{"slots_due":11,"missed_slots":[7]}`: {exit.NotJudged, "NOT JUDGED: handoff"},
	} {
		text := `{"scenario":"handoff","runs":1,"slots_due":20,"missed":{"total":1},` +
			`"events":[{"run":1,"missed":1,"missed_slots":[7]}],"stalls":` + stalls + `}`
		file := filepath.Join(t.TempDir(), "report.json")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if code, out, errs := command("drill", "report", file); code != want.code {
			t.Errorf("%s: exit %d, want %d: %s%s", stalls, code, want.code, out, errs)
		}
		reports, err := readReports(file)
		if got := drillVerdict(reports, err); !strings.HasPrefix(got, want.verdict) {
			t.Errorf("%s: %q, want %s", stalls, got, want.verdict)
		}
	}
}

func TestADrillChecksItsReportFilesBeforeItRuns(t *testing.T) {
	dir := t.TempDir()
	earlier := writeFile(t, filepath.Join(dir, "earlier.json"), "[]")
	missing := filepath.Join(dir, "missing", "report")
	for _, args := range [][]string{
		{"handoff", "--json", missing},
		{"handoff", "--json", earlier, "--html", dir},
		{"soak", "--json", missing},
		{"compose", "--json", missing},
	} {
		code, _, errs := command(append([]string{"drill"}, args...)...)
		if code != exit.Usage || !strings.Contains(errs, "cannot write") {
			t.Errorf("%q: got exit code %d and %q, want a usage error", args, code, errs)
		}
	}
	if got := readFile(t, earlier); got != "[]" {
		t.Errorf("got the earlier report %q, want it unchanged", got)
	}
	if err := checkReportFile("--json", missing, filepath.Dir(missing)); err != nil {
		t.Errorf("a report in the drill's own folder: %v", err)
	}
}

func TestASoakNamesItsOwnFolders(t *testing.T) {
	reports := []drill.Report{{Dir: "/logs/soak-adaptive-2"}, {Dir: "/logs/soak-fixed-2"}}
	for want, got := range map[string]string{
		"/logs/soak-adaptive-2 and /logs/soak-fixed-2": soakFolders("/logs", reports),
		"/logs": soakFolders("/logs", nil),
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAReportMayBeInTheDrillsFolderHoweverThatIsWritten(t *testing.T) {
	parent := t.TempDir()
	t.Chdir(parent)
	for file, dir := range map[string]string{parent + "/out/r.json": "out", "out/r.json": parent + "/out"} {
		if err := checkReportFile("--json", file, dir); err != nil {
			t.Errorf("--json %s --dir %s: got %v, want no error", file, dir, err)
		}
	}
}
