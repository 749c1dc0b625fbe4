package operations

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/fsm"
)

// fakeHome is a NodeUpdater that records its calls and does what the test sets.
type fakeHome struct {
	called
	view  UpdaterView
	sum   string // checksum from the source; "": the source does not answer
	block func(ctx context.Context, call string, say func(int, string)) error

	refusal error // of CheckNextProgram
}

// called records the calls of a fake that does not allow concurrent ones.
type called struct {
	mu    sync.Mutex
	calls []string
	at    int // running calls
}

// begin records a call; the returned function ends it.
func (c *called) begin(call string) (end func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.calls = append(c.calls, call)
	if c.at++; c.at > 1 {
		panic("two calls at once: " + call)
	}
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.at--
	}
}

func newFakeHome() *fakeHome {
	return &fakeHome{view: UpdaterView{Tag: "v1", StartedTag: "v1", Config: "c1"}, block: func(context.Context, string, func(int, string)) error { return nil }}
}

func (h *fakeHome) do(ctx context.Context, call string, say func(int, string)) error {
	defer h.begin(call)()
	return h.block(ctx, call, say)
}

func (h *fakeHome) said() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.calls)
}

func (h *fakeHome) View() UpdaterView {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.view
}

func (h *fakeHome) Changed() <-chan struct{} { return nil }

func (h *fakeHome) Resolve(_ context.Context, u fsm.Upgrade) (string, error) {
	if h.sum == "" {
		return "", errors.New("the source does not answer")
	}
	return h.sum, nil
}

func (h *fakeHome) CheckNextProgram(context.Context, uint64, string) (string, error) {
	return "", h.refusal
}

// NewProgramAt is zero: nobody replaces the binary of a version.
func (*fakeHome) NewProgramAt() time.Time { return time.Time{} }

// SnapshotReason finds none: all versions have one format.
func (*fakeHome) SnapshotReason(context.Context, string) string { return "" }

// HasSnapshot is true once a snapshot has been asked for.
func (h *fakeHome) HasSnapshot() bool { return slices.Contains(h.said(), "snapshot") }

func (h *fakeHome) SnapshotBefore(ctx context.Context, _ string) (string, error) {
	return "", h.do(ctx, "snapshot", nil)
}

func (h *fakeHome) Stage(ctx context.Context, u fsm.Upgrade, say func(int, string)) (string, error) {
	return "sum", h.do(ctx, "stage "+u.Tag, say)
}

func (h *fakeHome) Ready(ctx context.Context, _ fsm.Upgrade) error { return h.do(ctx, "ready", nil) }

