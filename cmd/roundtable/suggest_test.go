package main

import (
	"strings"
	"testing"

	"roundtable/cmd/roundtable/internal/exit"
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
	for word, own := range equivalents {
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
