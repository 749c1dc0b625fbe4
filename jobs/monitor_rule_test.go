package jobs

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
	"roundtable/internal/textutil"
)

const (
	day     = 24 * time.Hour
	testLIB = 1_000_000
)

var now = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

func ago(d time.Duration) int64 { return now.Add(-d).UnixMilli() }

// healthyCluster returns a healthy cluster, and a command job that runs every minute. The job is not in the state yet.
func healthyCluster() (*status.Snapshot, *fsm.Job) {
	s := &status.Snapshot{
		Self: "m1", Leader: "m1", Now: now, Peers: map[string]health.Peer{},
		State: &fsm.State{Members: map[string]fsm.Member{}, Jobs: map[string]fsm.Job{}},
	}
	j := &fsm.Job{
		Spec: fsm.JobSpec{
			ID: "feed", Kind: fsm.JobCommand, HasProgram: true, When: fsm.JobSchedule{Every: 60_000}, Timeout: 60_000,
			Backoff: 1000,
		},
		File: &fsm.JobFile{Digest: "new"}, Files: map[string]string{},
		Due: ago(-30 * time.Second), Fired: ago(30 * time.Second), Succeeded: ago(29 * time.Second),
		Results: []fsm.JobResult{{Outcome: fsm.JobDone, Attempts: 1, Ended: ago(29 * time.Second)}},
	}
	for _, id := range []string{"m1", "m2", "m3"} {
		j.Files[id] = "new"
		s.State.Members[id] = fsm.Member{ID: id, Incarnation: "i"}
		s.Peers[id] = health.Peer{Alive: true, Seen: now, Report: health.Report{
			Member: id, Incarnation: "i", At: now.UnixMilli(), Node: "running", Fit: true, Peers: 2, LIB: testLIB,
			Head: chain.Block{Num: testLIB + 2, Slot: chain.SlotAt(now.UnixMilli())},
		}}
	}
	return s, j
}

func stopNodes(s *status.Snapshot) {
	for id, p := range s.Peers {
		p.Report.Node, p.Report.Fit, p.Report.Reason = "stopped", false, "its node is stopped"
		s.Peers[id] = p
	}
}

// claimSayingLater makes j a daily claim whose firing has answered "later" for some time.
func claimSayingLater(j *fsm.Job, d time.Duration) {
	j.Spec.When, j.Due, j.Succeeded = fsm.JobSchedule{After: day.Milliseconds()}, 0, ago(day+d)
	j.Firing = &fsm.Firing{
		Trigger: fsm.Trigger{Kind: fsm.TriggerSchedule, At: ago(d)}, Started: ago(d), Attempts: 9,
		Text: "already claimed", Pieces: []fsm.Piece{{Laters: 9, Ended: ago(time.Second)}},
	}
}

// skip adds n skipped firings, a minute apart. The last success is older than d.
func skip(j *fsm.Job, n, attempts int, d time.Duration) {
	j.Succeeded = ago(d)
	for i := range n {
		ended := ago(time.Duration(n-i) * time.Minute)
		j.Results = append(j.Results, fsm.JobResult{Outcome: fsm.JobSkipped, Attempts: attempts, Ended: ended, Text: "why"})
	}
}

// newTwin makes j an action, and returns a job with the same payment that has just succeeded. The caller stores it.
func newTwin(j *fsm.Job) fsm.Job {
	j.Spec.Kind = fsm.JobAction
	j.Spec.HasProgram = false
	j.Spec.Action = fsm.ActionSpec{Account: "eosio.token", Name: "transfer", Data: `{"to":"alice"}`}
	twin := *j
	twin.Spec.ID = "pay"
	j.Succeeded = ago(2 * day)
	return twin
}

// skipForTwin stores a twin, and skips the run of j that the twin has had.
func skipForTwin(s *status.Snapshot, j *fsm.Job, twin fsm.Job) {
	twin.Results = []fsm.JobResult{{Trigger: fsm.TriggerSchedule, Outcome: fsm.JobDone, Attempts: 1}}
	s.State.Jobs[twin.Spec.ID] = twin
	before := *j
	before.Due = twin.Fired
	reason := s.State.AlreadyPaid(before, fsm.FireJob{})
	j.Results = append(j.Results, fsm.JobResult{Outcome: fsm.JobSkipped, Ended: ago(10 * time.Minute), Text: reason})
}

// follow makes j a range that follows the chain, and is running.
func follow(j *fsm.Job, lag uint32) {
	j.Spec.When, j.Due, j.Spec.Range, j.Cursor = fsm.JobSchedule{}, 0, fsm.RangeSpec{Piece: 100, Parallel: 1}, testLIB-lag
	running := fsm.Piece{Attempt: &fsm.Attempt{ID: 1, Started: ago(time.Second)}}
	j.Firing = &fsm.Firing{Started: ago(time.Second), Attempts: 1, Pieces: []fsm.Piece{running}}
}

