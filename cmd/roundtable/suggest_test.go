package main

import (
	"net/http"
	"strings"
	"testing"

	"roundtable/cmd/roundtable/exit"
)

// TestSuggestions: a mistyped command, or one from another tool, suggests the right one.
func TestSuggestions(t *testing.T) {
	for typed, want := range map[string]string{
		"switchover":    "roundtable handoff",
		"failover":      "roundtable handoff",
		"handof":        "roundtable handoff",
		"pause":         "roundtable maintenance on",
		"resume":        "roundtable maintenance off",
		"ps":            "roundtable members",
		"log":           "roundtable logs",
		"statsu":        "roundtable status",
		"members lst":   "roundtable members list",
		"members shwo":  "roundtable members show",
		"config sett":   "roundtable config set",
		"backup creat":  "roundtable backup create",
		"context switc": "--help",
		"frobnicate":    "roundtable --help",
	} {
		code, out, errs := command(strings.Fields(typed)...)
		if code != exit.Usage || out != "" || !strings.Contains(errs, "error: unknown command") || !strings.Contains(errs, want) {
			t.Errorf("%s: exit %d: %s%s, want %s", typed, code, out, errs, want)
		}
	}
	for word, own := range commandEquivalents {
		root := rootCommand()
		c, rest, err := root.Find(strings.Fields(own))
		if err != nil || c == root || c.Args != nil && c.HasSubCommands() && c.Args(c, rest) != nil {
			t.Errorf("%s leads to %q, which is not a command", word, own)
		}
		if c, _, err := root.Find([]string{word}); err == nil && c != root {
			t.Errorf("%s is a command of its own", word)
		}
	}
}

func TestAMistypedCommandIsReportedBeforeItsFlags(t *testing.T) {
	for typed, want := range map[string]string{
		"statsu --server URL":     "did you mean: roundtable status",
		"--server URL statsu":     "did you mean: roundtable status",
		"switchover m2 -y --wait": "did you mean: roundtable handoff",
		"backup creat --home=DIR": "did you mean: roundtable backup create",
		"members remvoe m2 --yes": "did you mean: roundtable members remove",
		"version finalize --yes":  "did you mean: roundtable cluster-version finalize",
		"status --sever URL":      "unknown flag: --sever",
		"handoff m2 --wiat":       "unknown flag: --wiat",
		"operations 7 --wiat":     "unknown flag: --wiat",
		"history --lines many":    "invalid argument",
	} {
		if code, _, errs := command(strings.Fields(typed)...); code != exit.Usage || !strings.Contains(errs, want) {
			t.Errorf("%s: exit %d: %s, want %s", typed, code, errs, want)
		}
	}
}

// TestWordsWithTwoMeanings: the wrong reading of a word leads to the right command, and sends nothing.
func TestWordsWithTwoMeanings(t *testing.T) {
	f := newFakeAPI(t)
	t.Setenv("ROUNDTABLE_SERVER", f.URL)
	const finalize = "did you mean: roundtable cluster-version finalize"
	for typed, want := range map[string]string{
		"upgrade finalize --yes":     finalize,
		"finalize":                   finalize,
		"finalizer finalize":         finalize,
		"version finalize":           finalize,
		"upgrade cancel 7":           "roundtable operations cancel",
		"config reload":              "did you mean: roundtable reload",
		"config set log.level=debug": "each member's config.toml",
		"config set lease.slots=6":   "the cluster's setting is slots",
	} {
		if code, _, errs := command(strings.Fields(typed)...); code != exit.Usage || !strings.Contains(errs, want) {
			t.Errorf("%s: exit %d: %s, want %s", typed, code, errs, want)
		}
	}
	for _, r := range f.requests {
		if r.Method != http.MethodGet {
			t.Errorf("sent %s %s", r.Method, r.URL)
		}
	}
}

// TestListAndShow: every collection has list and show, and the older spellings still work.
func TestListAndShow(t *testing.T) {
	for _, args := range []string{
		"members list", "members ls", "members show m1", "member show m1", "operations list", "operations show 563",
		"operations 563", "operation 563",
		"config show", "config list", "config get slots", "token list", "tokens show alice", "backup list", "backups show x",
		"plan list", "plans show x",
		"context list", "context show", "certificate show", "lease show", "round show", "raft show", "status show", "history list",
	} {
		c, rest, err := rootCommand().Find(strings.Fields(args))
		if err == nil {
			err = c.ValidateArgs(rest)
		}
		if err != nil || !c.Runnable() {
			t.Errorf("%s: %v", args, err)
		}
	}
}
