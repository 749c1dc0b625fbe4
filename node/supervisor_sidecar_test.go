package node

import (
	"bytes"
	"context"
	"log/slog"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/node/nodelog"
	"roundtable/test/kit"
)

// logText is a log that can be read while it is written.
type logText struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *logText) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *logText) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// sidecarRig is a rig with a replaceable program and a log of its sidecars.
type sidecarRig struct {
	*rig
	notes   string // file with the sidecars' notes
	program atomic.Pointer[Program]
	log     *logText
	events  atomic.Int64 // block events
}

// sidecar returns one with this behaviour and name.
func (r *sidecarRig) sidecar(mode string) Sidecar {
	ini, err := os.ReadFile(r.dir + "/config/config.ini")
	if err != nil {
		r.t.Fatal(err)
	}
	return Sidecar{Name: mode, Path: os.Args[0], Args: []string{mode, r.notes, strings.TrimPrefix(string(ini), "http-server-address = ")},
		Env: []string{"NODE_TEST_ROLE=sidecar", "SIDECAR_WORD=salt"}}
}

func (r *sidecarRig) choose(modes ...string) {
	p := Program{Path: os.Args[0], Env: append(os.Environ(), "NODE_TEST_ROLE=nodeos", "NODE_WORD=pepper")}
	for _, m := range modes {
		p.Sidecars = append(p.Sidecars, r.sidecar(m))
	}
	r.program.Store(&p)
}

func newSidecarRig(t *testing.T, change func(*Config), modes ...string) *sidecarRig {
	t.Helper()
	r := &sidecarRig{log: &logText{}}
	r.rig = newRig(t, "ok", func(c *Config) {
		c.StartDown = true
		c.Program = func(context.Context) (Program, error) { return *r.program.Load(), nil }
		c.Pipeline = nodelog.NewPipeline(nodelog.PipelineConfig{Sidecar: revealingLog(r.log), OnEvent: func(e nodelog.Event) {
			if e.Kind == nodelog.EventProduced {
				r.events.Add(1)
			}
		}})
		r.notes = c.DataDir + "/sidecars"
		if change != nil {
			change(c)
		}
	})
	t.Cleanup(r.cfg.Pipeline.Close)
	r.choose(modes...)
	return r
}

// sidecarsAre waits until the sidecars have these states.
func (r *sidecarRig) sidecarsAre(states ...State) Status {
	r.t.Helper()
	return r.until("the sidecars "+string(states[0]), func(st Status) bool {
		if len(st.Sidecars) != len(states) {
			return false
		}
		for i, s := range states {
			if st.Sidecars[i].State != s {
				return false
			}
		}
		return true
	})
}

func (r *sidecarRig) noted() string {
	b, _ := os.ReadFile(r.notes)
	return strings.ReplaceAll(strings.TrimSpace(string(b)), "\n", ", ")
}

// TestSidecarsLiveWithTheNode: they start once the node is up and stop before it does; those of the next version follow.
func TestSidecarsLiveWithTheNode(t *testing.T) {
	r := newSidecarRig(t, nil, "ok")
	if err := r.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	st := r.sidecarsAre(StateRunning)
	sc := st.Sidecars[0]
	if pgid := must[int](t)(unix.Getpgid(sc.PID)); pgid != sc.PID || sc.Name != "ok" || sc.PID == st.PID {
		t.Error("no process group of its own", pgid, sc)
	}
	kit.AwaitTrue(t, 10*time.Second, "the sidecar's output", func() bool { return strings.Contains(r.log.String(), "#27") })
	if log := r.log.String(); !strings.Contains(log, `part="sidecar ok" output="hello of ok salt pepper"`) {
		t.Error(log)
	}
	if r.events.Load() != 0 || strings.Contains(strings.Join(r.cfg.Pipeline.Lines(0), "\n"), "#27") {
		t.Error("a sidecar's line was taken for nodeos' own")
	}
	if err := r.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got := r.noted(); got != "ok up node=up, ok down node=up" {
		t.Error(got)
	}
	if st := r.Status(); len(st.Sidecars) != 1 || st.Sidecars[0].State != StateStopped || st.Sidecars[0].PID != 0 || !st.LastExit.Asked || st.LastExit.Cause != CauseClean {
		t.Error(st)
	}
	r.choose()
	if err := r.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	if st := r.Status(); len(st.Sidecars) != 0 {
		t.Error("sidecars of another version", st)
	}
	r.choose("ok")
	if err := r.Restart(t.Context()); err != nil {
		t.Fatal(err)
	}
	pid := r.sidecarsAre(StateRunning).Sidecars[0].PID
	r.end() // shutdown
	if err := unix.Kill(pid, 0); err == nil {
		t.Error("it outlived the supervisor")
	}
}