func (h *fakeHome) Become(ctx context.Context, tag, config string, say func(int, string)) error {
	if err := h.do(ctx, "become "+tag+","+config, say); err != nil {
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if tag != "" {
		h.view.Tag, h.view.StartedTag = tag, tag
	}
	if config != "" {
		h.view.Config = config
	}
	return nil
}

func (h *fakeHome) Prove(ctx context.Context, _ func() chain.Slot, _ func() bool, say func(int, string)) error {
	return h.do(ctx, "prove", say)
}

func (h *fakeHome) Snapshot(ctx context.Context) (string, error) {
	return "", h.do(ctx, "snapshot", nil)
}
func (h *fakeHome) Arm(ctx context.Context, _ uint32) error { return h.do(ctx, "arm", nil) }
func (h *fakeHome) Disarm(ctx context.Context) error        { return h.do(ctx, "disarm", nil) }
func (h *fakeHome) Triggered(ctx context.Context, _ fsm.Upgrade) (bool, string, error) {
	return false, "", h.do(ctx, "triggered", nil)
}

// TestUpgradeResolves: all members must use the checksum that the operator gave, or else the source's when the upgrade was
// requested.
func TestUpgradeResolves(t *testing.T) {
	said, asked := strings.Repeat("1", 64), strings.Repeat("2", 64)
	for _, c := range []struct{ sum, asked, want string }{{said, "", said}, {said, asked, asked}, {"", "", ""}, {"", asked, asked}} {
		s, peers := world()
		g := newGroup(s, peers)
		m := newMachine(t, g, "a", incA)
		h := newFakeHome()
		h.sum, m.updater = c.sum, h
		if _, err := m.Upgrade(t.Context(), fsm.Upgrade{Tag: "v2", SHA256: c.asked}, nil, RequestOptions{}); err != nil {
			t.Fatal(err)
		}
		if got := g.State.Operations[0].Roll.Upgrade.SHA256; got != c.want {
			t.Errorf("the source says %q, asked for is %q: %q", c.sum, c.asked, got)
		}
	}
}

// memberFixture is member b of a group at a step of an operation, with its controller and the bubble's clock.
type memberFixture struct {
	*machine
	home   *fakeHome
	worker *rollingMember
	cancel context.CancelFunc
	done   chan struct{}
	mu     sync.Mutex
	told   []fsm.ReportOperation
	when   []time.Time
}

// runMember runs b's controller in a synctest bubble.
func runMember(t *testing.T, w *operationFixture, change ...func(*memberFixture)) *memberFixture {
	t.Helper()
	move := time.Until(testNow) // the bubble has its own clock
	w.op.Deadline -= move.Milliseconds()
	for i := range w.op.Steps {
		w.op.Steps[i].Since -= move.Milliseconds()
	}
	w.s.Operations = append(w.s.Operations, w.op)
	g := newGroup(w.s, w.peers)
	a := &memberFixture{machine: newMachine(t, g, "b", incB), home: newFakeHome(), done: make(chan struct{})}
	a.now, a.updater = time.Now, a.home
	a.node.Info.State = "running"
	g.Before = func(c fsm.Command) error {
		if r, ok := c.(fsm.ReportOperation); ok {
			a.mu.Lock()
			defer a.mu.Unlock()
			a.told, a.when = append(a.told, r), append(a.when, time.Now())
		}
		return nil
	}
	for _, f := range change {
		f(a)
	}
	a.worker = newRollingMember(a.Coordinator)
	ctx, cancel := context.WithCancel(t.Context())
	a.cancel = cancel
	go func() {
		defer close(a.done)
		a.lease.Loop(ctx, a.worker, a.worker.changed)
		a.worker.end()
	}()
	t.Cleanup(func() { cancel(); <-a.done })
	return a
}

func (a *memberFixture) reports() []fsm.ReportOperation {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.told)
}

// last returns the last report.
func (a *memberFixture) last() fsm.ReportOperation {
	list := a.reports()
	if len(list) == 0 {
		return fsm.ReportOperation{}
	}
	return list[len(list)-1]
}

