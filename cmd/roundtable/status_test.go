package main

import (
	"bytes"
	"encoding/json"
	"os"
	"strings"
	"syscall"
	"testing"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/term"
	"roundtable/cmd/roundtable/view"
	"roundtable/fsm"
	"roundtable/internal/hint"
)

// TestCheck: status --check prints exactly one line and exits like a Nagios plugin.
func TestCheck(t *testing.T) {
	noLeaks(t)
	f := newFakeAPI(t)
	unknown := exampleOverview()
	unknown.Production = wire.Production{Verdict: wire.VerdictUnknown, Text: "Production unknown."}
	with := func(list ...wire.Alert) wire.Overview {
		o := exampleOverview()
		o.Alerts = list
		return o
	}
	info, warning, critical := wire.Alert{Code: "maintenance", Severity: wire.Info, Text: "maintenance is on"},
		wire.Alert{Code: "member_down", Severity: wire.Warning, Text: "c | is\nnot alive"},
		wire.Alert{Code: "no_holder", Severity: wire.Critical, Text: "no member may sign"}
	starting := func(list ...wire.Alert) wire.Overview {
		o := with(append(list, wire.Alert{Code: "catching_up", Severity: wire.Info, Text: "catching up"})...)
		o.Standing = wire.StandingCatchingUp
		return o
	}
	outside := func(standing string) wire.Overview {
		o := with(wire.Alert{Code: "no_leader", Severity: wire.Warning, Text: "alone"})
		o.Standing = standing
		return o
	}
	electing := outside(wire.StandingChainOnly)
	electing.Alerts[0].Severity = wire.Info // in its grace period
	for name, tc := range map[string]struct {
		o    wire.Overview
		code int
		line string
	}{
		"healthy": {exampleOverview(), 0,
			"ROUNDTABLE OK - holder a; ours: 7 of 12 signed so far; next window in 2:03 (12:02:06 UTC); missed: 4 of 8,228 slots in the last 24 h"},
		"info":          {with(info), 0, "ROUNDTABLE OK - maintenance is on"},
		"warning":       {with(info, warning), 1, "ROUNDTABLE WARNING - c / is not alive (and 1 more)"},
		"critical":      {with(critical, warning, info), 2, "ROUNDTABLE CRITICAL - no member may sign (and 2 more); " + hint.Runbook},
		"catching up":   {starting(), 3, "ROUNDTABLE UNKNOWN - catching up"},
		"a known fault": {starting(warning), 1, "ROUNDTABLE WARNING - c / is not alive (and 1 more)"},
		"cut off":       {outside(wire.StandingChainOnly), 2, "ROUNDTABLE CRITICAL - alone; " + hint.Runbook},
		"an election":   {electing, 0, "ROUNDTABLE OK - alone"},
		"removed":       {outside(wire.StandingRemoved), 2, "ROUNDTABLE CRITICAL - alone; " + hint.Runbook},
		"no holder":     {noHolderOverview(), 2, "ROUNDTABLE CRITICAL - no member may sign; " + hint.Runbook},
		"no verdict":    {unknown, 3, "ROUNDTABLE UNKNOWN - Production unknown."},
	} {
		f.on("GET /cluster", tc.o)
		code, out, errs := command("status", "--check", "--server", f.URL)
		if code != tc.code || out != tc.line+"\n" || errs != "" {
			t.Errorf("%s: exit %d: %q %q", name, code, out, errs)
		}
		code, out, errs = command("status", "--check", "--server", f.URL, "--output", "json")
		var list []wire.Alert
		if err := json.Unmarshal([]byte(out), &list); err != nil || list == nil || code != tc.code || errs != "" {
			t.Errorf("%s: exit %d, %v: %q %q", name, code, err, out, errs)
		}
	}
	for args, want := range map[string]string{
		"--server 127.0.0.1:1": "ROUNDTABLE UNKNOWN - no manager answered: ",
		"--context nowhere":    "ROUNDTABLE UNKNOWN - no context",
	} {
		if code, out, errs := command(append([]string{"status", "--check"}, strings.Fields(args)...)...); code != 3 ||
			!strings.HasPrefix(out, want) || strings.Count(out, "\n") != 1 || errs != "" {
			t.Errorf("%s: exit %d: %q %q", args, code, out, errs)
		}
	}
}

// TestFullDisk: a command fails if its output cannot be written.
func TestFullDisk(t *testing.T) {
	noLeaks(t)
	f := newFakeAPI(t)
	f.on("GET /cluster/members", exampleMembers())
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	if err != nil {
		t.Skip(err)
	}
	defer full.Close()
	for _, output := range []string{"table", "json", "yaml"} {
		var errs strings.Builder
		m := thisMachine()
		m.stdout, m.stderr = full, &errs
		code := run([]string{"members", "--server", f.URL, "--output", output}, m)
		if code != exit.Failed || !strings.Contains(errs.String(), "no space left") {
			t.Errorf("%s: exit %d: %s", output, code, &errs)
		}
	}
}

