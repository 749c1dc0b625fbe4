package page_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/fsm"
)

func someJobs() *wire.JobList {
	result := func(outcome fsm.JobOutcome, age time.Duration, runner, message string) []wire.JobResult {
		return []wire.JobResult{
			{Firing: 3, Outcome: outcome, Ended: ago(age), Runner: runner, Message: message},
			{Firing: 2, Outcome: fsm.JobSkipped, Ended: ago(2 * age)},
			{Firing: 1, Outcome: fsm.JobDone, Ended: ago(3 * age)},
		}
	}
	return &wire.JobList{
		Jobs: []wire.Job{{
			ID: "claim", Status: wire.JobIdle, Schedule: "24h1s after each success", Next: ago(-5 * time.Hour),
			Counts: wire.JobCounts{Done: 212}, Results: result(fsm.JobDone, 19*time.Hour, "m2", "8f1c"),
		}, {
			ID: "index", Status: wire.JobRunning, Schedule: "every 120 blocks", NextBlock: 418204200, Cursor: 418203960,
			Counts: wire.JobCounts{Done: 14021, Skipped: 3}, Results: result(fsm.JobDone, time.Minute, "sqlite-1", ""),
			Firing: &wire.JobFiring{Running: []wire.JobAttempt{{Worker: "sqlite-2"}}},
		}, {
			ID: "oracle", Status: wire.JobIdle, Schedule: "every 1m", Next: ago(-40 * time.Second), Failures: 3,
			Kind: fsm.JobCommand, Definition: wire.JobDefinition{Program: true, Timeout: "30s"},
			Counts:  wire.JobCounts{Done: 8809, Failed: 3},
			Results: result(fsm.JobFailed, 20*time.Second, "m3", "exit status 6: could not resolve prices.example.org"),
		}, {
			ID: "publish", Status: wire.JobWaiting, Schedule: "on backup.done", Waits: "no standby has its file",
		}},
		Refused: []wire.RefusedJobFile{{Member: "m2", File: "vote.toml", Problem: `evry: unknown key; use "every"`}},
	}
}

// TestJobs: the card appears with the first job, and a failing job does not hide that the cluster signs.
func TestJobs(t *testing.T) {
	const hidden = `return document.getElementById('jobs').checkVisibility() ? 'it is shown' : ''`
	s, b := newFakeServer(t, healthy(21, 100)), openBrowser(t)
	b.open(s.URL)
	b.awaitText("headline", calm)
	b.awaitScript("no card without jobs", hidden)

	o := healthy(21, 100)
	o.Jobs = &wire.JobSummary{Total: 4, Running: 1, Failing: []string{"oracle"}, RefusedFiles: 1}
	o.Alerts = []wire.Alert{newAlert(wire.Warning, "", "job oracle is failing", ": exit status 6")}
	o.Alerts[0].Code, o.Alerts[0].Hint = wire.AlertJobFailing, "roundtable job show oracle"
	s.set("jobs", someJobs())
	s.state.Store(o)
	b.awaitVerdict(calm, "Check the jobs.")
	b.awaitText("alerts", "Job oracle is failing: exit status 6.")
	for _, text := range []string{
		"24h1s after each success", "running on sqlite-2", "block 418,204,200", "418,203,960", "8,809 done, 3 failed",
		"could not resolve prices.example.org", "no standby has its file", "m2 refused vote.toml: evry",
	} {
		b.awaitText("jobs", text)
	}
	b.expectNone("the oracle's results", `const label = 'Last results: done, skipped, failed'
		return document.querySelector('[aria-label="' + label + '"]')?.children.length === 3 ? [] : [label]`)
	for _, on := range []screen{phone, laptop} {
		b.use(on, "light")
		b.expectNone(on.name, faultsScript)
		b.eval(`document.getElementById('jobs').scrollIntoView(); return true`, new(bool))
		b.picture("jobs", on, "light")
	}

	s.state.Store(withWork(lostQuorum()))
	b.awaitText("job-list", "indexunknown without a quorum") // the last record has it running

	s.set("jobs", http.StatusBadGateway)
	b.awaitText("jobs-problem", "out of date")
	s.state.Store(healthy(21, 100))
	b.awaitScript("no card after the last job is removed", hidden)
}

func TestANormalWaitIsNoException(t *testing.T) {
	o, jobs := withWork(healthy(21, 100)), someJobs()
	o.ChainID = "1064487b3cd1a897ce03ae5b6a865651747e2e152090f99c1d19d44e01aea5a4"
	jobs.Jobs[0].Firing = &wire.JobFiring{Later: true, Retry: ago(-time.Minute), Message: "assertion failure: too early"}
	s, b := newFakeServer(t, o), openBrowser(t)
	s.set("jobs", jobs)
	b.open(s.URL)
	b.awaitText("chain", "on WAX")
	b.awaitText("job-list", "Not due yet")
	if got := b.text("job-list"); strings.Contains(got, "too early") {
		t.Errorf("got %q, want it without the chain's refusal", got)
	}
}