// TestMemberRunsRollingSteps in each step, and after a restart of its process in the middle of it.
func TestMemberRunsRollingSteps(t *testing.T) {
	again := func(w *operationFixture) { w.now().Assignments[0].Incarnation = incC }
	runs := func(tag string) func(*memberFixture) {
		return func(a *memberFixture) { a.home.view.Tag, a.home.view.StartedTag = tag, tag }
	}
	wanted := func(h fsm.Home) func(*operationFixture) { return func(w *operationFixture) { w.s.Homes["b"] = h } }
	refused := wanted(fsm.Home{Config: "c0", RefusedConfig: "c1"})
	for name, c := range map[string]struct {
		w      *operationFixture
		change func(*memberFixture)
		calls  string
		fault  string
	}{
		"a restart":                            {rollingAt(fsm.KindRestart, fsm.StepRestart, "b"), nil, "become ,; prove", ""},
		"a restart, its process was restarted": {rollingAt(fsm.KindRestart, fsm.StepRestart, "b").with(again), nil, "prove", ""},
		"the same, but its node is down":       {rollingAt(fsm.KindRestart, fsm.StepRestart, "b").with(again), func(a *memberFixture) { a.node.Info.State = "failed" }, "become ,; prove", ""},
		"a restart that puts right":            {rollingAt(fsm.KindRestart, fsm.StepRestart, "b").with(wanted(fsm.Home{Tag: "v0"})), nil, "stage v0; become v0,; prove", ""},
		"the same, its process was restarted":  {rollingAt(fsm.KindRestart, fsm.StepRestart, "b").with(again).with(wanted(fsm.Home{Tag: "v0"})), nil, "stage v0; become v0,; prove", ""},
		"a configuration that is put right":    {rollingAt(fsm.KindRestart, fsm.StepRestart, "b").with(refused), nil, "become ,c0; prove", ""},
		"a switch":                             {rollingAt(fsm.KindUpgrade, fsm.StepSwitch, "b"), nil, "ready; become v2,; prove", ""},
		"a switch with a refused file":         {rollingAt(fsm.KindUpgrade, fsm.StepSwitch, "b").with(refused), nil, "ready; become v2,c0; prove", ""},
		"a switch after a failed revert":       {rollingAt(fsm.KindUpgrade, fsm.StepSwitch, "b").with(refused).justFailed(fsm.KindRestart, "b"), nil, "ready; become v2,; prove", ""},
		"a switch, it was made":                {rollingAt(fsm.KindUpgrade, fsm.StepSwitch, "b").with(again), runs("v2"), "prove", ""},
		"a switch, it was not":                 {rollingAt(fsm.KindUpgrade, fsm.StepSwitch, "b").with(again), nil, "ready; become v2,; prove", ""},
		"a switch, half made":                  {rollingAt(fsm.KindUpgrade, fsm.StepSwitch, "b"), func(a *memberFixture) { a.home.view.Tag = "v2" }, "ready; become v2,; prove", ""},
		"a switch, made, but the node is down": {rollingAt(fsm.KindUpgrade, fsm.StepSwitch, "b"), func(a *memberFixture) { runs("v2")(a); a.node.Info.State = "stopped" }, "ready; become v2,; prove", ""},
		"one that is not ready":                {rollingAt(fsm.KindUpgrade, fsm.StepSwitch, "b"), fails("ready"), "ready", "not ready for the upgrade: no luck"},
		"one that does not start":              {rollingAt(fsm.KindUpgrade, fsm.StepSwitch, "b"), fails("become v2,"), "ready; become v2,", "no luck"},
		"one that is not proved":               {rollingAt(fsm.KindUpgrade, fsm.StepSwitch, "b"), fails("prove"), "ready; become v2,; prove", "no luck"},
		"a way back":                           {rollingAt(fsm.KindUpgrade, fsm.StepUndo, "b").with(wanted(fsm.Home{Tag: "v1"})), runs("v2"), "become v1,; prove", ""},
		"a way back from nowhere":              {rollingAt(fsm.KindUpgrade, fsm.StepUndo, "b").with(wanted(fsm.Home{Tag: "v1"})), nil, "prove", ""},
		"a way back with the node down":        {rollingAt(fsm.KindUpgrade, fsm.StepUndo, "b").with(wanted(fsm.Home{Tag: "v1"})), func(a *memberFixture) { a.node.Info.State = "backoff" }, "become v1,; prove", ""},
		"a rollout":                            {rollingAt(fsm.KindRollout, fsm.StepRestart, "b"), nil, "become ,x; prove", ""},
		"a rollout, it runs it":                {rollingAt(fsm.KindRollout, fsm.StepRestart, "b"), func(a *memberFixture) { a.home.view.Config = "x" }, "prove", ""},
		"a rollout's way back":                 {rollingAt(fsm.KindRollout, fsm.StepUndo, "b").with(wanted(fsm.Home{Config: "c0"})), nil, "become ,c0; prove", ""},
		"a stage":                              {rollingAt(fsm.KindUpgrade, fsm.StepStage, "a", "b", "c"), nil, "stage v2", ""},
		"a stage that fails":                   {rollingAt(fsm.KindUpgrade, fsm.StepStage, "a", "b", "c"), fails("stage v2"), "stage v2", "no luck"},
		"a chain snapshot":                     {rollingAt(fsm.KindUpgrade, fsm.StepSnapshot, "b"), nil, "snapshot", ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var change []func(*memberFixture)
				if c.change != nil {
					change = append(change, c.change)
				}
				a := runMember(t, c.w, change...)
				time.Sleep(time.Second)
				if got := strings.Join(a.home.said(), "; "); got != c.calls {
					t.Errorf("asked %q, want %q", got, c.calls)
				}
				r := a.last()
				if !r.Ended || !strings.Contains(r.Fault, c.fault) || c.fault == "" && (r.Fault != "" || r.Percent != 100) {
					t.Errorf("reported %+v", r)
				}
				if n := len(a.reports()); n != 1 {
					t.Errorf("%d reports: %+v", n, a.reports())
				}
			})
		})
	}
}