func fail(j *fsm.Job) {
	j.Failures = 2
	j.Results = append(j.Results,
		fsm.JobResult{Outcome: fsm.JobFailed, Attempts: 1, Ended: ago(20 * time.Second), Text: "old"},
		fsm.JobResult{Outcome: fsm.JobUnknown, Attempts: 1, Ended: ago(10 * time.Second), Text: "100%s down"},
		fsm.JobResult{Outcome: fsm.JobSkipped, Ended: ago(time.Second), Text: "skipped"})
}

func sign(j *fsm.Job, expired time.Duration) {
	j.Firing = &fsm.Firing{
		Started: ago(expired + time.Minute), Attempts: 1, Tx: &fsm.Transaction{ID: "8f1c", Expires: ago(expired)},
		Pieces: []fsm.Piece{{Attempt: &fsm.Attempt{ID: 1, Started: ago(time.Second)}}},
	}
}

// runFor gives j an attempt that began d ago.
func runFor(j *fsm.Job, d time.Duration) {
	attempt := &fsm.Attempt{ID: 1, On: fsm.Runner{Member: "m2"}, Started: ago(d)}
	j.Firing = &fsm.Firing{Started: ago(d), Attempts: 1, Pieces: []fsm.Piece{{Attempt: attempt}}}
}

func addItems(j *fsm.Job, n, nameSize int) {
	for i := range n {
		j.Items = append(j.Items, fsm.Item{Place: fmt.Sprintf("%0*d", nameSize, i), Size: 10})
	}
}

type (
	snapshot = *status.Snapshot
	jobState = *fsm.Job
)

