package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"roundtable/api/wire"
	"roundtable/cluster"
	"roundtable/cmd/roundtable/exit"
	"roundtable/fsm"
	"roundtable/internal/hint"
)

func TestTables(t *testing.T) {
	noLeaks(t)
	f := newFakeAPI(t)
	f.on("GET /cluster/members", exampleMembers())
	raft := wire.RaftStatus{ID: "a", State: "leader", Term: 3, Leader: "a", LastIndex: 71, CommitIndex: 70,
		AppliedIndex: 70, LogBytes: 3 << 20,
		Peers: []wire.RaftPeer{{ID: "a", Address: "a:9070", Suffrage: "voter", Alive: true, AppliedIndex: 70},
			{ID: "b", Address: "b:9070", Suffrage: "nonvoter"}}}
	f.on("GET /cluster/raft", raft)
	f.on("GET /cluster/raft?all=true", []wire.RaftAll{{Member: "a", Raft: &raft}, {Member: "b", Error: "connection refused"}})
	lease := exampleOverview().Lease
	lease.Candidates = []wire.Candidate{
		{Member: "a", Fit: true}, {Member: "b", Fit: true}, {Member: "w", Reason: "is a witness: it has no node"},
	}
	lease.Past = []wire.PastLease{
		{Epoch: 4, Holder: "b", First: 1709990000, FirstAt: "2026-11-21T10:36:40.000Z", Last: 1709998999, Released: true},
		{Epoch: 3, Holder: "a", First: 1709980000, Last: 1709989000},
	}
	f.on("GET /cluster/lease", lease)
	round := exampleOverview().Round
	round.Hours = []wire.Total{
		{
			At: "2026-11-21T11:00:00.000Z", Due: 343, Signed: 343,
		}, {At: "2026-11-21T02:00:00.000Z", Due: 343, Signed: 339, Missed: 4}, {At: "2026-11-20T01:00:00.000Z", Due: 343, Signed: 343},
	}
	f.on("GET /cluster/round", round)
	done := doneOperation()
	done.ID = "99"
	f.on("GET /cluster/operations", []wire.Operation{exampleOperation(), done})
	f.on("GET /cluster/operations/123", exampleOperation())

	f.on("GET /cluster/history", []json.RawMessage{
		json.RawMessage(`{"index":70,"at":"2026-11-21T12:00:00.000Z","kind":"lease.granted","by":"a","subject":"b","text":"epoch 5","new_field":1}`),
		json.RawMessage(`{"index":69,"kind":"operation.done"}`),
		json.RawMessage(`{"index":68,"kind":"lease.released","subject":"a"}`),
		json.RawMessage(`{"index":3,"kind":"lease.granted","subject":"a"}`),
	})
	f.on("GET /cluster/history?incidents=true", []wire.Event{
		{
			Index: 72, At: "2026-11-21T11:00:10.000Z", Kind: "lease.granted", Subject: "b",
			Text: "failover from a to b: not heard since 11:00:07 UTC; 4 slots missed", Since: "2026-11-21T11:00:07.000Z",
			Until: "2026-11-21T11:00:10.000Z",
		},
		{Index: 60, At: "2026-11-21T02:00:30.000Z", Kind: "quorum.lost", Text: "nobody could sign: no majority",
			Since: "2026-11-21T02:00:00.000Z", Until: "2026-11-21T02:01:10.000Z",
			Outage: &wire.Outage{Also: []string{"no member could take over"}}},
	})
	f.on("GET /cluster/report?month=2026-10", exampleReport())
	for name, args := range map[string]string{
		"report": "report --month 2026-10", "history": "history", "history-incidents": "history --incidents --since 12h",
		"history-kind": "history --kind lease --lines 2", "history-kind-json": "history --kind lease.granted --output json",
		"members": "members", "raft": "raft", "raft-all": "raft --all", "lease": "lease",
		"round": "round", "round-hours": "round --hours", "round-days": "round --days",
		"round-yaml": "round --output yaml", "round-json": "round --output json",
		"operations": "operations", "operation": "operations 123",
	} {
		t.Run(name, func(t *testing.T) {
			code, out, errs := command(append(strings.Fields(args), "--server", f.URL)...)
			isCut := name == "history-kind" || name == "round-hours"
			if code != exit.OK || (errs != "") != isCut {
				t.Fatalf("exit %d: %s", code, errs)
			}
			golden(t, name, out)
		})
	}
	for name, o := range map[string]wire.Overview{"status": exampleOverview(), "status-troubled": troubledOverview(),
		"status-empty": {Alarms: []string{}}, "status-nobody": noHolderOverview()} {
		t.Run(name, func(t *testing.T) {
			f.on("GET /cluster", o)
			code, out, errs := command("status", "--server", f.URL)
			if code != exit.OK || errs != "" {
				t.Fatalf("exit %d: %s", code, errs)
			}
			if lines := strings.Count(out, "\n"); lines > 24 {
				t.Errorf("%d lines are more than a screen", lines)
			}
			golden(t, name, out)
		})
	}
}