// TestInstalledButNotRunning: after a package upgrade, the local manager runs the old version until it is restarted.
func TestInstalledButNotRunning(t *testing.T) {
	o := exampleOverview()
	for i := range o.Members {
		o.Members[i].EntryVersion = fsm.Floor
	}

	defer func(v string) { version = v }(version)
	for now, want := range map[string]int{"dev": 0, "v0.1.0": 0, "v0.2.0": 1} {
		version = now
		if list := alertsOf(o, "/var/lib/roundtable"); len(list) != want {
			t.Errorf("%s: %v", now, list)
		}
	}
	if list := alertsOf(o, ""); len(list) != 0 {
		t.Errorf("%v", list)
	}
	version = "v0.2.0"
	for i := range o.Members {
		o.Members[i].EntryVersion = fsm.Floor - 1
	}
	if list := alertsOf(o, "/var/lib/roundtable"); len(list) != 0 {
		t.Errorf("got %v, want no advice to reload a member that is too old", list)
	}
}

// TestWatch: the screen is redrawn and marked as stale when no member answers. Ctrl-C exits with 0.
func TestWatch(t *testing.T) {
	f := newFakeAPI(t)
	f.on("GET /cluster", exampleOverview())
	tty := newTerminal(t, 24, 80)
	ended := make(chan int, 1)
	shown := ""
	go func() {
		var code int
		code, shown = tty.run(map[string]string{"TERM": "xterm"}, "status", "--watch", "--server", f.URL)
		ended <- code
	}()
	tty.output.await(t, "ok: nothing is wrong")
	f.CloseClientConnections()
	f.Close()
	tty.output.await(t, "s old: no manager answered")
	must(t, syscall.Kill(os.Getpid(), syscall.SIGINT))
	if code := <-ended; code != exit.OK {
		t.Errorf("exit %d: %s", code, shown)
	}
	if n := strings.Count(shown, "\x1b[H\x1b[2J"); n < 2 {
		t.Errorf("the screen was written %d times: %q", n, shown)
	}
	if code, _, errs := command("status", "--watch", "--output", "json"); code != exit.Usage || !strings.Contains(errs, "events --follow") {
		t.Errorf("exit %d: %s", code, errs)
	}
	var plain bytes.Buffer
	if term.Columns(&plain) != 0 || term.Columns(os.NewFile(1<<20, "none")) != 0 {
		t.Error("a writer that is not a terminal has columns")
	}
}

// TestWatchSwitchesMembers: when the watched member dies, the command switches to one that it discovered.
func TestWatchSwitchesMembers(t *testing.T) {
	one, two := newFakeAPI(t), newFakeAPI(t)
	seen := exampleOverview()
	one.on("GET /cluster", seen)
	one.on("GET /cluster/members", []wire.Member{{ID: "a", API: one.URL}, {ID: "b", API: two.URL}})
	seen.Member = "b"
	two.on("GET /cluster", seen)
	tty := newTerminal(t, 24, 80)
	ended := make(chan int, 1)
	go func() {
		code, _ := tty.run(nil, "status", "--watch", "--server", one.URL)
		ended <- code
	}()
	tty.output.await(t, "seen by a")
	one.CloseClientConnections()
	one.Close()
	tty.output.await(t, "no answer from a; switched to b")
	tty.output.await(t, "seen by b")
	must(t, syscall.Kill(os.Getpid(), syscall.SIGINT))
	if code := <-ended; code != exit.OK {
		t.Errorf("exit %d", code)
	}
}

// TestRoundLineWithoutOurBlocks: while an outside node signs our window, the line must not suggest that nothing is
// signed.
func TestRoundLineWithoutOurBlocks(t *testing.T) {
	r := exampleOverview().Round
	r.Current.Signed, r.Current.Missed = 0, 0
	if got := view.RoundLine(r); strings.Contains(got, "signed") || !strings.Contains(got, "now: "+r.Now.Producer) {
		t.Errorf("no slot counted: %s", got)
	}
	r.Current.Missed = 2
	if got := view.RoundLine(r); !strings.Contains(got, "0 of 12 signed so far, 2 missed") {
		t.Errorf("two slots missed: %s", got)
	}
}

func TestStatusShowsAPlannedHandoff(t *testing.T) {
	f := newFakeAPI(t)
	o := exampleOverview()
	o.Handoffs = []wire.Plan{{ID: "handoff-9", To: "b", Due: "2026-11-21T15:00:00Z"}}
	f.on("GET /cluster", o)
	const want = "planned   handoff to b at 2026-11-21 15:00:00Z; to cancel it: roundtable plan rm handoff-9"
	if out := mustRun(t, "status", "--server", f.URL); !strings.Contains(out, want) {
		t.Error(out)
	}
}
