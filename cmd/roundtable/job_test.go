package main

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
	"roundtable/fsm"
)

const hostile = "an\x1b[31m escape\nand a line"

func jobResult(firing uint64, outcome fsm.JobOutcome, message string) wire.JobResult {
	return wire.JobResult{
		Firing: firing, Trigger: fsm.TriggerManual, Request: 100 + firing, Outcome: outcome, Runner: "b", Attempts: 1,
		Ended: "2026-11-21T11:59:00.000Z", Took: 1500, Message: message,
	}
}

func actionJob() wire.Job {
	done := jobResult(7, fsm.JobDone, strings.Repeat("ab", 32))
	done.Block = 1000150
	return wire.Job{
		ID: "claim", Kind: fsm.JobAction, Status: wire.JobIdle, Schedule: "24h1s after a success", Actor: "token:alice",
		Definition: wire.JobDefinition{
			After: "24h1s", Holder: true, Timeout: "10m", Retries: 3, Backoff: "5s",
			Action: &wire.JobAction{
				Account: "eosio", Name: "claimrewards", Permission: "alice@claim", KeyFile: "claim.key",
				Data: json.RawMessage(`{"owner":"alice"}`), NotYet: []string{"already claimed"},
			},
		},
		Next: "2026-11-22T11:59:01.000Z", Succeeded: done.Ended, Counts: wire.JobCounts{Done: 7},
		Results: []wire.JobResult{done},
	}
}

// rangeJob has everything that can go wrong.
func rangeJob() wire.Job {
	const started = "2026-11-21T11:59:30.000Z"
	return wire.Job{
		ID: "index", Kind: fsm.JobCommand, Status: wire.JobRunning, Schedule: "every 120 blocks",
		Definition: wire.JobDefinition{
			EveryBlocks: 120, CatchUp: true, Timeout: "1h", Stall: "10m", Backoff: "5s", Space: 2e9, Keep: "30d",
			Program: true, Range: &wire.JobRange{From: 1, Piece: 1000, Parallel: 2},
		},
		FromFile: true, Members: []string{"a", "b"}, Outdated: []string{"c"},
		Unconfined: []wire.UnconfinedMember{{Member: "b", Reason: "the kernel has no Landlock"}},
		Refused:    []wire.RefusedJobFile{{Member: "d", File: "index.toml", Problem: "line 1: evrey: unknown key"}},
		NextBlock:  1000320, Waits: "a is the holder", Queued: 1, Cursor: 4200, State: json.RawMessage(`{"rows":9}`),
		Firing: &wire.JobFiring{
			Number: 3, Trigger: fsm.TriggerSchedule, Started: started, From: 4001, To: 9000, Attempts: 2,
			Message: hostile,
			Running: []wire.JobAttempt{{
				ID: 88, Member: "b", Started: started, Advanced: "2026-11-21T11:59:58.000Z",
				From: 4001, To: 5000, Cursor: 4200,
			}},
		},
		Counts: wire.JobCounts{Done: 1, Failed: 1, Dropped: 2}, Failures: 1, Items: 2, ItemsSize: 3e6,
		Results: []wire.JobResult{jobResult(2, fsm.JobFailed, hostile), jobResult(1, fsm.JobDone, "")},
	}
}

func refusal(code, message, hint string) string {
	return `{"error":{"code":"` + code + `","message":"` + message + `","hint":"` + hint + `"}}`
}

