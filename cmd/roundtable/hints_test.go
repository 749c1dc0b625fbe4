package main

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"

	"roundtable/api/alert"
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/doctor"
	"roundtable/test/kit"
)

var (
	// hintLiteral matches the format that a rule passes to Hint, or a command that it assigns to a name first.
	hintLiteral = regexp.MustCompile(`\bHint\(("(?:[^"\\]|\\.){3,}"|\x60.*\x60)|= ("roundtable [^"]*")`)
	formatVerb  = regexp.MustCompile(`%(\[\d\])?[sd]`)
	continued   = regexp.MustCompile(`" ?\+\n\s*"`)
)

// allHints returns the hints of the declarations and of the rules, with sample values.
func allHints(t *testing.T) (hints []string) {
	for _, a := range alert.Types() {
		hints = append(hints, strings.ReplaceAll(a.Hint, "MEMBER", "m1"))
	}
	err := filepath.WalkDir("../..", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		source := kit.ReadFile(t, path)
		if !strings.Contains(source, "alerts.Add(") && filepath.Base(path) != "lease_vacancy_reason.go" {
			return nil
		}
		for _, m := range hintLiteral.FindAllStringSubmatch(continued.ReplaceAllString(source, ""), -1) {
			format, err := strconv.Unquote(m[1] + m[2])
			if err != nil {
				return err
			}
			hints = append(hints, formatVerb.ReplaceAllString(format, "7"))
		}
		return nil
	})
	slices.Sort(hints)
	if hints = slices.Compact(hints); err != nil || len(hints) < 35 {
		t.Fatalf("got %d hints and error %v, want at least 35", len(hints), err)
	}
	return hints
}

// callsInShell runs a line in a shell whose programs do nothing, and returns the arguments of each call of roundtable.
func callsInShell(t *testing.T, line string) (calls [][]string) {
	const stubs = `PATH=; roundtable() { (IFS='|'; echo "$*" >&3); while read -r _; do :; done; }
		grep() { :; }; curl() { :; }; cleos() { :; }; ssh() { shift; "$@"; }; exec 3>&1; `
	var stderr strings.Builder
	shell := exec.CommandContext(t.Context(), "sh", "-c", stubs+line)
	shell.Dir, shell.Stderr = t.TempDir(), &stderr
	out, err := shell.Output()
	if err != nil || stderr.Len() > 0 {
		t.Errorf("%s: got %v and %q from the shell, want no error", line, err, &stderr)
	}
	for call := range strings.Lines(string(out)) {
		calls = append(calls, strings.Split(strings.TrimSpace(call), "|"))
	}
	return calls
}

func TestEveryHintCanBePasted(t *testing.T) {
	hints := allHints(t)
	for flag, value := range map[string]string{"instance": "testnet", "home": "/srv/bob's chain", "context": "far"} {
		status, _, err := rootCommand().Find([]string{"status"})
		if err = errors.Join(err, status.ParseFlags([]string{"--" + flag, value})); err != nil {
			t.Fatal(err)
		}
		status.SetContext(context.WithValue(t.Context(), machineKey{}, machine{getenv: os.Getenv}))
		for _, hint := range hints {
			line := clusterSelectorOf(status).rewriteAlertText("", hint)
			for _, args := range callsInShell(t, line) {
				cmd, rest, err := rootCommand().Find(args)
				cmd.InitDefaultHelpFlag()
				if err = errors.Join(err, cmd.ParseFlags(rest)); !cmd.Flags().Changed("help") {
					err = errors.Join(err, cmd.ValidateArgs(cmd.Flags().Args()), cmd.ValidateRequiredFlags())
				}
				if err != nil {
					t.Errorf("%s: got %v, want a valid command", line, err)
				}
				if onlyOnHost := flag == "context" && cmd.Flag(flag) == nil; !onlyOnHost && !slices.Contains(args, value) {
					t.Errorf("got %s, want it with --%s %s", line, flag, value)
				}
			}
		}
	}
}

// status --watch edits the hints at every refresh, for days.
func TestEditingAHintKeepsNoMemory(t *testing.T) {
	status, _, err := rootCommand().Find([]string{"status"})
	must(t, err)
	status.SetContext(context.WithValue(t.Context(), machineKey{}, machine{getenv: os.Getenv}))
	liveHeap := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	const refreshes, limit = 500, 4 << 20
	before := liveHeap()
	for range refreshes {
		clusterSelectorOf(status).rewriteAlertText("", "roundtable handoff")
	}
	if grown := liveHeap() - before; grown > limit {
		t.Errorf("after %d refreshes, the heap has grown by %d bytes, want at most %d", refreshes, grown, limit)
	}
}

func TestEveryCommandOfAHintSelectsTheCluster(t *testing.T) {
	n := clusterSelector{flag: "instance", flagArgs: " --instance test", root: rootCommand()}
	for _, word := range []string{" and ", " or ", " then ", ", then ", "; ", " and then run "} {
		hint := "see: roundtable status" + word + "roundtable operations 7"
		want := "see: roundtable status --instance test" + word + "roundtable operations --instance test 7"
		if got := n.rewriteHint(hint); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAHintForAnotherHostGetsNoHome(t *testing.T) {
	n := clusterSelector{flag: "home", flagArgs: " --home /srv/a", root: rootCommand()}
	for hint, want := range map[string]string{
		"roundtable reload": "roundtable reload", "roundtable restart b": "roundtable restart b --home /srv/a",
		"roundtable backup check": "roundtable backup check",
	} {
		if got := n.rewriteAlertText("b", hint); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestDoctorsFixForAnotherHostGetsNoHome(t *testing.T) {
	n := clusterSelector{flag: "home", flagArgs: " --home /srv/a", root: rootCommand()}
	for member, want := range map[string]string{"": "roundtable reload --home /srv/a", "b": "roundtable reload"} {
		checks := []doctor.Check{{Fix: "roundtable reload", OtherMember: member}}
		if n.rewriteFixes(checks); checks[0].Fix != want {
			t.Errorf("other member %q: got %q, want %q", member, checks[0].Fix, want)
		}
	}
}

func TestACommandThatAnAlertQuotesIsNotRewritten(t *testing.T) {
	n := clusterSelector{flag: "context", flagArgs: " --context far", root: rootCommand()}
	const sentences = "job j is failing: try: roundtable handoff m9; then: "
	const command = "roundtable job run j"
	got := n.rewriteAlerts([]wire.Alert{{Text: sentences + command + " --home /a", Command: command + " --home /a"}})
	if want := sentences + command + " --context far"; got[0].Text != want {
		t.Errorf("got %q, want %q", got[0].Text, want)
	}
}
