package node

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/internal/durable"
	"roundtable/node/nodeapi"
	"roundtable/node/nodelog"
	"roundtable/test/kit"
)

// rig is a supervisor with a fake nodeos in its own directory.
type rig struct {
	*Supervisor
	t    *testing.T
	dir  string
	pipe *nodelog.Pipeline
	end  func() // stops Run and waits for it
}

func newDir(t *testing.T, mode string) string {
	t.Helper()
	dir := t.TempDir()
	for path, text := range map[string]string{"config/config.ini": "http-server-address = " + kit.LoopbackAddress(t), "data/mode": mode} {
		if err := durable.Write(filepath.Join(dir, path), []byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func setMode(t *testing.T, dir, mode string) {
	t.Helper()
	if err := durable.Write(filepath.Join(dir, "data/mode"), []byte(mode)); err != nil {
		t.Fatal(err)
	}
}

func newRig(t *testing.T, mode string, change func(*Config)) *rig {
	t.Helper()
	dir := newDir(t, mode)
	r := &rig{t: t, dir: dir, pipe: nodelog.NewPipeline(nodelog.PipelineConfig{})}
	ini := string(must[[]byte](t)(os.ReadFile(dir + "/config/config.ini")))
	client := must[*nodeapi.Client](t)(nodeapi.New(nodeapi.Config{Addr: strings.TrimPrefix(ini, "http-server-address = ")}))
	cfg := Config{
		Path: os.Args[0], Env: append(os.Environ(), "NODE_TEST_ROLE=nodeos", "JOURNAL_STREAM=8:1234"),
		ConfigDir: dir + "/config", DataDir: dir + "/data", Pipeline: r.pipe, Client: client,
		StartTimeout: 10 * time.Second, StopTimeout: 10 * time.Second, TermEvery: 50 * time.Millisecond,
		Budget: Budget{Min: 10 * time.Millisecond, Max: time.Minute}, Log: slog.New(slog.DiscardHandler),
	}
	if change != nil {
		change(&cfg)
	}
	r.Supervisor = must[*Supervisor](t)(New(cfg))
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- r.Run(ctx) }()
	ended := false
	r.end = func() {
		if ended {
			return
		}
		ended = true
		cancel()
		select {
		case err := <-done:
			if err != nil {
				t.Error(err)
			}
		case <-time.After(20 * time.Second):
			t.Error("Run does not end")
		}
		client.Close()
		r.pipe.Close()
	}
	t.Cleanup(r.end)
	return r
}

func (r *rig) until(what string, cond func(Status) bool) Status {
	r.t.Helper()
	defer func() {
		if r.t.Failed() {
			r.t.Log(strings.Join(r.pipe.Lines(10), "\n"))
		}
	}()
	return kit.AwaitWatched(r.t, 20*time.Second, what, r.Watch, cond)
}

func (r *rig) starts() []string {
	r.t.Helper()
	b, _ := os.ReadFile(r.dir + "/data/starts")
	return strings.Split(strings.TrimSpace(string(b)), "\n")
}

func isState(s State) func(Status) bool { return func(st Status) bool { return st.State == s } }

func TestSupervisorLife(t *testing.T) {
	r := newRig(t, "ok", nil)
	ctx := t.Context()
	st := r.until("running", isState(StateRunning))
	if st.PID == 0 || st.Starts != 1 || st.Restarts != 0 {
		t.Error(st)
	}
	if pgid := must[int](t)(unix.Getpgid(st.PID)); pgid != st.PID {
		t.Error("no process group of its own")
	}
	if err := r.Start(ctx); err != nil { // already up
		t.Error(err)
	}
	if err := r.Restart(ctx, "--genesis-json", "g"); err != nil {
		t.Error(err)
	}
	again := r.Status()
	if again.PID == st.PID || again.Starts != 2 || again.Restarts != 0 || again.LastExit.Cause != CauseClean || !again.LastExit.Asked || again.LastExit.Suspect {
		t.Error(again)
	}
	if err := r.Stop(ctx); err != nil {
		t.Error(err)
	}
	if st := r.Status(); st.State != StateStopped || st.PID != 0 {
		t.Error(st)
	}
	if err := r.Start(ctx); err != nil {
		t.Error(err)
	}
	if err := r.Start(ctx, "--signature-provider=x"); !errors.Is(err, ErrOwned) {
		t.Error(err)
	}
	r.end()
	if err := r.Start(ctx); !errors.Is(err, ErrClosed) {
		t.Error(err)
	}
	starts := r.starts()
	if len(starts) != 3 {
		t.Fatal(starts)
	}
	for i, s := range starts {
		if !strings.Contains(s, " -e --pause-on-startup") || !strings.HasSuffix(s, `JOURNAL=""`) || strings.Contains(s, "--genesis-json g") != (i == 1) {
			t.Error(s)
		}
	}
	if l, err := AcquireLock(r.dir + "/data"); err != nil || l.Release() != nil {
		t.Error("Run must give the lock back", err)
	}
}

func TestSupervisorReplaysADirtyState(t *testing.T) {
	r := newRig(t, "ok", nil)
	st := r.until("running", isState(StateRunning))
	r.Kill()
	st = r.until("running again", func(s Status) bool { return s.State == StateRunning && s.PID != st.PID })
	starts := r.starts()
	if len(starts) != 3 || !strings.Contains(starts[2], "--replay-blockchain") || strings.Contains(starts[1], "replay") {
		t.Fatal(strings.Join(starts, "\n"))
	}
	if !st.Replaying || st.Restarts != 2 || st.LastExit.Cause != CauseDirty || !st.LastExit.Suspect {
		t.Error(st)
	}
	if err := r.Restart(t.Context()); err != nil { // and the flag is not kept
		t.Fatal(err)
	}
	if starts = r.starts(); strings.Contains(starts[3], "replay") {
		t.Error(starts[3])
	}
}

// TestSupervisorStaysDown with a dirty state if a replay would be refused (fact 19) or the policy leaves the choice to the caller.
func TestSupervisorStaysDown(t *testing.T) {
	for mode, policy := range map[string]Recover{"partial": RecoverReplay, "ok": RecoverStay} {
		t.Run(mode, func(t *testing.T) {
			r := newRig(t, mode, func(c *Config) { c.Recover = policy })
			r.until("running", isState(StateRunning))
			r.Kill()
			st := r.until("failed", isState(StateFailed))
			if starts := r.starts(); len(starts) != 2 || !st.LastExit.Dirty() || !strings.Contains(st.Reason, "dirty") || st.Hint == "" {
				t.Fatal(starts, st)
			}
			if err := r.StoppedCleanly(); !errors.Is(err, ErrNotClean) {
				t.Error(err)
			}
			if err := r.Start(t.Context()); !errors.Is(err, ErrFailed) {
				t.Error(err)
			}
			if err := r.Start(t.Context(), "--replay-blockchain"); err != nil {
				t.Error(err)
			}
		})
	}
}

// TestSupervisorStartsOnceWithArguments: no plain start follows, because it could begin another chain.
func TestSupervisorStartsOnceWithArguments(t *testing.T) {
	r := newRig(t, "hang", func(c *Config) { c.StartDown, c.StartTimeout, c.ReplayTimeout = true, time.Millisecond, time.Hour })
	started := make(chan error, 1)
	go func() { started <- r.Start(t.Context(), "--snapshot", "/s.bin") }()
	r.until("starting", func(s Status) bool { return s.PID != 0 })
	kit.AwaitTrue(t, 10*time.Second, "the node has started", func() bool { return r.starts()[0] != "" })
	r.Kill() // not the StartTimeout
	if err := <-started; !errors.Is(err, ErrFailed) || !strings.Contains(err.Error(), "one-off arguments") {
		t.Error(err)
	}
	if st := r.Status(); st.State != StateFailed || st.LastExit.Cause != CauseKilled || !strings.Contains(r.starts()[0], "--snapshot /s.bin") {
		t.Error(st)
	}
	r = newRig(t, "exit254", func(c *Config) { c.StartDown = true })
	if err := r.Start(t.Context(), "--genesis-json", "g"); !errors.Is(err, ErrFailed) || len(r.starts()) != 1 {
		t.Error(err, r.starts())
	}

	r = newRig(t, "hang", func(c *Config) {
		c.StartDown, c.StartTimeout, c.ReplayTimeout = true, time.Millisecond, 100*time.Millisecond
		c.StopTimeout = c.TermEvery
	})
	if err := r.Start(t.Context(), "--snapshot", "/s.bin"); !errors.Is(err, ErrFailed) || r.Status().LastExit.Cause != CauseStartTimeout {
		t.Error(err)
	}

	// Once up, the node behaves like any other.
	r = newRig(t, "ok", func(c *Config) { c.StartDown = true })
	if err := r.Start(t.Context(), "--snapshot", "/s.bin"); err != nil {
		t.Fatal(err)
	}
	pid := r.Status().PID
	r.Kill()
	r.until("running again", func(s Status) bool { return s.State == StateRunning && s.PID != pid })
	if starts := r.starts(); len(starts) != 3 || strings.Contains(starts[1], "--snapshot") {
		t.Error(starts)
	}
}

func TestSupervisorWithoutRecovery(t *testing.T) {
	r := newRig(t, "ok", func(c *Config) { c.Recover = RecoverNone; c.Budget.Exits = 3 })
	r.until("running", isState(StateRunning))
	r.Kill()
	st := r.until("failed", isState(StateFailed))
	if starts := r.starts(); len(starts) != 3 || st.LastExit.Cause != CauseDirty || st.Hint == "" {
		t.Error(starts, st)
	}
}

func TestSupervisorCrashBudget(t *testing.T) {
	r := newRig(t, "exit254", func(c *Config) { c.StartDown = true })
	err := r.Start(t.Context())
	if !errors.Is(err, ErrExited) || !strings.Contains(err.Error(), "Unknown option 'zz' inside") {
		t.Error(err)
	}
	st := r.until("failed", isState(StateFailed))
	if st.Starts != 5 || st.LastExit.Cause != CauseConfig || !strings.Contains(st.Reason, "5 exits in 10m0s") || len(st.LastExit.Lines) < 3 {
		t.Error(st)
	}
	setMode(t, r.dir, "ok")
	if err := r.Start(t.Context()); err != nil {
		t.Error(err)
	}
	if starts := r.starts(); len(starts) != 6 || strings.Contains(strings.Join(starts, ""), "replay") {
		t.Error("254 must never lead to a replay", starts)
	}
}

// blockedWriter discards what it gets, once it is closed.
type blockedWriter chan struct{}

func (w blockedWriter) Write(p []byte) (int, error) {
	<-w
	return len(p), nil
}

func TestSupervisorStartTimeout(t *testing.T) {
	// The supervisor logs an error before it sends SIGTERM. It waits there until the new process ignores that signal.
	log := make(blockedWriter)
	r := newRig(t, "hang", func(c *Config) {
		c.StartTimeout, c.StopTimeout, c.Budget.Exits = 100*time.Millisecond, 100*time.Millisecond, 1
		c.Log = slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelError}))
	})
	func() {
		defer close(log)
		kit.AwaitTrue(t, time.Minute, "the node has started", func() bool { return r.starts()[0] != "" })
	}()
	st := r.until("failed", isState(StateFailed))
	if st.LastExit.Cause != CauseStartTimeout || !st.LastExit.Suspect || st.LastExit.Signal != syscall.SIGKILL {
		t.Error(st)
	}
}

