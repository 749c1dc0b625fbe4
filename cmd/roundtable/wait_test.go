package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
)

// TestWait: each step and each part's result is printed once, and the exit code is the operation's outcome.
func TestWait(t *testing.T) {
	noLeaks(t)
	f := newFakeAPI(t)
	f.answer("POST /cluster/upgrade", http.StatusAccepted, wire.Started{Operation: "70"})
	f.on("GET /cluster/operations/70", exampleUpgrade()...)
	code, out, errs := command("upgrade", "v1.2.3", "--yes", "--wait", "--server", f.URL)
	if code != exit.OK || out != "operation 70 started\nupgrade 70 done: v1.2.3 on b, m10, a in 21.00 s\n" {
		t.Errorf("exit %d: %q", code, out)
	}
	golden(t, "upgrade-progress", errs)

	f.on("GET /cluster/operations/70", failedUpgrade())
	code, _, errs = command("operations", "70", "--follow", "--server", f.URL)
	want := `error: upgrade 70 failed at step "switch": m10: it ended at once: exit code 1; rolled back: m10; done: b` +
		"\ndone: b; rolled back: m10; unchanged: a\nhint: see: roundtable operations 70\n"
	if code != exit.Failed || !strings.HasSuffix(errs, want) || !strings.Contains(errs,
		"m10: failed: it ended at once: exit code 1\n") || !strings.Contains(errs, "m10: back on v1.2.2\n") {
		t.Errorf("exit %d: %s", code, errs)
	}
}

// screen returns the rows that a terminal shows after text, without colors.
func screen(text string) []string {
	rows, row := []string{""}, 0
	for text != "" {
		end := escapes.FindStringIndex(text)
		switch {
		case end != nil && end[0] == 0:
			code := text[2:end[1]]
			switch code[len(code)-1] {
			case 'A':
				up := 0
				_, _ = fmt.Sscan(code[:len(code)-1], &up)
				row -= up
			case 'J':
				rows = rows[:row+1]
				rows[row] = ""
			}
			text = text[end[1]:]
			continue
		case text[0] == '\r':
		case text[0] == '\n':
			if row++; row == len(rows) {
				rows = append(rows, "")
			}
		default:
			rows[row] += text[:1]
		}
		text = text[1:]
	}
	return rows
}

// TestWaitOnATerminal: each member has a redrawn line; finished steps remain.
func TestWaitOnATerminal(t *testing.T) {
	noLeaks(t)
	f := newFakeAPI(t)
	f.answer("POST /cluster/upgrade", http.StatusAccepted, wire.Started{Operation: "70"})
	f.on("GET /cluster/operations/70", exampleUpgrade()...)
	code, shown := newTerminal(t, 24, 80).run(map[string]string{"TERM": "xterm"}, "upgrade", "v1.2.3", "--yes", "--wait", "--server", f.URL)
	if code != exit.OK {
		t.Fatalf("exit %d: %s", code, shown)
	}
	live := "upgrade 70   35 %  switch b: syncing, head 12 slots behind (1 of 3)"
	i := strings.Index(shown, live)
	if i < 0 {
		t.Fatalf("no %q in %q", live, shown)
	}
	now := screen(shown[:i+strings.Index(shown[i:], "\x1b[3A")])
	full, none := strings.Repeat("█", 20), strings.Repeat("░", 20)
	want := []string{
		"  a    " + none + "   0 %  -", "  b    " + strings.Repeat("█", 8) + strings.Repeat("░", 12) +
			"  40 %  syncing, head 12 slots behind", "  m10  " + none + "   0 %  -",
	}
	if d := cmp.Diff(want, now[len(now)-3:]); d != "" {
		t.Errorf("-want +shown\n%s", d)
	}
	if !strings.Contains(shown, "  b    "+full+" 100 %  done") {
		t.Errorf("no member is done: %q", shown)
	}
	golden(t, "upgrade-terminal", strings.Join(screen(shown), "\n"))
}

