package runner

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"roundtable/backup/nodedata"
	"roundtable/backup/worker"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/durable"
	"roundtable/node"
	"roundtable/node/local"
	"roundtable/node/update"
	"roundtable/test/noderig"
)

func TestMain(m *testing.M) {
	if len(os.Args) == 2 && os.Args[1] == "worker" { // as cmd/roundtable does
		if worker.Run(context.Background(), os.Stdin, os.Stdout) != nil {
			os.Exit(1)
		}
		os.Exit(0)
	}
	if home := os.Getenv("MANAGER_TEST_HOME"); home != "" {
		if err := playAndDie(home, os.Getenv("MANAGER_TEST_SCENARIO")); err != nil {
			_, _ = os.Stdout.WriteString(err.Error())
			os.Exit(1)
		}
		os.Exit(0)
	}
	noderig.Main(m)
}

// rig is a member's node with everything that selects its program and data.
type rig struct {
	*noderig.Rig
	parts
}

// parts are the components that a manager opens.
type parts struct {
	updater *updater
	runner  *testRunner
}

// updater is an updater whose cluster state is set by the test.
type updater struct {
	*update.Updater
	cluster atomic.Pointer[fsm.State]
}

// State returns the state set by the test.
func (u *updater) State() (*fsm.State, bool) {
	s := u.cluster.Load()
	return s, s != nil
}

// openParts opens the components of a manager. Without a node they work on files only.
func openParts(c *config.Config, n *local.Node, o update.Options) (p parts, err error) {
	o.Node, o.Now, o.Restorable = n, time.Now, func() bool { return p.runner.Restorable() }
	if o.Settings.Keys == nil {
		o.Settings = node.Settings{HTTP: c.Node.HTTP, P2P: c.Node.P2P, Producers: c.Node.Producers, Keys: []string{"EOS6MRyAjQq8ud7hVNYcfnVPJqcVpscN5So8BhtHuGYqET5GDW5CV"}, Socket: "/tmp/gate.sock"}
	}
	p.updater = new(updater)
	if p.updater.Updater, err = update.Open(c, o); err != nil {
		return p, err
	}
	p.runner, err = openTestRunner(n, p.updater, o.Alarm, o.Log)
	return p, err
}

// testRunner is a Runner whose system a test may change after it was opened.
type testRunner struct {
	*Runner
	system
	paths     nodedata.Paths
	freeSpace atomic.Pointer[func(string) (uint64, error)]
}

// setFree replaces the measurement of free space, which the runner also uses in the background.
func (r *testRunner) setFree(free func(string) (uint64, error)) { r.freeSpace.Store(&free) }

func openTestRunner(n *local.Node, u Updater, alarm func(name, subject, text string), log *slog.Logger) (*testRunner, error) {
	r := &testRunner{system: realSystem(time.Now), paths: nodedata.Paths{Config: u.Config, Setup: u.Next}}
	r.setFree(r.free)
	var err error
	r.Runner, err = open(n, u, func(c fsm.RaiseAlarm) { alarm(c.Name, c.Subject, c.Text) }, log, system{
		now:    func() time.Time { return r.now() },
		free:   func(dir string) (uint64, error) { return (*r.freeSpace.Load())(dir) },
		rename: func(from, to string) error { return r.rename(from, to) },
		sync:   func(path string) error { return r.sync(path) },
		runJob: func(ctx context.Context, j worker.Job, on func(worker.Line)) error {
			return r.runJob(ctx, j, on)
		},
		step:                func(op string) { r.step(op) },
		bootstrapRetryDelay: 100 * time.Millisecond,
	})
	return r, err
}

// editSwap changes the journal of the swap, or creates one, as if an earlier process had left it that way.
func (r *testRunner) editSwap(t *testing.T, edit func(*nodedata.Swap)) {
	t.Helper()
	tx := r.data.Lock()
	defer tx.Unlock()
	s, _ := tx.Unsettled()
	edit(&s)
	text := noderig.Must[[]byte](t)(json.Marshal(s))
	if err := errors.Join(durable.Write(r.paths.Journal("swap.json"), text), tx.Reload()); err != nil {
		t.Fatal(err)
	}
}

// filesIn returns the paths of everything below a folder, except folders.
func filesIn(dir string) (paths []string) {
	_ = filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			paths = append(paths, path)
		}
		return nil
	})
	return paths
}

// openNode opens the components with a node.
func openNode(ctx context.Context, c *config.Config, o update.Options) (n *local.Node, p parts, err error) {
	if n, err = local.Open(ctx, c, nil, time.Now, o.Log); err != nil {
		return nil, p, err
	}
	noderig.Deaf(n)
	o.Settings = n.Settings()
	if p, err = openParts(c, n, o); err != nil {
		return nil, p, err
	}
	return n, p, n.Supervise(local.Start{
		Program: p.runner.Program, Prepare: p.updater.Prepare, Rescue: p.runner.Rescue, Recover: p.runner.Recover(), Down: p.runner.WantsBootstrap(),
		Peers: p.updater.Peers, Finalizers: p.updater.Finalizers,
	})
}

func (r *rig) options() update.Options {
	return update.Options{Alarm: r.Alarm, Log: r.Logger()}
}

// newRig creates a home.
func newRig(t *testing.T) *rig {
	t.Helper()
	return (&rig{Rig: noderig.New(t)}).wired()
}

func (r *rig) wired() *rig {
	r.OpenHome = func() (err error) {
		if r.Node, r.parts, err = openNode(r.T.Context(), r.Cfg, r.options()); err == nil {
			r.Beside = []func(context.Context){r.runner.Run}
		}
		return err
	}
	return r
}

// filed is a runner without a node.
func (r *rig) filed() *testRunner {
	r.T.Helper()
	r.parts = noderig.Must[parts](r.T)(openParts(r.Cfg, new(local.Node), r.options()))
	return r.runner
}

// newBackupRig is a rig with a repository in a folder.
func newBackupRig(t *testing.T) *rig {
	t.Helper()
	if testing.Short() {
		t.Skip("runs a node")
	}
	r := newRig(t)
	r.repository("main", filepath.Join(t.TempDir(), "repository"))
	r.Cfg.Backup.Scratch = filepath.Join(r.Cfg.Manager.Home, "backup", "scratch")
	r.Cfg.Node.Args = append(r.Cfg.Node.Args, "--sim-calibration", "10ms") // these tests start many nodes
	return r
}

// quiet ignores progress reports.
func quiet(int, string) {}