func TestExitCodes(t *testing.T) {
	noLeaks(t)
	f := newFakeAPI(t)
	f.answer("POST /cluster/handoff", http.StatusConflict,
		`{"error":{"code":"member.unknown","message":"no such member: \"z\"","hint":"list the members with: roundtable members"}}`)
	f.answer("GET /cluster", http.StatusServiceUnavailable,
		`{"error":{"code":"closing","message":"cluster is closed","hint":"ask another member"}}`)
	f.answer("GET /cluster/lease", http.StatusBadGateway, `<html>a proxy</html>`)
	f.on("GET /cluster/round", `not JSON`)
	f.on("GET /health/live", "ok\n")
	f.answer("GET /health/holder", http.StatusServiceUnavailable, "this member does not hold the lease\n")
	for _, tc := range []struct {
		args    string
		code    int
		message string
		hint    string
	}{
		{"version", exit.OK, "", ""},
		{"--help", exit.OK, "", ""},
		{"handoff --to z", exit.Failed, `no such member: "z" [member.unknown]`, "roundtable members"},
		{"status", exit.Failed, "cluster is closed", "another member"},
		{"lease", exit.Failed, "502", "manager"},
		{"round", exit.Failed, "cannot decode", "version"},
		{"operations 999", exit.Failed, "nothing at this path", "GET /cluster"},
		{"healthcheck", exit.OK, "", ""},
		{"health --role holder", exit.Failed, "not holder: this member does not hold", ""},
		{"health --role happy", exit.Usage, `"happy" is not a valid role`, "live, ready"},
		{"status --server http://127.0.0.1:1", exit.Unreachable, "no manager answered", "--server"},
		{"status --server ftp://x", exit.Usage, "is not the URL", "https://m1"},
		{"status --ca /nowhere", exit.Usage, "/nowhere", "--ca"},
		{"status --color pink", exit.Usage, "auto, always or never", ""},
		{"status --output xml", exit.Usage, "table, json or yaml", ""},
		{"status now", exit.Usage, `unknown command "now"`, "roundtable status --help"},
		{"status --frobnicate", exit.Usage, "unknown flag: --frobnicate", "roundtable status --help"},
		{"frobnicate", exit.Usage, `unknown command "frobnicate"`, "roundtable --help"},
		{"handoff --when later", exit.Usage, `"later"`, "safe waits"},
		{"handoff b --to c", exit.Usage, `"b" and --to "c"`, "specify the member once"},
		{"handoff b c", exit.Usage, "at most 1 arg", "roundtable handoff --help"},
		{"handoff --timeout 0s", exit.Usage, "--timeout must be more", "30s"},
		{"report --month 10", exit.Usage, `"10" is not a month`, "--month 2026-12"},
		{"history --lines 0", exit.Usage, "--lines", ""},
		{"drill mix kill-holdr", exit.Usage, `no scenario "kill-holdr"`, "kill-holder"},
		{"drill mix --runs 0", exit.Usage, "--runs 0", ""},
		{"drill mix --runs 5 --only 6", exit.Usage, "--only 6 is outside the 5 runs", "--seed"},
		{"drill mix --longest -1s", exit.Usage, "-1s", "5s"},
		{"drill report /nowhere", exit.Failed, "/nowhere", ""},
		{"drill report testdata/history-kind-json.golden", exit.Failed, "was the file written by --json?", ""},
	} {
		t.Run(tc.args, func(t *testing.T) {
			t.Setenv("ROUNDTABLE_SERVER", f.URL)
			code, out, errs := command(strings.Fields(tc.args)...)
			if code != tc.code || !strings.Contains(errs, tc.message) || !strings.Contains(errs, tc.hint) {
				t.Errorf("exit %d, want %d; %q and hint %q in %q", code, tc.code, tc.message, tc.hint, errs)
			}
			errs = strings.TrimPrefix(errs, "cluster: unknown\n") // this server refuses GET /cluster
			if tc.code != exit.OK && (out != "" || !strings.HasPrefix(errs, "error: ")) {
				t.Errorf("stdout %q, stderr %q", out, errs)
			}
			if tc.hint != "" && !strings.Contains(errs, "\nhint: ") {
				t.Errorf("no hint in %q", errs)
			}
		})
	}
}

