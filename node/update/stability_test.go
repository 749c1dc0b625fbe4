package update

import (
	"context"
	"syscall"
	"testing"
	"time"

	"roundtable/cluster/health"
	"roundtable/config"
	"roundtable/node"
	"roundtable/test/kit"
)

func TestWhatCountsAsACrash(t *testing.T) {
	began := time.Now()
	exit := func(cause node.Cause, after time.Duration) node.Exit {
		return node.Exit{Cause: cause, At: began.Add(after)}
	}
	for name, c := range map[string]struct {
		exits []node.Exit
		want  bool
	}{
		"its own fault":       {[]node.Exit{exit(node.CauseSIGSEGV, 0)}, true},
		"one kill":            {[]node.Exit{exit(node.CauseKilled, 0)}, false},
		"two kills":           {[]node.Exit{exit(node.CauseKilled, 0), exit(node.CauseKilled, 40*time.Minute)}, true},
		"two, one day apart":  {[]node.Exit{exit(node.CauseKilled, -24*time.Hour), exit(node.CauseKilled, 0)}, false},
		"two exits with code": {[]node.Exit{exit(node.CauseClean, 0), exit(node.CauseClean, time.Minute)}, true},
	} {
		var r runRecord
		r.start("old", program{}, began)
		r.start("new", program{}, began)
		for _, e := range c.exits {
			r.end(e)
			r.start("new", program{}, began)
		}
		if got := r.report(time.Time{}, began); got.Failing() != c.want || got.Early != c.want || !got.NotYetStable {
			t.Errorf("%s: got %+v, want unproven, and failing %t", name, got, c.want)
		}
		r.start("old", program{}, began)
		if got := r.report(time.Time{}, began); got.NotYetStable || got.CrashedAt != 0 {
			t.Errorf("%s, after the rollback: got %+v, want a proven node", name, got)
		}
		r.end(exit(node.CauseSIGSEGV, 0))
		if got := r.report(time.Time{}, began); !got.Failing() || got.Early {
			t.Errorf("%s, after a crash of the proven node: got %+v, want it failing, but not early", name, got)
		}
	}
}

func TestAReplacedProgramIsAChange(t *testing.T) {
	now, old := time.Now(), program{File: "old", Exe: "old"}
	for name, c := range map[string]struct {
		before, after program
		want          bool
	}{
		"another file":                   {old, program{File: "new", Exe: "new"}, true},
		"another binary behind a script": {old, program{File: "old", Exe: "new"}, true},
		"the same package again":         {old, old, false},
		"a record of an older manager":   {program{}, old, false},
	} {
		var r runRecord
		run := func(p program) health.Stability {
			r.start("setup", program{File: p.File}, now) // the executable is known only once the node runs
			r.start("setup", program{Exe: p.Exe}, now)
			return r.report(time.Time{}, now)
		}
		run(c.before)
		if got := run(c.after); got.NotYetStable != c.want || got.Untried != c.want || r.NewProgramAt.IsZero() == c.want {
			t.Errorf("%s: got %+v, want a change: %t", name, got, c.want)
		}
		if got := run(old); got.NotYetStable || got.Untried {
			t.Errorf("%s, with the old program back: got %+v, want a proven node", name, got)
		}
	}
}

func TestACrashOutlastsTheNodeAndTheManager(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a node")
	}
	t.Parallel()
	r := newRig(t)
	r.Cfg.Upgrade.MinReady = config.Duration(30 * time.Minute)
	r.Up()
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { defer close(done); r.home.watchStability(ctx) }()
	defer func() { stop(); <-done }()

	if err := syscall.Kill(r.Supervisor.Status().PID, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	running := func(crashes int) {
		kit.AwaitTrue(t, time.Minute, "the node runs again", func() bool {
			st := r.Supervisor.Status()
			return st.Crashes == crashes && st.State == node.StateRunning
		})
	}
	running(1) // the start that finds the dirty state does not count
	if err := syscall.Kill(r.Supervisor.Status().PID, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	running(2)
	kit.AwaitTrue(t, time.Minute, "another manager knows of the crash", func() bool {
		next, err := r.openHome()
		return err == nil && next.Stability().Failing()
	})

	conf := *r.Cfg
	conf.Upgrade.MinReady = 0
	r.home.Configure(&conf)
	kit.AwaitTrue(t, time.Minute, "the node has proved itself", func() bool { return !r.home.Stability().NotYetStable })
}
