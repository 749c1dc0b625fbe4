package runner

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/fsm"
	"roundtable/internal/private"
	"roundtable/jobs/schedule"
)

func TestReportsAreMergedAndCommittedOnce(t *testing.T) {
	work := func(_ context.Context, a Attempt) Result {
		for block := a.Work.From; block <= a.Work.To; block++ {
			time.Sleep(99 * time.Millisecond)
			state := json.RawMessage(fmt.Sprintf(`{"at": %d}`, block))
			if err := a.Report(wire.WorkReport{Cursor: block, State: state, Message: "indexing"}); err != nil {
				return Failed(err)
			}
		}
		return Result{End: fsm.EndFinal}
	}
	for _, lossy := range []bool{false, true} {
		bubble(t, withRange, work, func(r *rig) {
			r.locked(func() { r.lossy = lossy })
			r.fire()
			r.pass(time.Minute)
			r.expect(fsm.JobDone, "indexing")
			if j := r.job(); j.Cursor != 100 || j.State != `{"at":100}` || r.reported() != 10 {
				r.t.Errorf("cursor %d and state %s after %d reports", j.Cursor, j.State, r.reported())
			}
		})
	}
}

func TestOnlyThisProcessesAttemptsRun(t *testing.T) {
	bubble(t, nil, untilStopped, func(r *rig) {
		r.must(r.firing(fsm.Runner{Member: here.Member, Incarnation: "earlier"}))
		r.pass(time.Minute)
		if _, err := os.Stat(r.cfg.Dir); r.reported() != 0 || !errors.Is(err, fs.ErrNotExist) {
			r.t.Errorf("%d reports; the folder: %v", r.reported(), err)
		}
	})
}

func TestASilentAttemptHasHeartbeatsUntilItsTimeout(t *testing.T) {
	bubble(t, func(s *fsm.JobSpec) { s.Timeout = 61_500 }, untilStopped, func(r *rig) {
		r.fire()
		if r.pass(61 * time.Second); r.reported() != int(time.Minute/schedule.Heartbeat) {
			r.t.Errorf("%d heartbeats in a minute", r.reported())
		}
		r.pass(time.Second)
		r.expect(fsm.JobFailed, "timed out after 1m1.5s")
	})
}

func TestWorkWithoutProgressIsEnded(t *testing.T) {
	work := func(ctx context.Context, a Attempt) Result {
		for i := uint64(1); ctx.Err() == nil; i++ {
			_ = a.Report(wire.WorkReport{Progress: min(i, 30), Message: strconv.FormatUint(i, 10)})
			time.Sleep(time.Second)
		}
		return Failed(errors.New("its last words"))
	}
	bubble(t, func(s *fsm.JobSpec) { s.Stall = 10_000 }, work, func(r *rig) {
		r.fire()
		if r.pass(38 * time.Second); r.job().Firing == nil {
			r.t.Fatal("ended too early")
		}
		r.pass(3 * time.Second)
		r.expect(fsm.JobFailed, "no progress for 10s: its last words")
	})
}

func TestWorkThatIsCutOffStopsBeforeItIsReplaced(t *testing.T) {
	var stopped atomic.Bool
	work := func(ctx context.Context, a Attempt) Result {
		<-ctx.Done()
		stopped.Store(a.Until().Equal(time.Now()))
		return Failed(ctx.Err())
	}
	bubble(t, nil, work, func(r *rig) {
		r.fire()
		r.pass(10 * schedule.Heartbeat)
		r.locked(func() { r.cutOff = true })
		if r.pass(schedule.MemberPatience - time.Millisecond); stopped.Load() {
			r.t.Fatal("stopped too early")
		}
		if r.pass(time.Millisecond); !stopped.Load() {
			r.t.Fatal("the work goes on")
		}
		r.locked(func() { r.cutOff = false })
		r.pass(time.Second)
		r.expect(fsm.JobFailed, "no report reached the cluster")
	})
}