// fails makes one call fail.
func fails(call string) func(*memberFixture) {
	return func(a *memberFixture) {
		a.home.block = func(_ context.Context, c string, _ func(int, string)) error {
			if c == call {
				return errors.New("no luck")
			}
			return nil
		}
	}
}

// TestANodeIsStoppedOnlyWhenItIsFree: not while it holds the lease, while its gate may sign, or without a leader to
// confirm that.
func TestANodeIsStoppedOnlyWhenItIsFree(t *testing.T) {
	for name, hold := range map[string]func(a *memberFixture) (let func()){
		"the lease": func(a *memberFixture) func() {
			a.group.Set(func(s *fsm.State) { s.Lease.Holder, s.Lease.Incarnation = "b", incB })
			return func() { a.group.Set(func(s *fsm.State) { s.Lease.Holder, s.Lease.Incarnation = "a", incA }) }
		},
		"the lease of its former process": func(a *memberFixture) func() {
			a.group.Set(func(s *fsm.State) { s.Lease.Holder, s.Lease.Incarnation = "b", incC })
			return func() { a.group.Set(func(s *fsm.State) { s.Lease.Released = true }) }
		},
		"its gate": func(a *memberFixture) func() {
			a.gate.Permit(3, 100, 104)
			return func() { a.gate.Close(3) }
		},
		"a log that is ahead": func(a *memberFixture) func() { // the member has the lease but has not applied the grant
			once := sync.OnceFunc(func() { a.group.Set(func(s *fsm.State) { s.Lease.Holder, s.Lease.Incarnation = "b", incB }) })
			a.group.CatchUp = once
			return func() { a.group.Set(func(s *fsm.State) { s.Lease.Holder, s.Lease.Incarnation = "a", incA }) }
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var let func()
				a := runMember(t, rollingAt(fsm.KindRestart, fsm.StepRestart, "b"), func(a *memberFixture) { let = hold(a) })
				time.Sleep(10 * time.Second)
				if calls := a.home.said(); len(calls) > 0 {
					t.Fatalf("asked %v", calls)
				}
				if r := a.last(); !strings.Contains(r.Text, "waits") || r.Ended {
					t.Errorf("it says %+v", r)
				}
				let()
				time.Sleep(time.Second)
				if r := a.last(); !r.Ended || r.Fault != "" {
					t.Errorf("then %+v", r)
				}
			})
		})
	}
}

// TestNoNodeIsStoppedForAStepThatIsOver: the step has ended, but this member has not applied that entry yet.
func TestNoNodeIsStoppedForAStepThatIsOver(t *testing.T) {
	for name, end := range map[string]func(*fsm.Operation){
		"ended": func(o *fsm.Operation) { o.Outcome = fsm.Expired },
		"on": func(o *fsm.Operation) {
			o.Steps = append(slices.Clone(o.Steps), fsm.Step{Name: fsm.StepRestart, Assignee: "c", Assignments: []fsm.Assignment{{Member: "c", Incarnation: incC}}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a := runMember(t, rollingAt(fsm.KindRestart, fsm.StepRestart, "b"), func(a *memberFixture) {
					a.group.CatchUp = sync.OnceFunc(func() {
						a.group.Set(func(s *fsm.State) {
							s.Operations = slices.Clone(s.Operations)
							end(&s.Operations[0])
						})
					})
				})
				time.Sleep(10 * time.Second)
				if calls := a.home.said(); len(calls) > 0 {
					t.Fatalf("asked %v", calls)
				}
			})
		})
	}
}

