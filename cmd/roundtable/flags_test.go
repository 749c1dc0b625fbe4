package main

import (
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
)

func TestRetriesAndCatchUpOfAPlan(t *testing.T) {
	f := newFakeAPI(t)
	f.on("POST /cluster/plans", wire.PlanSet{})
	mustRun(t, "plan", "add", "p", "--every", "1d", "--server", f.URL, "--retries", "2", "--catch-up")
	if sent := f.bodies[len(f.bodies)-1]; !strings.Contains(sent, `"tries":2`) || !strings.Contains(sent, `"catch up"`) {
		t.Errorf("got %s, want 2 tries and to catch up", sent)
	}
}

func TestLimitIsADuration(t *testing.T) {
	for _, c := range commands(rootCommand()) {
		if f := c.Flag("limit"); f != nil {
			if _, ok := f.Annotations[durationFlag]; !ok {
				t.Errorf("%s --limit is not a duration", c.CommandPath())
			}
		}
	}
	f := newFakeAPI(t)
	f.on("GET /cluster/history", []wire.Event{{Index: 2, Text: "newer"}, {Index: 1, Text: "older"}})
	for _, flag := range []string{"--lines", "-n"} {
		out := mustRun(t, "history", flag, "1", "--server", f.URL)
		if !strings.Contains(out, "newer") || strings.Contains(out, "older") {
			t.Errorf("history %s 1:\n%s", flag, out)
		}
	}
}

func TestAnEmptyValueIsNotTakenForAll(t *testing.T) {
	for _, args := range [][]string{
		{"maintenance", "on", ""},
		{"maintenance", "off", " "},
		{"maintenance", "on", "--member", ""},
		{"maintenance", "on", "b", "--for", ""},
		{"handoff", ""},
		{"handoff", "--to="},
		{"handoff", "b", "--at", ""},
		{"restart", "", "--rolling"},
		{"leader", "transfer", "--to", ""},
		{"upgrade", "v2", "--yes", "--members", ""},
		{"upgrade", "v2", "--yes", "--members", ","},
		{"upgrade", "v2", "--yes", "--feature", ""},
		{"upgrade", "v2", "--yes", "--sha256", ""},
		{"backup", "restore", "b1", "--yes", "--member", ""},
		{"token", "create", "bob", "--role", "read", "--ttl", ""},
		{"rollout", "--context", ""},
		{"job", "run", ""},
		{"certificate", "renew", "--home", ""},
	} {
		f := newFakeAPI(t)
		code, _, errs := command(append(args, "--server", f.URL)...)
		if code != exit.Usage || !strings.Contains(errs, " is empty") || f.changed() {
			t.Errorf("%q: got exit code %d and %q, want a usage error and no request", args, code, errs)
		}
	}
	f := newFakeAPI(t)
	f.on("POST /cluster/maintenance", wire.MaintenanceSet{On: true})
	mustRun(t, "maintenance", "on", "--token", "", "--server", f.URL)
}

func TestAnEmptyValueIsLeftOutWhereThatIsHarmless(t *testing.T) {
	for _, args := range [][]string{
		{"backup", "create", "--member", "", "--repository", ""},
		{"backup", "verify", "b1", "--member", ""},
		{"backup", "list", "--kind", "", "--member", ""},
		{"job", "logs", "pay", "--member", ""},
		{"events", "--kind", ""},
		{"logs", "b", "--level", ""},
		{"status", "--context", ""},
		{"plan", "add", "nightly", "--every", "1d", "--cron", ""},
	} {
		f := newFakeAPI(t)
		if _, _, errs := command(append(args, "--server", f.URL)...); strings.Contains(errs, " is empty") {
			t.Errorf("%q: got %q, want no complaint about the value", args, errs)
		}
	}
	if _, _, errs := command("drill", "nonsense", "--nodeos", "", "--json", ""); strings.Contains(errs, " is empty") {
		t.Errorf("drill: got %q, want no complaint about the value", errs)
	}
}

func TestAnUpgradeAtBlockZeroDoesNotStartNow(t *testing.T) {
	f := newFakeAPI(t)
	if code, _, errs := command("upgrade", "v2", "--yes", "--at-block", "0", "--server", f.URL); code != exit.Usage || f.changed() {
		t.Errorf("got exit code %d and %q, want a usage error and no request", code, errs)
	}
}