// TestSupervisorWaitsForWork: a nodeos that works silently is not killed while it starts or stops; one that never finishes is.
func TestSupervisorWaitsForWork(t *testing.T) {
	t.Attr("ci", "timed")
	if testing.Short() {
		t.Skip("a busy machine would make the node look idle")
	}
	r := newRig(t, "works", func(c *Config) { c.StartTimeout, c.StopTimeout = 400*time.Millisecond, 400*time.Millisecond })
	r.until("running", isState(StateRunning))
	if err := r.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	if st := r.Status(); st.Starts != 1 || st.LastExit.Cause != CauseClean || st.LastExit.Suspect {
		t.Fatal(st)
	}
	r.Tune(Tuning{StopTimeout: 400 * time.Millisecond, StartLimit: 200 * time.Millisecond, Budget: Budget{Exits: 1}})
	if err := r.Start(t.Context()); !errors.Is(err, ErrFailed) || r.Status().LastExit.Cause != CauseStartTimeout {
		t.Error(err)
	}
	r.Tune(Tuning{StopTimeout: 400 * time.Millisecond, StopLimit: 500 * time.Millisecond})
	if err := r.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := r.Stop(t.Context()); err != nil || r.Status().LastExit.Cause != CauseStopTimeout {
		t.Error(err, r.Status())
	}
}