// TestFollow: without an id, --follow picks the running operation if there is exactly one.
func TestFollow(t *testing.T) {
	noLeaks(t)
	f := newFakeAPI(t)
	list := exampleUpgrade()
	child := exampleOperation()
	child.Parent = "70"
	f.on("GET /cluster/operations", []any{child, list[3], failedUpgrade()})
	f.on("GET /cluster/operations/70", list[3], list[4])
	if code, out, errs := command("operations", "--follow", "--server", f.URL); code != exit.OK || !strings.HasPrefix(out, "upgrade 70 done") {
		t.Errorf("exit %d: %s%s", code, out, errs)
	}
	f.on("GET /cluster/operations", []any{exampleOperation(), list[3]})
	if code, _, errs := command("operations", "-f", "--server", f.URL); code != exit.Usage || !strings.Contains(errs, "123, 70") {
		t.Errorf("exit %d: %s", code, errs)
	}
	f.on("GET /cluster/operations", []any{doneOperation()})
	f.on("GET /cluster/config", wire.ClusterConfig{Rollout: &wire.Rollout{State: "applied"}})
	if code, out, _ := command("operations", "-f", "--server", f.URL); code != exit.OK || out != "no operation is running\n" {
		t.Errorf("exit %d: %s", code, out)
	}
	if code, _, errs := command("operations", "71", "-f", "--server", f.URL); code != exit.Failed {
		t.Errorf("exit %d: %s", code, errs)
	}
	for name, args := range map[string]string{"operation-rolling": "operations 70", "operations-rolling": "operations"} {
		f.on("GET /cluster/operations", []any{child, list[2], failedUpgrade()})
		f.on("GET /cluster/operations/70", failedUpgrade())
		_, out, _ := command(append(strings.Fields(args), "--server", f.URL)...)
		golden(t, name, out)
	}
}

// TestWaitSwitchesMembers: when the polled member dies, the command continues with one that it discovered.
func TestWaitSwitchesMembers(t *testing.T) {
	noLeaks(t)
	f, other := newFakeAPI(t), newFakeAPI(t)
	list := exampleUpgrade()
	f.answer("POST /cluster/upgrade", http.StatusAccepted, wire.Started{Operation: "70"})
	f.on("GET /cluster/members", []wire.Member{{ID: "a", API: f.URL}, {ID: "b", API: other.URL}})
	f.reply["GET /cluster/operations/70"] = func() (int, any) {
		panic(http.ErrAbortHandler) // what a client sees of a manager that is killed
	}
	f.Config.ErrorLog = nil
	other.on("GET /cluster/operations/70", list[2], list[4])
	code, out, errs := command("upgrade", "v1.2.3", "--yes", "--wait", "--server", f.URL)
	if code != exit.OK || !strings.Contains(out, "upgrade 70 done") {
		t.Errorf("exit %d: %s%s", code, out, errs)
	}
	if len(other.requests) < 2 {
		t.Errorf("the other member got %d requests", len(other.requests))
	}
}

// TestOldServer: an operation from a manager that sends no message or percentage is shown by its step.
func TestOldServer(t *testing.T) {
	noLeaks(t)
	old := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode([]map[string]any{
			{"id": "7", "kind": "handoff", "from": "a", "to": "b", "when": "safe", "outcome": "running", "step": "stop", "steps": []any{}},
		})
	}))
	defer old.Close()
	if _, out, _ := command("operations", "--server", old.URL); !strings.Contains(out, "stop") {
		t.Error(out)
	}
}

