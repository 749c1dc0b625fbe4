package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestFiringsLeaveHistoryAndBackupsAlone(t *testing.T) {
	s := withVersions(t)
	s = must(t, s, failoverTo(s, "c"), PutWorker{"w1", []string{"index"}})
	failover, operations := s.History[len(s.History)-1], len(s.Operations)
	s = walkJob(t, s, putJob(byWorker, func(j *JobSpec) { j.Retries = 0 }))
	for i := range 10_000 { // every other one fails, which is the most that the history can hear of
		s = walkJob(t, s, fireJob(), []step{succeed, failPiece(0)}[i%2])
	}
	if recent, _ := s.RecentHistory(); failover.Details().Cause != CauseFailover || !slices.Contains(recent, failover) {
		t.Errorf("%+v is not among the %d recent lines", failover, len(recent))
	}
	j := s.Jobs["j"]
	if j.Counts != (JobCounts{Done: 5000, Failed: 5000}) || len(j.Results) != maxJobResults {
		t.Errorf("%+v, %d results", j.Counts, len(j.Results))
	}
	if len(s.Operations) != operations {
		t.Errorf("%d operations, were %d", len(s.Operations), operations)
	}
	must(t, s, change(startBackup("b1"), func(c *StartOperation) { c.Deadline = int64(s.Index+60) * 1000 }))
}

// fullJobs fills a state with jobs through its own rules, which must accept all of it.
type fullJobs struct {
	t *testing.T
	s *State
}

func (f *fullJobs) try(by string, c Command) error {
	next, r := f.s.Apply(Entry{Index: max(f.s.Index+1, 100_000_000), At: 1_800_000_000_000 + int64(f.s.Index), By: by,
		Command: c})
	f.s = next
	return r.Err
}

func (f *fullJobs) do(c Command) {
	f.t.Helper()
	if err := f.try("a", c); err != nil {
		f.t.Fatalf("%s: got %v, want it to be accepted", c.Kind(), err)
	}
}

func longName(i int) string { return fmt.Sprintf("%0*d", MaxJobID, i) }

func (f *fullJobs) runner(id string) Runner {
	if f.s.Jobs[id].Spec.Kind == JobWorker {
		return Runner{Worker: longName(f.s.RunningAttempts()), Incarnation: "0123456789abcdef01234567"}
	}
	return Runner{Member: "b", Incarnation: inc("b", 0)}
}

func (f *fullJobs) fire(id string) {
	j := f.s.Jobs[id]
	f.do(FireJob{ID: id, Revision: j.Revision, Firing: j.NextFiring(), Queued: j.Queue[0].Index, LIB: 500_000_000})
}

// attempt runs an attempt of a job's nth piece. Unless r ends it, it is left running.
func (f *fullJobs) attempt(id string, n int, r ReportAttempt, sign bool) {
	j := f.s.Jobs[id]
	f.do(StartAttempt{id, j.NextFiring(), j.Firing.Attempts, j.Firing.Pieces[n].First, f.runner(id)})
	r.ID, r.Attempt, r.Order, r.Text = id, f.s.Index, 1, strings.Repeat("x", maxText)
	if sign {
		f.do(CommitTransaction{id, r.Attempt, Transaction{fmt.Sprintf("%064x", r.Attempt), make([]byte, MaxTransaction),
			strings.Repeat("s", 101), 1_800_000_000_000, 400_000_000,
			slices.Repeat([]string{strings.Repeat("s", 101)}, maxSigners-1)}})
	}
	f.do(r)
}

// add adds the ith job, with a full record, a full queue and a firing whose pieces have all failed once.
func (f *fullJobs) add(i int, kind func(*JobSpec)) {
	spec := actionJob(scheduled(JobSchedule{On: "alarm.disk"}), kind)
	spec.ID, spec.Params = longName(i), `""`
	spec.Params = `"` + strings.Repeat("p", maxTotalSpecSize/MaxJobs-encodedSize(spec)) + `"`
	for _, member := range []string{"a", "b", "c"} {
		if err := f.try(member, PutJob{Spec: spec, File: &JobFile{"0123456789abcdef", 1_800_000_000_000}}); err != nil {
			f.t.Fatal(err)
		}
	}
	failed := ReportAttempt{End: EndError}
	if spec.Kind != JobAction && spec.Range.Parallel < 2 {
		failed.State = `{` + strings.Repeat(" ", MaxJobState-4) + `}`
	}
	for range maxJobResults {
		f.do(QueueJob{ID: spec.ID})
		f.fire(spec.ID)
		f.attempt(spec.ID, 0, failed, false)
		f.attempt(spec.ID, 0, failed, false)
	}
	f.do(QueueJob{ID: spec.ID})
	f.fire(spec.ID)
	for n := range f.s.Jobs[spec.ID].Firing.Pieces {
		f.attempt(spec.ID, n, failed, spec.Kind == JobAction)
	}
	if i >= MaxJobs-MaxAttempts {
		f.attempt(spec.ID, 0, ReportAttempt{Progress: 1 << 40}, false)
	}
}

// TestTheSnapshotOfJobsStaysSmall has 64 jobs at all limits at once, beside a full history and full operations.
func TestTheSnapshotOfJobsStaysSmall(t *testing.T) {
	parallel := func(j *JobSpec) {
		byWorker(j)
		j.Range = RangeSpec{From: 400_000_000, Piece: 1000, Parallel: MaxParallel}
	}
	for name, kind := range map[string]func(*JobSpec){"with a state": byWorker, "in parallel": parallel} {
		f := &fullJobs{t, filled()}
		without := len(bytesOf(t, f.s))
		for i := range MaxWorkers {
			f.do(PutWorker{longName(i), slices.Repeat([]string{longName(0)}, MaxAbilities)})
		}
		long := strings.Repeat("x", maxText)
		for _, member := range []string{"a", "b", "c"} {
			if err := f.try(member, PutJobHost{JobHost{slices.Repeat([]FileFault{{long, long}}, 20), long}}); err != nil {
				t.Fatal(err)
			}
		}
		for i := range MaxJobs {
			if i < MaxTransactions {
				f.add(i, func(*JobSpec) {})
			} else {
				f.add(i, kind)
			}
		}
		for range maxJobQueue {
			f.do(alarmOf("disk", "member-with-a-long-name", "full"))
		}
		size := len(bytesOf(t, f.s))
		if size >= 512<<10 {
			t.Errorf("%s: %d bytes, of which %d are not of jobs", name, size, without)
		}
		j := f.s.Jobs[longName(MaxJobs-1)]
		a := *j.Firing.Pieces[0].Attempt
		for a.Order++; ; a.Order++ {
			items := make([]Item, 16)
			for i := range items {
				items[i] = Item{Place: fmt.Sprintf("%060d", 16*int(a.Order)+i), Size: 1 << 40, First: 4e8, Last: 4e8, Expires: 2e12}
			}
			if f.try("a", ReportAttempt{ID: j.Spec.ID, Attempt: a.ID, Order: a.Order, Items: items}) != nil {
				break
			}
		}
		full := len(bytesOf(t, f.s))
		if full-size < MaxItemsSize*9/10 || full-size > MaxItemsSize+100 {
			t.Errorf("%s: the items take %d bytes", name, full-size)
		}
		t.Logf("%s: %d KiB without jobs, %d KiB with them, %d KiB with a full list of items too",
			name, without>>10, size>>10, full>>10)
	}
}