// TestSidecarThatEndsByItself: it is restarted even after its budget is used up, without any effect on the node or the other sidecars.
func TestSidecarThatEndsByItself(t *testing.T) {
	r := newSidecarRig(t, func(c *Config) { c.Budget.Max = 300 * time.Millisecond }, "exits", "ok")
	missing := r.sidecar("missing")
	missing.Path = "/nonexistent/sidecar"
	p := *r.program.Load()
	p.Sidecars = append(p.Sidecars, missing, Sidecar{Name: "no path"})
	r.program.Store(&p)
	if err := r.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	st := r.sidecarsAre(StateFailed, StateRunning, StateFailed, StateFailed)
	all := st.Sidecars
	if st.State != StateRunning || st.Starts != 1 || st.LastExit != nil {
		t.Error("the node was touched", st)
	}
	if all[0].Reason != "exit code 3" || all[0].Restarts < 5 || all[0].PID != 0 || !strings.Contains(all[2].Reason, "no such file") || all[3].Reason != "no path" || all[1].Restarts != 0 {
		t.Error(st)
	}
	kit.AwaitValue(t, time.Minute, "a start beyond the budget of 5", func() int { return strings.Count(r.noted(), "exits up") },
		func(starts int) bool { return starts > 5 })
}

// TestStubbornSidecar does not keep the node from stopping.
func TestStubbornSidecar(t *testing.T) {
	t.Attr("ci", "timed")
	if testing.Short() {
		t.Skip("a busy machine would kill the sidecar before it has noted the SIGTERM")
	}
	r := newSidecarRig(t, func(c *Config) { c.Patience = 100 * time.Millisecond }, "stubborn")
	if err := r.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	pid := r.sidecarsAre(StateRunning).Sidecars[0].PID
	kit.AwaitTrue(t, 10*time.Second, "the sidecar handles signals", func() bool { return strings.Contains(r.noted(), "up") })
	if err := r.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got := r.noted(); got != "stubborn up node=up, stubborn down node=up" {
		t.Error(got)
	}
	if err := unix.Kill(pid, 0); err == nil {
		t.Error("it is alive")
	}
	if e := r.Status().LastExit; e.Cause != CauseClean {
		t.Error(e)
	}
}

// TestSidecarsOfANodeThatDied: they are stopped, the node restarts without waiting for them, and new ones start after the old ones have ended.
func TestSidecarsOfANodeThatDied(t *testing.T) {
	r := newSidecarRig(t, func(c *Config) { c.Patience = 500 * time.Millisecond }, "stubborn")
	if err := r.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	st := r.sidecarsAre(StateRunning)
	kit.AwaitTrue(t, 10*time.Second, "the sidecar is up", func() bool { return strings.Contains(r.noted(), "up") })
	old, starts := st.Sidecars[0].PID, st.Starts
	r.Kill()
	r.until("running again", func(s Status) bool { return s.State == StateRunning && s.Starts > starts })
	st = r.sidecarsAre(StateRunning)
	if now := st.Sidecars[0].PID; now == old || unix.Kill(old, 0) == nil {
		t.Error("the old one is there", old, now)
	}
}

func TestTuneTheBudget(t *testing.T) {
	r := newRig(t, "exit254", func(c *Config) { c.StartDown = true })
	r.Tune(Tuning{Budget: Budget{Exits: 2, Min: time.Millisecond}})
	_ = r.Start(t.Context())
	if st := r.until("failed", isState(StateFailed)); st.Starts != 2 {
		t.Error(st)
	}
	if got := r.currentTuning(); got.StopTimeout != time.Minute || got.Budget.Window != 10*time.Minute {
		t.Errorf("zero fields want their defaults: %+v", got)
	}
}

func TestASidecarsOutputIsPrivate(t *testing.T) {
	var log logText
	p := nodelog.NewPipeline(nodelog.PipelineConfig{Log: slog.New(slog.NewTextHandler(&log, nil))})
	defer p.Close()
	p.SidecarLine("x", []byte("upload --login correct-horse\n"))
	kit.AwaitTrue(t, 10*time.Second, "the sidecar's line", func() bool { return strings.Contains(log.String(), "sidecar x") })
	if got := log.String(); strings.Contains(got, "correct-horse") {
		t.Errorf("an ordinary log has %q, want no output", got)
	}
}