func TestHandoffWait(t *testing.T) {
	noLeaks(t)
	timeOutByRequests(t)
	f := newFakeAPI(t)
	f.answer("POST /cluster/handoff", http.StatusAccepted, wire.Started{Operation: "123"})
	t.Run("done", func(t *testing.T) {
		f.on("GET /cluster/operations/123", exampleOperation(), exampleOperation(), doneOperation())
		code, out, errs := command("handoff", "--wait", "--server", f.URL)
		if code != exit.OK || out != "operation 123 started\nhandoff 123 done: a -> b in 1.25 s\n" {
			t.Errorf("exit %d: %q", code, out)
		}
		golden(t, "handoff-progress", strings.ReplaceAll(errs, f.URL, "URL"))
	})
	t.Run("done, for a program", func(t *testing.T) {
		f.on("GET /cluster/operations/123", doneOperation())
		code, out, _ := command("handoff", "--wait", "--output", "json", "--server", f.URL)
		var o wire.Operation
		if err := json.Unmarshal([]byte(out), &o); code != exit.OK || err != nil || o.Outcome != fsm.Done {
			t.Errorf("exit %d, %v: %q", code, err, out)
		}
	})
	t.Run("failed", func(t *testing.T) {
		o := doneOperation()
		o.Outcome, o.Reason = fsm.Failed, "b did not produce"
		f.on("GET /cluster/operations/123", o)
		code, _, errs := command("handoff", "--wait", "--server", f.URL)
		if code != exit.Failed || !strings.Contains(errs, `error: handoff 123 failed at step "stop": b did not produce`) ||
			!strings.Contains(errs, "hint: ") {
			t.Errorf("exit %d: %s", code, errs)
		}
	})
	t.Run("still running", func(t *testing.T) {
		f.on("GET /cluster/operations/123", exampleOperation())
		code, _, errs := command("handoff", "--wait", "--timeout", "500ms", "--server", f.URL)
		if code != exit.Timeout || !strings.Contains(errs, "handoff 123 has not ended within 500ms: stop at a") ||
			!strings.Contains(errs, "hint: check with") {
			t.Errorf("exit %d: %s", code, errs)
		}
	})
	t.Run("lost", func(t *testing.T) {
		f.answer("GET /cluster/operations/123", http.StatusServiceUnavailable, `{"error":{"code":"closing","message":"cluster is closed"}}`)
		code, _, errs := command("handoff", "--wait", "--timeout", "500ms", "--server", f.URL)
		if code != exit.Timeout || !strings.Contains(errs, "operation 123 has not ended within 500ms: cluster is closed") {
			t.Errorf("exit %d: %s", code, errs)
		}
	})
}