// TestJobCommands: records the request and output of each job command.
func TestJobCommands(t *testing.T) {
	noLeaks(t)
	f := newFakeAPI(t)
	s := &transcript{t: t, server: f}
	orphan := wire.Job{
		ID: "old", Kind: fsm.JobWorker, Status: wire.JobOrphaned, Schedule: "on request", FromFile: true,
		Definition: wire.JobDefinition{Needs: "old", Timeout: "10m", Backoff: "5s"},
	}
	f.on("GET /cluster/jobs", wire.JobList{}, wire.JobList{
		Jobs: []wire.Job{actionJob(), rangeJob(), orphan}, Refused: rangeJob().Refused,
	})
	f.on("GET /cluster/jobs/claim", actionJob())
	f.on("GET /cluster/jobs/index", rangeJob())
	f.on("GET /cluster/jobs/old", orphan)
	f.on("GET /cluster/jobs/claim/items", []wire.JobItem{})
	f.on("GET /cluster/jobs/index/items", []wire.JobItem{
		{Place: "a.bin", Member: "b", Size: 3e6, From: 1, To: 1000, Created: "2026-11-21T11:00:00.000Z"},
		{Place: hostile, Expires: "2026-11-21T11:00:00.000Z", Failures: 2, Problem: "exit status 1"},
	})
	f.on("GET /cluster/workers", []wire.RemoteWorker{}, []wire.RemoteWorker{{
		Name: "w1", Can: []string{"index", "old"}, Actor: "token:w1", Via: "a", Seen: "2026-11-21T11:59:40.000Z",
		Working: []string{"index"},
	}})
	output := wire.JobLog{Member: "b", Firing: 2, Attempt: 80, Text: hostile + "\r\n"}
	silent := wire.JobLog{Member: "c", Problem: "it does not answer"}
	f.on("GET /cluster/jobs/index/logs", []wire.JobLog{output, {Member: "a", Firing: 1, Text: "older"}, silent})
	f.on("GET /cluster/jobs/index/logs?firing=9", []wire.JobLog{})
	f.on("GET /cluster/jobs/index/logs?attempt=5&member=c", []wire.JobLog{silent})
	off := actionJob()
	off.Disabled = true
	f.on("PATCH /cluster/jobs/claim", wire.JobSet{Job: off}, wire.JobSet{Job: actionJob()})
	f.answer("DELETE /cluster/jobs/index", http.StatusConflict, refusal("job.in_use", "it has 2 items", "add --force"))
	f.on("DELETE /cluster/jobs/index?force=true", wire.Removed{Index: 9, ID: "index"})
	for line := range strings.SplitSeq(`list,ls,show claim,show index,show old,show,items claim,items index,`+
		`workers,workers,logs index,logs index --firing 9,logs index --member c --attempt 5,disable claim,`+
		`enable claim,remove index,remove index --yes,rm index --yes --force -o json`, ",") {
		s.run("job " + line)
	}
	golden(t, "jobs", s.text.String())
	if strings.Contains(s.text.String(), "\x1b") {
		t.Error("an escape sequence reached the terminal")
	}
}

func TestJobAdd(t *testing.T) {
	noLeaks(t)
	f := newFakeAPI(t)
	f.answer("POST /cluster/jobs", http.StatusCreated, wire.JobSet{Job: actionJob()})
	dir := t.TempDir()
	file := func(name, text string) string { return writeFile(t, dir+"/"+name, text) }
	const added = "job claim: action eosio::claimrewards, 24h1s after a success; next run: in "
	for _, c := range []struct {
		args, stdin, sent, want string
		code                    int
	}{
		{file("claim.toml", "[worker]"), "", `{"id":"claim","toml":"[worker]"}`, added, exit.OK},
		{file("A.toml", "\xff\xfe#\x00\xe9\x00") + " --name a", "", `{"id":"a","toml":"#é"}`, added, exit.OK},
		{"- --name a", "\ufeff[worker]", `{"id":"a","toml":"[worker]"}`, added, exit.OK},
		{"-", "[worker]", "", "needs --name", exit.Usage},
		{"- --name a --token-file -", "", "", "cannot both come from stdin", exit.Usage},
		{"- --name a", " \n", "", "stdin is empty", exit.Failed},
		{dir + "/A.toml", "", "", `"A" is not a valid name`, exit.Usage},
		{dir + "/missing.toml", "", "", "no such file", exit.Failed},
		{dir + " --name a", "", "", "is a directory", exit.Failed},
		{file("comment.toml", "# caf\xe9"), "", `{"id":"comment","toml":"# caf?"}`, added, exit.OK},
		{file("latin.toml", "a = 'caf\xe9'"), "", "", "latin.toml:1:9: found the byte 0xE9, which is not UTF-8", exit.Failed},
		{file("big.toml", strings.Repeat("#", maxJobFileSize+1)), "", "", "larger than 64 KiB", exit.Failed},
	} {
		f.bodies = nil
		code, out, errs := commandWithInput(c.stdin, strings.Fields("job add --server "+f.URL+" "+c.args)...)
		if sent := strings.TrimSpace(strings.Join(f.bodies, "")); code != c.code || sent != c.sent ||
			!strings.Contains(out+errs, c.want) {
			t.Errorf("%s: sent %s, exit %d: %s%s", c.args, sent, code, out, errs)
		}
	}
	f.answer("POST /cluster/jobs", http.StatusConflict, refusal("job.program", "no programs", fsm.ErrJobProgram.Hint))
	code, _, errs := command("job", "add", file("x.toml", "[command]"), "--server", f.URL)
	if code != exit.Failed || !strings.Contains(errs, "hint: copy its file to jobs.d") {
		t.Errorf("exit %d: %s", code, errs)
	}
}