// TestProgress is reported at intervals, and only if it changed.
func TestProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := runMember(t, rollingAt(fsm.KindRestart, fsm.StepRestart, "b"), func(a *memberFixture) {
			a.home.block = func(ctx context.Context, call string, say func(int, string)) error {
				if call != "prove" {
					return nil
				}
				for i := range 100 { // 10 s of changes, then 10 s without
					say(i, "its head is "+strings.Repeat("1", i%4+1)+" slots behind")
					control.Sleep(ctx, 100*time.Millisecond)
				}
				control.Sleep(ctx, 10*time.Second)
				return nil
			}
		})
		time.Sleep(30 * time.Second)
		list := a.reports()
		if len(list) < 5 || len(list) > 7 {
			t.Errorf("%d reports: %+v", len(list), list)
		}
		for i := 1; i < len(list)-1; i++ {
			if d := a.when[i].Sub(a.when[i-1]); d < reportInterval {
				t.Errorf("report %d after %s", i, d)
			}
		}
		for _, r := range list {
			if r.Percent < 50 {
				t.Errorf("a proof is the second half: %+v", r)
			}
		}
	})
}

// TestHungStep does not block the controller. It ends a little before the deadline, with the last progress as the
// reason, or with the manager.
func TestHungStep(t *testing.T) {
	hangs := func(a *memberFixture) {
		a.home.block = func(ctx context.Context, call string, say func(int, string)) error {
			if call == "prove" {
				say(40, "no p2p peers")
				<-ctx.Done()
				return ctx.Err()
			}
			return nil
		}
	}
	synctest.Test(t, func(t *testing.T) {
		a := runMember(t, rollingAt(fsm.KindRestart, fsm.StepRestart, "b"), hangs) // 50 s are left
		for range 47 {
			time.Sleep(time.Second)
			if name, silent := a.manager.StalestController(); silent > 2*time.Second {
				t.Fatalf("%s has not come round for %s", name, silent)
			}
		}
		if a.last().Ended {
			t.Fatalf("given up: %+v", a.last())
		}
		time.Sleep(2 * time.Second)
		if r := a.last(); !r.Ended || r.Fault != "not done within 1m0s: no p2p peers" {
			t.Errorf("%+v", r)
		}
	})
	synctest.Test(t, func(t *testing.T) {
		a := runMember(t, rollingAt(fsm.KindRestart, fsm.StepRestart, "b"), hangs)
		time.Sleep(5 * time.Second)
		a.cancel()
		synctest.Wait()
		select {
		case <-a.done:
		default:
			t.Fatal("it does not end with the manager")
		}
		if a.last().Ended {
			t.Errorf("an end is told: %+v", a.last())
		}
	})
}

// TestWhatStopsNodesGoesFirst: the wait for a block is interrupted for a restart and resumes afterwards.
func TestWhatStopsNodesGoesFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := rollingAt(fsm.KindUpgrade, fsm.StepTrigger, "a", "b", "c")
		w.op.Roll.Upgrade.Feature = "F"
		w.op.Deadline += 3_600_000
		a := runMember(t, w)
		time.Sleep(5 * time.Second)
		if calls := a.home.said(); len(calls) != 3 || calls[0] != "triggered" {
			t.Fatalf("asked %v", calls)
		}
		other := rollingAt(fsm.KindRestart, fsm.StepRestart, "b").op
		other.ID = 70
		other.Deadline = time.Now().Add(time.Minute).UnixMilli()
		a.group.Set(func(s *fsm.State) { s.Operations = append(slices.Clone(s.Operations), other) })
		time.Sleep(2 * time.Second)
		if calls := a.home.said(); !slices.Contains(calls, "become ,") || calls[len(calls)-1] != "triggered" {
			t.Fatalf("asked %v", calls)
		}
		if r := a.reports()[len(a.reports())-1]; r.ID == 70 && !r.Ended {
			t.Errorf("%+v", a.reports())
		}
	})
}