func TestSupervisorStopLadder(t *testing.T) {
	r := newRig(t, "slow", nil) // handles only the third SIGTERM
	r.until("running", isState(StateRunning))
	if err := r.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	if e := r.Status().LastExit; e.Cause != CauseClean || e.Suspect {
		t.Error(e)
	}
	setMode(t, r.dir, "stubborn")
	if err := r.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	r.Tune(Tuning{StopTimeout: 200 * time.Millisecond})
	if err := r.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	if e := r.Status().LastExit; e.Cause != CauseStopTimeout || !e.Suspect || e.Signal != syscall.SIGKILL {
		t.Error(e)
	}
}

// TestSupervisorStopDelay: a node that is to stop goes on for that long and is no longer shown as running. The end of Run does not wait for it.
func TestSupervisorStopDelay(t *testing.T) {
	delay := 300 * time.Millisecond
	r := newRig(t, "", func(c *Config) { c.StopDelay = func() time.Duration { return delay } })
	r.until("up", func(s Status) bool { return s.State == StateRunning })
	begun := time.Now()
	if err := r.Stop(t.Context()); err != nil || time.Since(begun) < delay {
		t.Errorf("stopped after %v: %v", time.Since(begun), err)
	}
	if err := r.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	delay = time.Hour
	go func() { _ = r.Stop(t.Context()) }()
	r.until("stopping", func(s Status) bool { return s.State == StateStopping })
	if _, err := r.cfg.Client.Info(t.Context()); err != nil {
		t.Errorf("the node does not answer during the delay: %v", err)
	}
	r.end()
}

