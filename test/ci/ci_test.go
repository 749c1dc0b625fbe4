package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"roundtable/test/kit"
)

func TestEveryTestHasOnePlace(t *testing.T) {
	tests, err := findTests("../..")
	if err != nil || len(tests.tests) < 1000 {
		t.Fatalf("found %d tests: %v", len(tests.tests), err)
	}
	places := map[test]int{}
	for _, p := range plan(slices.Concat(fastTier, fullTier), tests) {
		if p.clusters > 0 && p.flags != "" || !p.extra && strings.Contains(p.flags, "-short") {
			t.Errorf("suite %s: the flags %q do not suit their step", p.suite, p.flags)
		}
		for i, sel := range p.tests {
			if len(p.selected[i]) == 0 {
				t.Errorf("suite %s: %+v selects nothing", p.suite, sel)
			}
		}
		for _, test := range p.all() {
			if !p.extra {
				places[test]++
			}
		}
	}
	for _, test := range tests.tests {
		if places[test] != 1 {
			t.Errorf("%s belongs to %d suites: see suites.go", test, places[test])
		}
	}
}

func TestEveryResultHasItsOwnKey(t *testing.T) {
	tests, err := findTests("../..")
	if err != nil {
		t.Fatal(err)
	}
	seen := map[string]bool{}
	for _, p := range plan(slices.Concat(fastTier, fullTier), tests) {
		for _, unit := range p.units() {
			if seen[p.key(unit)] && slices.Contains(names(fullTier), p.suite) {
				t.Errorf("got two steps that record %q, want a variant on one of them", p.key(unit))
			}
			seen[p.key(unit)] = true
		}
	}
}

// A misspelled mark, or one in a folder where no suite looks for it, would leave its test in another suite.
func TestEveryMarkHasAnEffect(t *testing.T) {
	tests, err := findTests("../..")
	if err != nil {
		t.Fatal(err)
	}
	used, queued := map[test][]string{}, map[test]bool{}
	for _, p := range plan(slices.Concat(fastTier, fullTier), tests) {
		for i, sel := range p.tests {
			for _, test := range p.selected[i] {
				used[test] = append(used[test], sel.mark)
				queued[test] = queued[test] || p.clusters > 0
			}
		}
	}
	for _, test := range tests.tests {
		for _, mark := range tests.marks[test] {
			if mark != longMark && !slices.Contains(used[test], mark) {
				t.Errorf("no suite picks %s by its mark %q, or an earlier one has taken it: see suites.go", test, mark)
			}
		}
		if tests.clusters[test] > 0 && !queued[test] {
			t.Errorf("%s counts its clusters, but runs in no step with clusters", test)
		}
	}
}

func TestCIRunsEverySuiteOfTheFastTier(t *testing.T) {
	var text string
	for _, file := range []string{"../../.ci/run", "../../Makefile"} {
		b, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		text += string(b)
	}
	for _, name := range names(fastTier) {
		if !strings.Contains(text, "bin/ci "+name+"\n") {
			t.Errorf("nothing runs the suite %s", name)
		}
	}
}

func TestTheNightlyWorkflowRunsEverySuiteOfTheFullTier(t *testing.T) {
	workflow := kit.ReadFile(t, "../../.github/workflows/nightly.yml")
	for _, name := range names(fullTier) {
		if !strings.Contains(workflow, " - "+name+"\n") {
			t.Errorf("nightly.yml lacks the suite %s", name)
		}
	}
}

// make reads NODEOS as the path of a program.
func TestTheNightlyWorkflowLeavesNODEOSToMake(t *testing.T) {
	if workflow := kit.ReadFile(t, "../../.github/workflows/nightly.yml"); strings.Contains(workflow, `"NODEOS=`) {
		t.Error("nightly.yml exports NODEOS, want another name for its flags")
	}
}

