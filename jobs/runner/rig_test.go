package runner

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/cluster/control/controltest"
	"roundtable/fsm"
)

var (
	here    = fsm.Runner{Member: "b", Incarnation: controltest.IncarnationB}
	errLost = errors.New("the answer was lost")
)

// apiKey is the value of the variable API_KEY in the job's env.
const apiKey = `Planted"4711`

type executorFunc func(context.Context, Attempt) Result

func (f executorFunc) Execute(ctx context.Context, a Attempt) Result { return f(ctx, a) }

// rig is a runner on the real state machine, with the job "j". The test plays the leader.
type rig struct {
	*controltest.Group
	t    *testing.T
	cfg  Config
	stop func()

	mu      sync.Mutex
	reports []fsm.ReportAttempt // that took effect
	cutOff  bool                // the runner's proposals do not arrive
	lossy   bool                // their answers do not
}

// bubble runs a test in virtual time. change may alter the job's definition.
func bubble(t *testing.T, change func(*fsm.JobSpec), work executorFunc, test func(*rig)) {
	t.Helper()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		r := &rig{t: t, Group: controltest.NewGroup(controltest.World())}
		r.cfg = Config{
			Member: here.Member, Incarnation: here.Incarnation, Cluster: r, Dir: filepath.Join(dir, "work"),
			Logs: Logs(filepath.Join(dir, "logs")), Executors: map[fsm.JobKind]Executor{fsm.JobCommand: work},
			Placeholders: func(string) *strings.Replacer { return strings.NewReplacer("***API_KEY***", apiKey) },
			Started:      func(time.Duration) {}, Now: time.Now, Log: slog.New(slog.DiscardHandler),
		}
		spec := fsm.JobSpec{ID: "j", Kind: fsm.JobCommand, HasProgram: true, Timeout: 3_600_000, Backoff: 1000}
		if change != nil {
			change(&spec)
		}
		r.must(fsm.PutJob{Spec: spec, File: &fsm.JobFile{Digest: "d"}})
		ctx, cancel := context.WithCancel(t.Context())
		var wg sync.WaitGroup
		wg.Go(func() { New(r.cfg).Run(ctx) })
		r.stop = func() { cancel(); wg.Wait() }
		defer r.stop()
		test(r)
	})
}

func withRange(s *fsm.JobSpec) { s.Range = fsm.RangeSpec{From: 1, To: 100, Piece: 100, Parallel: 1} }

func (r *rig) Propose(_ context.Context, c fsm.Command, _ string) (uint64, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.cutOff {
		return 0, errLost
	}
	state, _ := r.View()
	if err := state.CheckAllCanDecode(c); err != nil {
		return 0, err
	}
	index, err := r.apply(c, time.Now())
	if report, ok := c.(fsm.ReportAttempt); ok && err == nil {
		r.reports = append(r.reports, report)
	}
	if r.lossy {
		return 0, errLost
	}
	return index, err
}

func (r *rig) apply(c fsm.Command, at time.Time) (uint64, error) {
	state, _ := r.View()
	entry := fsm.Entry{Index: state.Index + 1, At: at.UnixMilli(), By: here.Member, Command: c}
	if _, err := fsm.Encode(entry); err != nil {
		r.t.Error(err)
	}
	return r.Apply(entry)
}

func (r *rig) locked(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f()
}

func (r *rig) mustAt(at time.Time, c fsm.Command) {
	r.t.Helper()
	var err error
	r.locked(func() { _, err = r.apply(c, at) })
	must(r.t, err)
	synctest.Wait()
}

func (r *rig) must(c fsm.Command) {
	r.t.Helper()
	r.mustAt(time.Now(), c)
}

func (r *rig) job() fsm.Job {
	state, _ := r.View()
	return state.Jobs["j"]
}

// firing requests a firing, and returns the command that starts it.
func (r *rig) firing(on fsm.Runner) fsm.FireJob {
	r.must(fsm.QueueJob{ID: "j"})
	j := r.job()
	return fsm.FireJob{
		ID: "j", Revision: j.Revision, Firing: j.NextFiring(), Queued: j.Queue[0].Index, LIB: 100, On: &on,
	}
}

func (r *rig) fire() { r.must(r.firing(here)) }

func (r *rig) pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func (r *rig) reported() (n int) {
	r.locked(func() { n = len(r.reports) })
	return n
}

// expect checks the newest result.
func (r *rig) expect(outcome fsm.JobOutcome, text string) {
	r.t.Helper()
	j := r.job()
	if j.Firing != nil || len(j.Results) == 0 {
		r.t.Fatalf("the firing has not ended: %+v", j.Firing)
	}
	if got := j.Results[len(j.Results)-1]; got.Outcome != outcome || !strings.Contains(got.Text, text) {
		r.t.Errorf("ended as %s %q, want %s %q", got.Outcome, got.Text, outcome, text)
	}
}

func untilStopped(ctx context.Context, _ Attempt) Result {
	<-ctx.Done()
	return Failed(ctx.Err())
}

func finalUnless(err error) Result {
	if err != nil {
		return Failed(err)
	}
	return Result{End: fsm.EndFinal}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