func TestASuccessOutlastsALossOfTheQuorum(t *testing.T) {
	bubble(t, nil, func(context.Context, Attempt) Result { return finalUnless(nil) }, func(r *rig) {
		r.locked(func() { r.cutOff = true })
		r.fire()
		r.pass(time.Hour)
		r.locked(func() { r.cutOff = false })
		r.pass(time.Second)
		r.expect(fsm.JobDone, "")
	})
}

func TestAnOldAttemptBeginsOnlyAfterACommittedReport(t *testing.T) {
	var began atomic.Bool
	bubble(t, nil, func(context.Context, Attempt) Result { began.Store(true); return finalUnless(nil) }, func(r *rig) {
		r.locked(func() { r.cutOff = true })
		fire := r.firing(here)
		r.pass(14 * time.Second)
		r.mustAt(time.Now().Add(-14*time.Second), fire)
		if r.pass(2 * time.Second); began.Load() {
			r.t.Fatal("it began, although it may have been replaced")
		}
		r.locked(func() { r.cutOff = false })
		r.pass(time.Second)
		r.expect(fsm.JobDone, "")
	})
}

func TestTheNextAttemptWaitsForAnAbandonedOne(t *testing.T) {
	var running, launched atomic.Int32
	work := func(ctx context.Context, _ Attempt) Result {
		if launched.Add(1); running.Add(1) > 1 {
			t.Error("two attempts overlap")
		}
		defer running.Add(-1)
		<-ctx.Done()
		time.Sleep(time.Second)
		return Failed(ctx.Err())
	}
	bubble(t, nil, work, func(r *rig) {
		r.fire()
		r.must(fsm.AbandonAttempt{ID: "j", Attempt: r.job().Firing.Pieces[0].Attempt.ID, Reason: "silent"})
		r.fire()
		if r.pass(time.Second); launched.Load() != 2 {
			r.t.Errorf("%d attempts have begun", launched.Load())
		}
	})
}

func TestTheTimeoutEndsAnAttemptWhoseWorkHangs(t *testing.T) {
	var launched atomic.Int32
	var answer chan struct{}
	work := func(context.Context, Attempt) Result {
		launched.Add(1)
		<-answer
		return Result{End: fsm.EndFinal}
	}
	bubble(t, func(s *fsm.JobSpec) { s.Timeout = 15_000 }, work, func(r *rig) {
		answer = make(chan struct{})
		release := sync.OnceFunc(func() { close(answer) })
		defer release()
		r.fire()
		r.pass(15*time.Second + stopTimeout + time.Second)
		r.expect(fsm.JobFailed, "timed out after 15s: its work cannot be stopped")

		r.fire()
		r.pass(time.Second)
		r.expect(fsm.JobFailed, "an earlier attempt on this member still hangs")
		if got := launched.Load(); got != 1 {
			r.t.Errorf("got %d launches, want 1", got)
		}

		release()
		r.pass(time.Second)
		r.fire()
		r.pass(time.Second)
		r.expect(fsm.JobDone, "")
	})
}

func TestAPlannedStopIsNoFailure(t *testing.T) {
	work := func(ctx context.Context, a Attempt) Result {
		_ = a.Report(wire.WorkReport{Cursor: 40})
		return untilStopped(ctx, a)
	}
	bubble(t, withRange, work, func(r *rig) {
		r.fire()
		r.stop()
		if p := r.job().Firing.Pieces[0]; !p.Waiting() || p.Failures != 0 || p.Laters != 1 || p.Cursor != 40 {
			r.t.Errorf("the piece is %+v", p)
		}
	})
	bubble(t, nil, untilStopped, func(r *rig) {
		r.fire()
		r.locked(func() { r.cutOff = true })
		began := time.Now()
		if r.stop(); time.Since(began) > stopReportTimeout {
			r.t.Errorf("stopping without a quorum took %s", time.Since(began))
		}
	})
}