func TestTheReleaseWorkflowRequiresTheSuiteRealAndAMaintainer(t *testing.T) {
	workflow := kit.ReadFile(t, "../../.github/workflows/release.yml")
	for _, want := range []string{
		".ci/get-nodeos", ".ci/full real --nodeos", "needs: [maintainer, fast, real]", "${MAINTAINER:?",
	} {
		if !strings.Contains(workflow, want) {
			t.Errorf("release.yml lacks %q", want)
		}
	}
}

func TestVerdicts(t *testing.T) {
	end := func(action, name string) string {
		return `{"Action":"` + action + `","Package":"roundtable/a","Test":"` + name + `"}` + "\n"
	}
	log := func(text string) string {
		return `{"Action":"output","Package":"roundtable/a","Test":"TestA","Output":"    a_test.go:1: ` + text + `\n"}` + "\n"
	}
	other := end(passed, "TestB")
	for _, c := range []struct {
		name, events, exit string
		short, fails       bool
		want               string
	}{
		{name: "passed", events: end(passed, "TestA") + other, want: "2 passed, 0 failed, 0 skipped"},
		{name: "failed", events: log("the cause") + end(failed, "TestA") + other, fails: true, want: "the cause"},
		{name: "never ran", events: other, fails: true, want: "it did not run"},
		{name: "never ended", events: log("begun") + other, exit: "2", fails: true, want: "FAIL  a TestA"},
		{name: "exit code alone", events: end(passed, "TestA") + other, exit: "2", fails: true, want: "exit status 2"},
		{name: "does not compile", events: `{"Action":"build-output","Output":"a.go:1: undefined\n"}` + "\n" +
			end(failed, ""), exit: "1", fails: true, want: "a.go:1: undefined"},
		{name: "unlisted skip", events: log("later") + end(skipped, "TestA") + other, fails: true, want: "skips.txt"},
		{name: "listed skip", events: log("runs a node") + end(skipped, "TestA") + other, short: true, want: "1 skipped"},
		{name: "a reason of two lines", short: true, want: "1 skipped", events: log("runs a node") +
			`{"Action":"output","Package":"roundtable/a","Test":"TestA","Output":"        and more\n"}` + "\n" +
			end(skipped, "TestA") + other},
		{name: "listed only for -short", events: log("runs a node") + end(skipped, "TestA") + other, fails: true},
		{name: "listed only for plain users", events: log("only root can") + end(skipped, "TestA") + other,
			fails: os.Geteuid() == 0},
		{name: "skips are summed up", want: "skipped:   2  ROUNDTABLE_TEST_NODEOS\n",
			events: log("set ROUNDTABLE_TEST_NODEOS") + end(skipped, "TestA") + other + end(passed, "TestB/ran") +
				strings.ReplaceAll(log("no ROUNDTABLE_TEST_NODEOS")+end(skipped, "TestA"), "TestA", "TestB/sub")},
		{name: "all subtests skip", short: true, want: "1 passed, 0 failed, 2 skipped", events: log("begun") +
			strings.ReplaceAll(log("runs a node")+end(skipped, "TestA"), "TestA", "TestA/sub") + end(passed, "TestA") + other},
		{name: "excuses", events: log("excused: one") + log("excused: two") + end(passed, "TestA") + other,
			want: "machine: 2, in 1 tests"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Setenv("TMPDIR", t.TempDir())
			file := filepath.Join(t.TempDir(), "events")
			if err := os.WriteFile(file, []byte(c.events), 0o600); err != nil {
				t.Fatal(err)
			}
			var out strings.Builder
			s := newSummary(true)
			r := &runner{out: &out, report: s.add}
			r.collect(exec.Command("sh", "-c", `cat "$0"; exit `+c.exit, file), []test{{"a", "TestA"}, {"a", "TestB"}}, c.short)
			if err := s.write(&out); (err != nil) != c.fails || !strings.Contains(out.String(), c.want) {
				t.Errorf("error %v, want failure %v and %q:\n%s", err, c.fails, c.want, &out)
			}
		})
	}
}