func TestSupervisorStopDuringStart(t *testing.T) {
	r := newRig(t, "ok", func(c *Config) {
		c.StartDown = true
		c.Ready = func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }
	})
	started := make(chan error, 1)
	go func() { started <- r.Start(t.Context()) }()
	r.until("starting", func(s Status) bool { return s.PID != 0 })
	if err := r.Stop(t.Context()); err != nil {
		t.Error(err)
	}
	select {
	case err := <-started:
		if !errors.Is(err, ErrOvertaken) {
			t.Error(err)
		}
	case <-time.After(10 * time.Second):
		t.Error("Start still waits")
	}
}

// TestSupervisorReadsAFlood: stdout and stderr are always drained, and the node still handles SIGTERM.
func TestSupervisorReadsAFlood(t *testing.T) {
	r := newRig(t, "flood", nil)
	r.until("running", isState(StateRunning))
	kit.AwaitTrue(t, 10*time.Second, "20,000 lines have been read", func() bool { return r.pipe.Stats().Lines > 20000 })
	if err := r.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	if e := r.Status().LastExit; e.Cause != CauseClean {
		t.Error(e)
	}
}

// TestSupervisorStopBlock: a node that reached its stop block is not started again, and starts when it is told to.
func TestSupervisorStopBlock(t *testing.T) {
	r := newRig(t, "block", nil)
	st := r.until("down", isState(StateFailed))
	if e := st.LastExit; st.Starts != 1 || e.Cause != CauseStopBlock || e.Suspect || !strings.Contains(st.Reason, "Block 60 reached") || st.Hint == "" {
		t.Errorf("%s, %+v", st, e)
	}
	setMode(t, r.dir, "ok")
	if err := r.Start(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestSupervisorHandsOutStdout(t *testing.T) {
	calls := 0
	lines := make(chan string, 16)
	r := newRig(t, "flood", func(c *Config) {
		c.Stdout = func() (*os.File, error) {
			calls++
			rd, wr, err := os.Pipe()
			if err != nil {
				return nil, err
			}
			go func() {
				defer func() { _ = rd.Close() }()
				n := 0
				for in := bufio.NewScanner(rd); in.Scan(); n++ {
					if n == 0 {
						lines <- in.Text()
					}
				}
				lines <- "eof" // only once the supervisor has closed its copy
			}()
			return wr, nil
		}
	})
	r.until("running", isState(StateRunning))
	if l := <-lines; !strings.HasPrefix(l, "out ") {
		t.Error(l)
	}
	if err := r.Restart(t.Context()); err != nil {
		t.Fatal(err)
	}
	if l := <-lines; l != "eof" || calls != 2 {
		t.Error(l, calls)
	}
	r.end()
	<-lines
	<-lines
}

func TestSupervisorPortInUseIsNotReady(t *testing.T) {
	r := newRig(t, "ok", func(c *Config) { c.StartDown = true; c.Budget.Exits = 1 })
	ini := string(must[[]byte](t)(os.ReadFile(r.dir + "/config/config.ini")))
	l := must[net.Listener](t)(net.Listen("tcp", strings.TrimPrefix(ini, "http-server-address = ")))
	defer func() { _ = l.Close() }()
	if err := r.Start(t.Context()); !errors.Is(err, ErrFailed) {
		t.Error(err)
	}
	if e := r.Status().LastExit; e.Cause != CausePortInUse || e.Hint() == "" {
		t.Error(e)
	}
}

func TestSupervisorRefusals(t *testing.T) {
	r := newRig(t, "ok", func(c *Config) { c.StartDown = true; c.Budget.Exits = 1 })
	if _, err := New(r.cfg); !errors.Is(err, ErrLocked) || !strings.Contains(err.Error(), fmt.Sprintf("held by pid %d", os.Getpid())) {
		t.Error(err)
	}
	cfg := r.cfg
	cfg.Args, cfg.Program = []string{"--data", "/elsewhere"}, nil
	if _, err := New(cfg); !errors.Is(err, ErrOwned) {
		t.Error(err)
	}
	if _, err := New(Config{}); err == nil {
		t.Error("an empty config")
	}

	if err := os.Remove(r.dir + "/config/config.ini"); err != nil {
		t.Fatal(err)
	}
	if err := r.Start(t.Context()); err == nil || !strings.Contains(err.Error(), "no config.ini") {
		t.Error(err)
	}
	if e := r.Status().LastExit; e.Cause != CauseCannotStart {
		t.Error(e)
	}
}

// underManager starts a manager in another process, with a child whose pid it returns. kill kills the manager and fails the test if the child
// survives.
func underManager(t *testing.T, env ...string) (manager *exec.Cmd, pid int, kill func(child string)) {
	t.Helper()
	manager = exec.Command(os.Args[0])
	manager.Env = append(append(os.Environ(), "NODE_TEST_ROLE=manager"), env...)
	out := must[interface{ Read([]byte) (int, error) }](t)(manager.StdoutPipe())
	if err := manager.Start(); err != nil {
		t.Fatal(err)
	}
	if _, err := fmt.Fscanf(out, "child %d\n", &pid); err != nil {
		t.Fatal(err)
	}
	fd := must[int](t)(unix.PidfdOpen(pid, 0))
	t.Cleanup(func() { _ = unix.Close(fd) })
	if gone, _ := waitPidfd(t.Context(), fd, 0); gone {
		t.Fatal("dead too early")
	}
	return manager, pid, func(child string) {
		t.Helper()
		_ = manager.Process.Kill()
		_ = manager.Wait()
		if gone, err := waitPidfd(t.Context(), fd, 10*time.Second); !gone || err != nil {
			t.Fatal(child, "outlived its manager", err)
		}
	}
}

// TestChildDiesWithItsManager: SIGKILL for the manager must end its node [L10].
func TestChildDiesWithItsManager(t *testing.T) {
	dir := newDir(t, "ok")
	manager, pid, kill := underManager(t, "NODE_TEST_DIR="+dir)
	if _, err := AcquireLock(dir + "/data"); !errors.Is(err, ErrLocked) || !strings.Contains(err.Error(), fmt.Sprint("pid ", manager.Process.Pid)) {
		t.Error(err)
	}
	kill("the node")
	l := must[*Lock](t)(AcquireLock(dir + "/data")) // the lock ended with the manager
	if l.content.Child == nil || l.content.Child.PID != pid || l.Orphan() != 0 {
		t.Errorf("%+v", l.content)
	}
	if clean, err := l.reap(t.Context(), reapLimits(time.Second), slog.New(slog.DiscardHandler)); !clean || err != nil ||
		l.content.Child != nil {
		t.Error(clean, err)
	}
	_ = l.Release()
}

// TestOrphanIsStoppedFirst: a node that survived its manager is stopped or killed before another one starts.
func TestOrphanIsStoppedFirst(t *testing.T) {
	for mode, clean := range map[string]bool{"ok": true, "stubborn": false} {
		t.Run(mode, func(t *testing.T) {
			dir := newDir(t, mode)
			orphan := exec.Command(os.Args[0], "--config-dir", dir+"/config", "--data-dir", dir+"/data")
			orphan.Env = append(os.Environ(), "NODE_TEST_ROLE=nodeos")
			stderr := must[interface{ Read([]byte) (int, error) }](t)(orphan.StderrPipe())
			if err := orphan.Start(); err != nil {
				t.Fatal(err)
			}
			for in := bufio.NewScanner(stderr); in.Scan() && !strings.Contains(in.Text(), "start listening"); {
				continue
			}
			l := must[*Lock](t)(AcquireLock(dir + "/data"))
			if err := l.SetChild(orphan.Process.Pid); err != nil {
				t.Fatal(err)
			}
			_ = l.Release()
			l = must[*Lock](t)(AcquireLock(dir + "/data"))
			defer func() { _ = l.Release() }()
			if l.Orphan() != orphan.Process.Pid {
				t.Fatal(l.Orphan())
			}
			limit := 200 * time.Millisecond
			if clean {
				limit = 10 * time.Second
			}
			got, err := l.reap(t.Context(), reapLimits(limit), slog.New(slog.DiscardHandler))
			if err != nil || got != clean || l.Orphan() != 0 {
				t.Error(got, err)
			}
			_ = orphan.Wait()
		})
	}
}

func TestLockNoticesAReusedPid(t *testing.T) {
	l := must[*Lock](t)(AcquireLock(t.TempDir()))
	defer func() { _ = l.Release() }()
	self := processOf(os.Getpid())
	self.Start--
	l.content.Child = &self // the same pid, but another process
	if l.Orphan() != 0 {
		t.Error("a reused pid was taken for the child")
	}
	if clean, err := l.reap(t.Context(), reapLimits(time.Second), slog.New(slog.DiscardHandler)); !clean || err != nil {
		t.Error(clean, err)
	}
}

func TestReadVersion(t *testing.T) {
	t.Setenv("NODE_TEST_ROLE", "nodeos")
	if v := must[Version](t)(ReadVersion(t.Context(), Program{Path: os.Args[0]})); v.String() != "v1.2.2" || len(v.Commit) != 40 {
		t.Error(v)
	}
	if _, err := ReadVersion(t.Context(), Program{Path: "/nonexistent/nodeos"}); err == nil {
		t.Error("no such program")
	}
}

// TestReadVersionWaitsForNobodyElse: a wrapper that does not exit, or whose leftover child keeps stdout open, does not block the caller.
func TestReadVersionWaitsForNobodyElse(t *testing.T) {
	dir := t.TempDir()
	for name, c := range map[string]struct {
		script string
		want   error
		fails  bool
	}{
		"left in its group":  {"sleep 100 &\necho v1.2.2", nil, false},
		"left beside it":     {"setsid sleep 100 &\necho $! > " + filepath.Join(dir, "pid") + "\necho v1.2.2", nil, false},
		"does not end":       {"sleep 100 &\nsleep 100", context.DeadlineExceeded, true},
		"an exit code":       {"echo v1.2.2\nexit 3", nil, true},
		"it says no version": {"echo hello", nil, true},
	} {
		path := filepath.Join(dir, strings.ReplaceAll(name, " ", "-"))
		if err := os.WriteFile(path, []byte("#!/bin/sh\n"+c.script+"\n"), 0o755); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		begun := time.Now()
		v, err := ReadVersion(ctx, Program{Path: path})
		if took := time.Since(begun); took > 20*time.Second {
			t.Errorf("%s: it returned after %s", name, took)
		}
		cancel()
		if (err != nil) != c.fails || err == nil && v.String() != "v1.2.2" || c.want != nil && !errors.Is(err, c.want) {
			t.Errorf("%s: %v %v", name, v, err)
		}
	}
	text := must[[]byte](t)(os.ReadFile(filepath.Join(dir, "pid")))
	if pid, err := strconv.Atoi(strings.TrimSpace(string(text))); err == nil {
		_ = syscall.Kill(pid, syscall.SIGKILL) // the child that left the group is not ours to reap
	}
}

// TestArgumentsOfTheManager: every spelling of an option that the manager controls is refused.
func TestArgumentsOfTheManager(t *testing.T) {
	for _, args := range [][]string{
		{"--k=-1"}, {"--u=/tmp/x.sock"}, {"-ep", "evil"}, {"-ec/tmp/x.ini"}, {"-ed/tmp/x"}, {"-vx"}, {"--"}, {"--d=/x"}, {"--data", "/x"}, {"--data-dir=/x"},
		{"--max-clients", "7", "-d", "/x"}, {"-p", "evil"}, {"-x"}, {"-l/x"}, {"--=x"},
	} {
		if err := CheckArgs(args); err == nil || strings.Contains(err.Error(), "evil") || strings.Contains(err.Error(), "/") {
			t.Errorf("%q: %v", args, err)
		}
	}
	for _, args := range [][]string{
		nil, {"-e"}, {"-"}, {""}, {"--max-clients", "7"}, {"--max-clients=-1"}, {"--max-clients", "-1"}, {"--genesis-json", "/x"}, {"--disable-replay-opts"}, {"--peers-log-level-off"},
	} {
		if err := CheckArgs(args); err != nil {
			t.Errorf("%q: %v", args, err)
		}
	}
}

func TestStaleProductionIsEnabledOnce(t *testing.T) {
	for _, arg := range []string{"-e", "--enable-stale-production", "--enable-stale"} {
		s := Supervisor{cfg: Config{ConfigDir: "c", DataDir: "d"}}
		s.program.Args = []string{arg, "--max-clients=7"}
		const want = "--config-dir c --data-dir d -e --pause-on-startup --max-clients=7"
		if got := strings.Join(s.args(plan{}), " "); got != want {
			t.Errorf("%s: got %s, want %s", arg, got, want)
		}
	}
}

// Arguments that this start ignored would be used after the next crash instead.
func TestAStartThatOvertakesAStopUsesItsArguments(t *testing.T) {
	ordered := make(chan struct{})
	r := newRig(t, "ok", func(c *Config) {
		c.Prepare = func(context.Context, Program) error {
			<-ordered
			return nil
		}
	})
	r.until("starting", isState(StateStarting))
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	_ = r.Stop(ended) // both orders stay in effect
	_ = r.Start(ended, replayFlag)
	close(ordered)
	r.until("running", isState(StateRunning))
	if starts := r.starts(); !strings.Contains(starts[len(starts)-1], replayFlag) {
		t.Errorf("got the starts %q, want the last one with %s", starts, replayFlag)
	}
}