func TestAWrongReportFailsTheAttempt(t *testing.T) {
	for text, cursors := range map[string][]uint32{
		"it ended at block 40 instead of 100": {40},
		"from 40 to 100, not 39":              {40, 39, 100},
		"from 40 to 100, not 101":             {40, 101},
	} {
		work := func(_ context.Context, a Attempt) Result {
			for _, cursor := range cursors {
				if err := a.Report(wire.WorkReport{Cursor: cursor}); err != nil {
					return Failed(err)
				}
			}
			return finalUnless(nil)
		}
		bubble(t, withRange, work, func(r *rig) {
			r.fire()
			if r.expect(fsm.JobFailed, text); r.job().Cursor != 40 {
				r.t.Errorf("the cursor is at %d", r.job().Cursor)
			}
		})
	}
}

func TestWorkRunsToItsEndAfterARefusedReportAndThenFails(t *testing.T) {
	work := func(ctx context.Context, a Attempt) Result {
		_ = a.Report(wire.WorkReport{State: json.RawMessage(`1`)})
		time.Sleep(2 * schedule.MemberPatience)
		if ctx.Err() != nil {
			t.Errorf("got %v, want the work to go on", context.Cause(ctx))
		}
		return finalUnless(a.Report(wire.WorkReport{Cursor: 100}))
	}
	bubble(t, func(s *fsm.JobSpec) { withRange(s); s.Range.Parallel = 2 }, work, func(r *rig) {
		r.fire()
		r.pass(2*schedule.MemberPatience + time.Second)
		if r.expect(fsm.JobFailed, "cannot keep a state"); r.job().Cursor != 0 {
			r.t.Errorf("the cursor is at %d", r.job().Cursor)
		}
	})
}

func TestSpaceIsCheckedFirst(t *testing.T) {
	for space, outcome := range map[uint64]fsm.JobOutcome{1: fsm.JobDone, 1 << 62: fsm.JobFailed} {
		work := func(context.Context, Attempt) Result { return Result{End: fsm.EndFinal, Text: "had disk space"} }
		bubble(t, func(s *fsm.JobSpec) { s.Space = space }, work, func(r *rig) {
			r.fire()
			r.expect(outcome, "disk space")
		})
	}
}

func TestManyItemsAreListedBeforeTheCursorPassesThem(t *testing.T) {
	work := func(_ context.Context, a Attempt) Result {
		var err error
		for block := uint32(1); block <= 100 && err == nil; block++ {
			item := wire.WorkItem{Place: fmt.Sprintf("%0300d", block)}
			err = a.Report(wire.WorkReport{Cursor: block, Items: []wire.WorkItem{item}})
		}
		return finalUnless(err)
	}
	bubble(t, withRange, work, func(r *rig) {
		r.fire()
		r.expect(fsm.JobDone, "")
		listed := 0
		for _, report := range r.reports {
			if listed += len(report.Items); int(report.Cursor) > listed {
				r.t.Errorf("cursor %d with %d items", report.Cursor, listed)
			}
		}
	})
}

func TestAFileIsMeasuredAndRemoved(t *testing.T) {
	work := func(_ context.Context, a Attempt) Result {
		if a.Work.Remove != nil {
			return Failed(errors.New("cannot reach " + a.Work.Remove.Place))
		}
		return finalUnless(errors.Join(os.WriteFile(filepath.Join(a.Dir, "f"), []byte("12345"), 0o600),
			a.Report(wire.WorkReport{Items: []wire.WorkItem{{Path: "./f", Size: 1}, {Place: "s3://x"}}})))
	}
	bubble(t, func(s *fsm.JobSpec) { s.Keep, s.Removes = 1000, true }, work, func(r *rig) {
		r.fire()
		j := r.job()
		if len(j.Items) != 2 || j.Items[0].Name() != "b:f" || j.Items[0].Size != 5 {
			r.t.Fatalf("the items are %+v", j.Items)
		}
		r.pass(time.Second)
		for _, item := range j.Items {
			r.must(fsm.FireJob{ID: "j", Revision: j.Revision, Firing: j.NextFiring(), Item: item.Name(), On: &here})
		}
		_, err := os.Stat(filepath.Join(r.cfg.Dir, "j", "f"))
		if left := r.job().Items; !errors.Is(err, fs.ErrNotExist) || len(left) != 1 ||
			left[0].Problem != "cannot reach s3://x" {
			r.t.Errorf("the file: %v; the items: %+v", err, left)
		}
	})
}