// TestAStopAtABlockIsTakenBack if its hard fork is off, and only then.
func TestAStopAtABlockIsTakenBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := rollingAt(fsm.KindUpgrade, fsm.StepArm, "a", "b", "c")
		w.op.Roll.Upgrade.HardFork, w.op.Roll.Upgrade.AtBlock = true, 1000
		a := runMember(t, w)
		time.Sleep(5 * time.Second)
		if calls := a.home.said(); !slices.Equal(calls, []string{"arm", "ready"}) {
			t.Fatalf("asked %v", calls)
		}
		a.group.Set(func(s *fsm.State) {
			s.Operations = slices.Clone(s.Operations)
			s.Operations[0].Outcome = fsm.Failed
		})
		time.Sleep(5 * time.Second)
		if calls := a.home.said(); !slices.Equal(calls, []string{"arm", "ready", "disarm"}) {
			t.Errorf("asked %v", calls)
		}
	})
}

// A node outlives its manager, and so does the order to stop at a block.
func TestTheNextManagerTakesBackAStopAtABlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := forkAt(fsm.StepArm, 600, "a", "b", "c")
		w.op.Outcome = fsm.Canceled
		a := runMember(t, w)
		time.Sleep(time.Minute)
		wantCalls(t, a, "disarm")
	})
}

// TestPutHome: a changed version or configuration is reported.
func TestPutHome(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*fsm.State, *UpdaterView)
		told   bool
	}{
		"for the first time": {func(*fsm.State, *UpdaterView) {}, true},
		"it offers something": {func(s *fsm.State, v *UpdaterView) {
			s.Homes, v.OfferedConfig = map[string]fsm.Home{"b": {Reported: fsm.NodeReport{Tag: "v1", Config: "c1"}}}, "c2"
		}, true},
		"the state says so already": {func(s *fsm.State, v *UpdaterView) {
			s.Homes = map[string]fsm.Home{"b": {Reported: fsm.NodeReport{Tag: "v1", Config: "c1"}}}
		}, false},
		"not by a process that is not known yet": {func(s *fsm.State, _ *UpdaterView) {
			m := s.Members["b"]
			m.Incarnation = incC
			s.Members["b"] = m
		}, false},
	} {
		s, peers := world()
		h := newFakeHome()
		c.change(s, &h.view)
		g := newGroup(s, peers)
		m := newMachine(t, g, "b", incB)
		m.updater = h
		m.reconcile(t, &updaterReporter{m.Coordinator})
		if told := len(g.Log) == 1; told != c.told {
			t.Errorf("%s: %+v", name, g.Log)
		}
	}
}

// snapshotHome is a fakeHome that needs a chain snapshot for every new version.
type snapshotHome struct{ *fakeHome }

func (snapshotHome) SnapshotReason(context.Context, string) string { return "another format" }

// The operator may have accepted the downtime when the cluster had only one node.
func TestTheHolderTakesNoSnapshotForASwitchIfThereAreOtherNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := rollingAt(fsm.KindUpgrade, fsm.StepSwitch, "b").holder("b")
		w.op.Roll.Downtime = true
		wantCalls(t, runMember(t, w, func(a *memberFixture) { a.updater = snapshotHome{a.home} }))
	})
}

func TestAProgramThatFailsItsCheckStopsNoNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := rollingAt(fsm.KindRestart, fsm.StepRestart, "b")
		wantCalls(t, runMember(t, w, func(a *memberFixture) { a.home.refusal = errors.New("it does not load") }))
	})
}