// TestJobRun: the exit code is 0 only for a success of the very firing that was requested.
func TestJobRun(t *testing.T) {
	noLeaks(t)
	timeOutByRequests(t)
	defer func(n int) { maxMissedPolls = n }(maxMissedPolls)
	maxMissedPolls = 2
	f := newFakeAPI(t)
	s := &transcript{t: t, server: f}
	f.answer("POST /cluster/jobs/claim/run", http.StatusAccepted, wire.JobRun{Job: "claim", Request: 108})
	f.answer("POST /cluster/jobs/claim/redo", http.StatusAccepted, wire.JobRun{Job: "claim", Request: 108})
	queued, running, off := actionJob(), actionJob(), actionJob()
	queued.Queued, queued.Waits, off.Disabled = 1, "no standby is fit", true
	running.Firing = &wire.JobFiring{Number: 8, Trigger: fsm.TriggerManual, Running: []wire.JobAttempt{{Member: "b"}}}
	ended := func(outcome fsm.JobOutcome, message string) wire.Job {
		j := actionJob()
		j.Results = []wire.JobResult{jobResult(9, fsm.JobDone, "another"), jobResult(8, outcome, message)}
		return j
	}
	run := func(line string, states ...any) {
		f.on("GET /cluster/jobs/claim", states...)
		s.run("job " + line)
	}
	run("run claim", actionJob(), queued, queued, running, running, ended(fsm.JobDone, ""))
	run("run claim --wait", ended(fsm.JobFailed, hostile))
	run("run claim -o json", ended(fsm.JobSkipped, "no new irreversible block"))
	run("run claim", ended(fsm.JobUnknown, "no node answered"))
	run("run claim", actionJob())
	run("run claim", off)
	run("run claim --no-wait", queued)
	run("run claim --no-wait --wait", queued)
	run("redo claim --from 5 --to 9", ended(fsm.JobDone, ""))
	run("redo claim --from 5", queued)
	run("redo claim --from 9 --to 5", queued)
	f.answer("GET /cluster/jobs/claim", http.StatusNotFound, refusal("job.unknown", "no such job", ""))
	s.run("job run claim")
	golden(t, "job-run", s.text.String())

	f.on("GET /cluster/jobs/claim", queued)
	code, out, errs := command("job", "run", "claim", "--timeout", "200ms", "--server", f.URL)
	if code != exit.Timeout || out != "" || !strings.Contains(errs, "roundtable job show claim") {
		t.Errorf("exit %d: %s%s", code, out, errs)
	}
}

func TestWorkerToken(t *testing.T) {
	f := newFakeAPI(t)
	f.answer("POST /cluster/tokens", http.StatusCreated, `{"id":"abc","name":"w1","role":"worker","token":"rt1_abc_x"}`)
	if out := mustRun(t, "token", "create", "w1", "--role", "worker", "--server", f.URL); out != "rt1_abc_x\n" ||
		!strings.Contains(f.bodies[len(f.bodies)-1], `"role":"worker"`) {
		t.Errorf("sent %q, printed %q", f.bodies, out)
	}
}