var ruleCases = []struct {
	name   string
	change func(snapshot, jobState)
	want   string // the start of "severity code: text"; "": no alert
}{
	{"healthy", func(snapshot, jobState) {}, ""},
	{"failing", func(_ snapshot, j jobState) { fail(j) },
		"warning job_failing: job feed is failing: 100%s down; 2 runs have failed; its last success was 29 s ago"},
	{"failing, but disabled", func(_ snapshot, j jobState) { fail(j); j.Disabled = true }, ""},

	{"an attempt that is being stopped", func(_ snapshot, j jobState) { runFor(j, 70*time.Second) }, ""},
	{"an attempt that does not stop", func(_ snapshot, j jobState) { runFor(j, 2*time.Minute) },
		"warning job_stuck: job feed has outlasted its timeout of "},
	{"a worker's attempt that does not stop", func(_ snapshot, j jobState) {
		runFor(j, 2*time.Minute)
		j.Firing.Pieces[0].Attempt.On = fsm.Runner{Worker: "w1"}
	}, "warning job_stuck: job feed has outlasted its timeout of " + textutil.FormatDuration(time.Minute) + " on w1"},

	{"no member for a minute", func(s snapshot, j jobState) { stopNodes(s); j.Due = ago(time.Minute) }, ""},
	{"no member for long", func(s snapshot, j jobState) { stopNodes(s); j.Due = ago(6 * time.Minute) },
		"warning job_overdue: job feed cannot start: no member can run it: m1: "},
	{"cut off from the leader", func(s snapshot, j jobState) { stopNodes(s); j.Due, s.Leader = ago(day), "" }, ""},
	{"no member, so it is skipped", func(s snapshot, j jobState) { stopNodes(s); skip(j, 7, 0, 8*time.Minute) },
		"warning job_overdue: job feed skipped its last run: why"},
	{"a skip just after a success", func(_ snapshot, j jobState) { skip(j, 1, 0, 2*time.Minute) }, ""},
	{"a run that another job has paid", func(s snapshot, j jobState) { skipForTwin(s, j, newTwin(j)) },
		"info job_overdue: job feed leaves its runs to another job: pay makes the same payment"},
	{"a run that a job has paid before it was replaced", func(s snapshot, j jobState) {
		twin := newTwin(j)
		twin.Disabled = true
		skipForTwin(s, j, twin)
	}, ""},
	{"an interval that another job keeps restarting", func(s snapshot, j jobState) {
		s.State.Jobs["pay"] = newTwin(j)
		j.Spec.When, j.Due = fsm.JobSchedule{After: day.Milliseconds()}, 0
	}, "info job_overdue: job feed leaves its runs to another job: pay"},
	{"the same payment at other times", func(s snapshot, j jobState) { s.State.Jobs["pay"] = newTwin(j) }, ""},
	{"failing, while another job pays", func(s snapshot, j jobState) {
		s.State.Jobs["pay"] = newTwin(j)
		j.Succeeded = ago(time.Minute)
		fail(j)
	}, "warning job_failing: job feed is failing: 100%s down; 2 runs have failed; job pay made the same payment 29 s ago"},
	{"no worker, ever", func(_ snapshot, j jobState) {
		*j = fsm.Job{Spec: fsm.JobSpec{
			ID: "feed", Kind: fsm.JobWorker, Needs: "index", Range: fsm.RangeSpec{Piece: 1, Parallel: 1},
		}}
	}, `info job_overdue: job feed cannot start: no worker that can "index"`},

	{"a claim that is minutes early", func(_ snapshot, j jobState) { claimSayingLater(j, 10*time.Minute) }, ""},
	{"a claim last made by hand", func(_ snapshot, j jobState) { claimSayingLater(j, day) }, ""},
	{"a claim that is never possible", func(_ snapshot, j jobState) { claimSayingLater(j, 26*time.Hour) },
		"warning job_stuck: job feed keeps answering later: already claimed"},
	{"some firings put off", func(_ snapshot, j jobState) { skip(j, 8, 3, 9*time.Minute) }, ""},
	{"all firings put off", func(_ snapshot, j jobState) { skip(j, 8, 3, 2*time.Hour) },
		"warning job_stuck: job feed keeps answering later: why"},
	{"a transaction awaits finality", func(_ snapshot, j jobState) { sign(j, 4*time.Minute) }, ""},
	{"an unresolved transaction", func(_ snapshot, j jobState) { sign(j, 11*time.Minute); j.Disabled = true },
		"warning job_stuck: job feed does not know whether its transaction took effect: 8f1c expired 11 min ago"},
	{"no member has its blocks", func(_ snapshot, j jobState) {
		sign(j, 2*time.Minute)
		j.Firing.Pieces[0].Failures = maxFailedSearches
	}, "warning job_stuck: job feed does not know whether its transaction took effect"},
	{"a firing in doubt", func(_ snapshot, j jobState) { sign(j, time.Minute); j.Firing.Tx, j.Firing.Doubt = nil, "why" },
		"warning job_in_doubt: job feed may have sent its action already, and waits for you: why"},

	{"a range keeps up", func(_ snapshot, j jobState) { follow(j, 1200) }, ""},
	{"a range is behind", func(_ snapshot, j jobState) { follow(j, 7200) },
		"info job_behind: job feed is far behind the chain, by 7200 blocks (1 h)"},
	{"an hourly range", func(_ snapshot, j jobState) { follow(j, 7200); j.Spec.When.Every = 3_600_000 }, ""},
	{"a range with an end", func(_ snapshot, j jobState) { follow(j, 900_000); j.Spec.Range.To = testLIB }, ""},

	{"a refused file", func(s snapshot, _ jobState) {
		s.State.JobHosts = map[string]fsm.JobHost{"m2": {Faults: []fsm.FileFault{{File: "a.toml", Problem: "evry"}}}}
	}, "warning job_file_refused: member m2 refused the job file a.toml: evry"},
	{"a member without the file", func(_ snapshot, j jobState) { delete(j.Files, "m3") }, ""},
	{"another version", func(_ snapshot, j jobState) { j.Files["m3"] = "old" },
		"info job_files_differ: the members have different files for job feed: " +
			"the one on m1, m2 is in effect; copy it to m3"},
	{"no file", func(_ snapshot, j jobState) { fail(j); j.Files = nil },
		"info job_file_missing: no member has the file of job feed"},
	{"only an older file", func(_ snapshot, j jobState) { j.Files = map[string]string{"m3": "old"} },
		"info job_file_missing: no member has the file of job feed that was last in effect, so it cannot run: " +
			"restore that feed.toml, or touch the older one on m3 to use it"},

	{"dropped events", func(_ snapshot, j jobState) { j.Counts.Dropped, j.DroppedAt = 2, ago(time.Minute) },
		"warning job_events_dropped: job feed has dropped runs"},
	{"dropped for both causes", func(_ snapshot, j jobState) {
		j.Counts.Dropped = 1
		j.DroppedAt = ago(time.Minute)
		j.Displaced = []fsm.DroppedFirings{{At: ago(day), Count: 1}, {At: j.DroppedAt, Count: 2}}
	}, "warning job_events_dropped: job feed has dropped runs: its queue was full, or it could not run them in time; 3"},
	{"dropped after an outage", func(_ snapshot, j jobState) {
		j.Spec.Kind, j.Lost.Until, j.DroppedAt = fsm.JobAction, ago(time.Hour), ago(time.Minute)
		j.Displaced = []fsm.DroppedFirings{{At: j.Lost.Until, Count: 1}}
	}, "warning job_events_dropped: job feed has dropped runs: it could not run them in time; 1 so far, " +
		"the last 1 min ago; any action that was due during an outage may have been sent"},
	{"dropped long ago", func(_ snapshot, j jobState) { j.Counts.Dropped, j.DroppedAt = 2, ago(2*time.Hour) }, ""},

	{"one failed removal", func(_ snapshot, j jobState) {
		j.Items = []fsm.Item{{Place: "a", Member: "m2", Expires: ago(time.Minute), Failures: 1}}
	}, ""},
	{"failed removals", func(_ snapshot, j jobState) {
		j.Items = []fsm.Item{
			{Place: "a", Member: "m2", Expires: ago(time.Minute), Failures: 3},
			{Place: "b", Member: "m2", Expires: ago(time.Minute), Failures: 3, Problem: "read-only"},
		}
	}, "warning job_item_stuck: job feed cannot remove an expired item on m2, and 1 more: read-only"},
	{"an item on a lost member", func(s snapshot, j jobState) {
		j.Items, s.Peers["m2"] = []fsm.Item{{Place: "a", Member: "m2", Expires: ago(day)}}, health.Peer{}
	}, "warning job_item_stuck: job feed cannot remove an expired item on m2: member m2 is not alive"},
	{"a month of hourly items", func(_ snapshot, j jobState) { addItems(j, 720, 40) }, ""},
	{"too many items", func(_ snapshot, j jobState) { addItems(j, 900, 4) },
		"warning job_items_full: the list of the jobs' items is nearly full, at 88 %: job feed has 900 of the 900"},
	{"too long items", func(_ snapshot, j jobState) { addItems(j, 350, 400) }, "warning job_items_full"},
}