func TestYAML(t *testing.T) {
	got, err := toYAML([]byte(`{"b":"true","a":[1,{"x":"- y: z"}],"n":null,"f":0.5,"s":"12","empty":[],"line":"a\nb"}`))
	want := "b: \"true\"\na:\n  - 1\n  - x: '- y: z'\nn: null\nf: 0.5\ns: \"12\"\nempty: []\nline: |-\n  a\n  b\n"
	if err != nil || string(got) != want {
		t.Errorf("%v\n%s", err, cmp.Diff(want, string(got)))
	}
}

func TestReport(t *testing.T) {
	for _, tc := range []struct {
		err  error
		code int
		want string
	}{
		{nil, exit.OK, ""},
		{errors.New("x"), exit.Failed, "error: x\n"},
		{fmt.Errorf("manager: %w", &cluster.ConfigError{Message: "no CA", Hint: "set one"}), exit.Failed, "error: manager: no CA\nhint: set one\n"},
		{fmt.Errorf("a: %w: c", hint.New("b", "fix b")), exit.Failed, "error: a: b: c\nhint: fix b\n"},
		{errors.Join(hint.New("a", "fix a"), hint.New("b", "fix b")), exit.Failed, "error: a\nb\nhint: fix a; fix b\n"},
		{fmt.Errorf("handoff: %w", exit.New(exit.Timeout, "late", "wait")), exit.Timeout, "error: handoff: late\nhint: wait\n"},
	} {
		var b bytes.Buffer
		if code := report(tc.err, &b, clusterSelector{}); code != tc.code || b.String() != tc.want {
			t.Errorf("%v: exit %d, %q", tc.err, code, b.String())
		}
	}
}

// TestConfigProblems: a start with an invalid configuration lists every problem with its hint, and starts nothing.
func TestConfigProblems(t *testing.T) {
	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, "config.toml"), "[lease]\nslotz = 4\n[nodes]\n")
	code, out, errs := command("run", "--home", dir)
	want := fmt.Sprintf("error: %[1]s: lease.slotz: unknown key\nhint: did you mean lease.slots?\nerror: %[1]s: "+
		"nodes: unknown key\nhint: did you mean [node]?", filepath.Join(dir, "config.toml"))
	if code != exit.Failed || out != "" || !strings.HasPrefix(errs, want) {
		t.Errorf("exit %d: %q, want %q", code, errs, want)
	}
}

func exampleReport() wire.SlotReport {
	return wire.SlotReport{
		Cluster: "eos", Producers: []string{"alice", "bob"}, From: "2026-10-01", To: "2026-10-31",
		Due: 255_084, Signed: 255_020, Missed: 64, Minor: 3, Percent: new(99.974),
		Uncounted: []wire.Uncounted{{Since: "2026-10-20T10:00:00.000Z", Until: "2026-10-20T10:00:06.000Z"}},
		Outages: []wire.Outage{{
			Since: "2026-10-14T03:12:05.000Z", Until: "2026-10-14T03:20:35.000Z", FirstSlot: 1000, LastSlot: 2019, Missed: 59,
			Times: 2, Accounts: []string{"alice", "bob"}, Text: "the cluster had lost the chain", Detail: "no peers",
			Also: []string{"nodeos paused for lack of votes"},
		}, {
			Since: "2026-10-31T23:59:59.000Z", Until: "2026-11-01T00:00:01.000Z", FirstSlot: 9000, LastSlot: 9003, Missed: 4,
			Times: 1, Accounts: []string{"bob"}, Text: "failover from a to b",
		}},
	}
}