func TestAnItemCannotLeaveTheJobsFolder(t *testing.T) {
	root := t.TempDir()
	dir, outside := filepath.Join(root, "j"), filepath.Join(root, "outside")
	must(t, errors.Join(os.MkdirAll(filepath.Join(dir, "folder"), 0o700), os.WriteFile(outside, nil, 0o600),
		os.Symlink("..", filepath.Join(dir, "up")), os.Symlink(outside, filepath.Join(dir, "link"))))
	for _, path := range []string{"../outside", outside, "up/outside", "link", "folder", ".", "missing"} {
		if statItemFiles(dir, []fsm.Item{{Place: path, Member: "b"}}) == nil {
			t.Errorf("%s is taken as an item", path)
		}
	}
	a := &attempt{cfg: Config{Member: "b"}, dir: dir, work: wire.Work{Remove: &wire.WorkItem{Path: "up/outside"}}}
	a.job.Firing = &fsm.Firing{Trigger: fsm.Trigger{Subject: "b:up/outside"}}
	result := a.removeFile()
	if _, err := os.Stat(outside); err != nil || result.End != fsm.EndError {
		t.Errorf("a removal through a link: %+v; the file: %v", result, err)
	}
}

func TestOutputIsBoundedAndGoesWithItsJob(t *testing.T) {
	work := func(_ context.Context, a Attempt) Result {
		for range max(int(a.Work.Firing)-maxKeptLogs, 0) * 500 {
			a.Log(private.NewOutput(fmt.Sprintf("%999d\n", 0)))
		}
		a.Log(private.NewOutput(fmt.Sprint("firing ", a.Work.Firing)))
		return finalUnless(nil)
	}
	bubble(t, nil, work, func(r *rig) {
		for range maxKeptLogs + 1 {
			r.fire()
		}
		logs := r.cfg.Logs
		last, err := logs.Read("j", 0, 0)
		if n := len(last.Text.Reveal()); err != nil || n > maxLogSize ||
			last.Text.Reveal()[:len(truncationNotice)] != truncationNotice ||
			last.Text.Reveal()[n-9:] != "firing 17" {
			r.t.Errorf("the last output has %d bytes: %v", n, err)
		}
		second, err := logs.Read("j", 2, 0)
		if again, _ := logs.Read("j", 0, second.Attempt); err != nil || again.Text.Reveal() != "firing 2" {
			r.t.Errorf("the second output is %q: %v", again.Text.Reveal(), err)
		}
		_, dropped := logs.Read("j", 1, 0)
		_, path := logs.Read("../logs/j", 0, 0)
		r.must(fsm.WithdrawJobFile{ID: "j"})
		r.must(fsm.RemoveJob{ID: "j"})
		_, removed := logs.Read("j", 0, 0)
		for i, err := range []error{dropped, path, removed} {
			if !errors.Is(err, ErrNoOutput) {
				r.t.Errorf("read %d: %v", i, err)
			}
		}
	})
}

func TestMalformedReports(t *testing.T) {
	for _, text := range []string{
		`{"final":true,"error":"x"}`, `{"items":[{}]}`, `{"items":[{"path":"f"}]}`,
		`{"items":[{"place":"p","from":2,"to":1}]}`, `{"items":[{"place":"p","expires":"tomorrow"}]}`,
		fmt.Sprintf(`{"state":"%01024d"}`, 0), fmt.Sprintf(`{"items":[{"place":"%0400d"}]}`, 0),
	} {
		var w wire.WorkReport
		must(t, json.Unmarshal([]byte(text), &w))
		if _, err := Report(w, ""); err == nil {
			t.Errorf("%.60s is taken", text)
		}
	}
}