func newTracker(t *testing.T) *status.Tracker {
	t.Helper()
	tracker, err := status.NewTracker(AlertRule().Types...)
	if err != nil {
		t.Fatal(err)
	}
	return tracker
}

func evaluate(tracker *status.Tracker, s *status.Snapshot, j *fsm.Job) []wire.Alert {
	s.State.Jobs[j.Spec.ID] = *j
	return tracker.Evaluate(s.Now, func(alerts *status.Alerts) { AlertRule().Check(s, alerts) })
}

// TestRule also requires a case for every code, and a row in the manual for every alert.
func TestRule(t *testing.T) {
	manual, err := os.ReadFile("../docs/reference/status.md")
	if err != nil {
		t.Fatal(err)
	}
	untested := AlertRule().Types
	for _, c := range ruleCases {
		s, j := healthyCluster()
		c.change(s, j)
		list := evaluate(newTracker(t), s, j)
		if c.want == "" && len(list) == 0 {
			continue
		}
		if c.want == "" || len(list) != 1 {
			t.Errorf("%s: got %+v, want %q", c.name, list, c.want)
			continue
		}
		a := list[0]
		if got := a.Severity + " " + a.Code + ": " + a.Text; !strings.HasPrefix(got, c.want) || a.Hint == "" {
			t.Errorf("%s: got %q with the hint %q, want %q", c.name, got, a.Hint, c.want)
		}
		phrase := strings.NewReplacer("job feed", "", "member m2", "", "a.toml", "").Replace(a.Summary)
		if phrase = strings.TrimSpace(phrase); !strings.Contains(string(manual), "`"+phrase+"`") {
			t.Errorf("%s: status.md has no row for `%s`", c.name, phrase)
		}
		untested = slices.DeleteFunc(untested, func(typ status.AlertType) bool { return typ.Code == a.Code })
	}
	if len(untested) > 0 {
		t.Errorf("no case raises %+v", untested)
	}
}

// TestAJobThatNeverRanBecomesAWarning: its record has no time to count from, so the alert's own age decides.
func TestAJobThatNeverRanBecomesAWarning(t *testing.T) {
	s, _ := healthyCluster()
	j := &fsm.Job{Spec: fsm.JobSpec{ID: "feed", Kind: fsm.JobWorker, Needs: "index", When: fsm.JobSchedule{After: 1000}}}
	tracker := newTracker(t)
	for waited := time.Duration(0); waited <= maxStartDelay; waited += 5 * time.Second {
		s.Now = now.Add(waited)
		list := evaluate(tracker, s, j)
		if len(list) != 1 || (list[0].Severity == wire.Warning) != (waited == maxStartDelay) {
			t.Fatalf("after %s: %+v", waited, list)
		}
	}
}

func TestARefusedFileIsNotCalledLost(t *testing.T) {
	s, j := healthyCluster()
	j.Files = nil
	s.State.JobHosts = map[string]fsm.JobHost{"m2": {Faults: []fsm.FileFault{{File: "feed.toml", Problem: "why"}}}}
	list := evaluate(newTracker(t), s, j)
	if len(list) != 2 || list[0].Code != wire.AlertJobFileRefused || !strings.HasSuffix(list[1].Text, "refused by m2") {
		t.Errorf("got %+v, want the refusal, and no advice to restore or remove the job", list)
	}
}