// TestUpgradePrompt: the prompt describes the upgrade, and nothing is sent without a yes.
func TestUpgradePrompt(t *testing.T) {
	noLeaks(t)
	f := newFakeAPI(t)
	o := exampleOverview()
	o.Members[1].Home = &wire.Home{RunsTag: "v1.2.1"}
	f.on("GET /cluster", o)
	for args, want := range map[string]string{
		"": "Upgrade nodeos on a, b, c of demo from v1.2.2, v1.2.1 to v1.3.0, now, " +
			"one after another, the holder last? [y/N]",
		"--at-block 500 --members b": "Upgrade nodeos on b of demo from v1.2.1 to v1.3.0, at block 500, " +
			"one after another, the holder last? [y/N]",
		"--at-block 500 --hard-fork":    "to v1.3.0, at block 500, all at once; production pauses meanwhile? [y/N]",
		"--feature SAVANNA":             "to v1.3.0, when SAVANNA is activated, one",
		"--row eosio/eosio/global//x=1": "to v1.3.0, when the table matches eosio/eosio/global//x=1, one",
	} {
		tty := newTerminal(t, 24, 200).typed(t, "n\n")
		code, shown := tty.run(nil, append(strings.Fields("upgrade v1.3.0 "+args), "--server", f.URL)...)
		if code != exit.Failed || !strings.Contains(shown, want) || !strings.Contains(shown, "nothing was changed") || f.changed() {
			t.Errorf("%s: exit %d, %d requests: %s", args, code, len(f.requests), shown)
		}
		f.requests = nil
	}
}

// TestInterrupted: after Ctrl-C the command reports that the operation continues, and how to stop it.
func TestInterrupted(t *testing.T) {
	f := newFakeAPI(t)
	f.answer("POST /cluster/handoff", http.StatusAccepted, wire.Started{Operation: "123"})
	polls := 0
	f.reply["GET /cluster/operations/123"] = func() (int, any) {
		if polls++; polls == 2 { // the first answer is shown by now
			if err := syscall.Kill(os.Getpid(), syscall.SIGINT); err != nil {
				t.Error(err)
			}
		}
		return http.StatusOK, exampleOperation()
	}
	code, out, errs := command("handoff", "--wait", "--server", f.URL)
	want := "cluster: demo\n12:00:00.000Z  validate  (leader)\n12:00:00.004Z  await window  a\n12:00:01.204Z  stop  a\n" +
		"handoff 123 continues; check with: roundtable operations 123\nto stop it: roundtable operations cancel 123\n"
	if code != exit.Timeout || out != "operation 123 started\n" || errs != want {
		t.Errorf("exit %d: %q %q", code, out, errs)
	}
}

// TestProgress: a redrawn line shows the step and the elapsed time; finished steps remain.
func TestProgress(t *testing.T) {
	noLeaks(t)
	f := newFakeAPI(t)
	f.answer("POST /cluster/handoff", http.StatusAccepted, wire.Started{Operation: "123"})
	f.on("GET /cluster/operations/123", exampleOperation(), exampleOperation(), doneOperation())
	code, shown := newTerminal(t, 24, 80).run(map[string]string{"TERM": "xterm"}, "handoff", "--wait", "--server", f.URL)
	if code != exit.OK {
		t.Fatalf("exit %d: %s", code, shown)
	}
	if got := len(regexp.MustCompile("\r\x1b\\[J\x1b\\[33mhandoff 123: stop at a\x1b\\[0m  \\d\\.\\d s").FindAllString(shown, -1)); got != 2 {
		t.Errorf("the line was drawn %d times: %q", got, shown)
	}
	// Redrawn lines are overwritten in the end.
	var left []string
	for l := range strings.SplitSeq(strings.TrimSuffix(shown, "\n"), "\n") {
		left = append(left, escapes.ReplaceAllString(l[strings.LastIndex(l, "\r")+1:], ""))
	}
	want := "cluster: demo\noperation 123 started\n12:00:00.000Z  validate  (leader)\n12:00:00.004Z  await window  a\n" +
		"12:00:01.204Z  stop  a\nhandoff 123 done: a -> b in 1.25 s"
	if got := strings.Join(left, "\n"); got != want {
		t.Errorf("left is:\n%s\nwant:\n%s", got, want)
	}
}
