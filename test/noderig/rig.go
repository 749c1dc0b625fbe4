// Package noderig provides tests with a member's home and a real process, the stand-in simnodeos, as its node, without a cluster.
package noderig

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"roundtable/chain"
	"roundtable/chain/k1"
	"roundtable/cluster/operations"
	"roundtable/config"
	"roundtable/node"
	"roundtable/node/gate"
	"roundtable/node/local"
	"roundtable/test/kit"
)

// Must fails the test if there is an error.
func Must[T any](t testing.TB) func(v T, err error) T {
	return func(v T, err error) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

// simDir is the folder in which simnodeos built the stand-in; "": none.
var simDir string

// simnodeos builds the stand-in, once for all tests of a package, unless `make test` has.
var simnodeos = sync.OnceValues(func() (bin string, err error) {
	if given := os.Getenv("ROUNDTABLE_PROGRAMS"); given != "" {
		return filepath.Join(given, "simnodeos"), nil
	}
	if simDir, err = os.MkdirTemp("", "roundtable-rig-"); err != nil {
		return "", err
	}
	bin = filepath.Join(simDir, "simnodeos")
	build := exec.Command("go", "build", "-ldflags", "-s -w", "-o", bin, "roundtable/cmd/simnodeos")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("%w\n%s", err, out)
	}
	return bin, nil
})

// Main runs the tests of a package.
func Main(m *testing.M) {
	kit.SetParallel(6)
	goleak.VerifyTestMain(m, goleak.Cleanup(func(code int) {
		if simDir != "" {
			_ = os.RemoveAll(simDir)
		}
		os.Exit(code)
	}))
}

// Rig is the local part of a member. Node is set once it is open.
type Rig struct {
	T   *testing.T
	Cfg *config.Config
	Bin string // path of simnodeos
	*local.Node
	OpenHome func() error            // opens the home and sets Node, like a manager's start, without running the node
	Beside   []func(context.Context) // functions that run next to the node
	End      func()                  // ends what RunNode started

	mu     sync.Mutex
	log    bytes.Buffer
	alarms []string
}

// New creates a home. With -short there is no program for the node, and tests that run one are skipped.
func New(t *testing.T) *Rig {
	t.Helper()
	if testing.Short() {
		t.Skip("runs a node in real time")
	}
	r := &Rig{T: t}
	home := t.TempDir()
	r.Bin = Must[string](t)(simnodeos())
	r.Cfg = Config(home, r.Bin, kit.LoopbackAddress(t), kit.LoopbackAddress(t))
	key := Must[*k1.PrivateKey](t)(k1.Generate(rand.Reader))
	r.File("genesis.json", fmt.Sprintf(`{"initial_timestamp": %q, "initial_key": %q}`, time.Now().UTC().Truncate(time.Second).Format("2006-01-02T15:04:05.000"), key.Public()))
	r.File("keys", key.Export()+"\n")
	r.Template("agent-name = one\n")
	t.Cleanup(func() {
		if t.Failed() {
			for line := range strings.Lines(r.Said()) {
				if !strings.Contains(line, "part=nodeos") {
					t.Log(strings.TrimSpace(line))
				}
			}
		}
	})
	return r
}

// Config returns the configuration of a rig's member.
func Config(home, bin, http, p2p string) *config.Config {
	c := config.Default()
	c.Sandbox = true
	c.Manager.ID, c.Manager.Home = "m1", home
	c.Cluster.Name, c.Cluster.Producers = "t", []string{"bp"}
	c.Node.Path, c.Node.HTTP, c.Node.P2P = bin, http, p2p
	c.Node.DataDir, c.Node.ConfigDir = filepath.Join(home, "node", "data"), filepath.Join(home, "node", "config")
	c.Node.ConfigTemplate = filepath.Join(home, "nodeos.ini")
	c.Node.Producers = []string{"bp"}
	c.Node.Args = []string{"--genesis-json", filepath.Join(home, "genesis.json"), "--sim-schedule", "bp"}
	c.Signer.KeyFile = filepath.Join(home, "keys")
	return c
}

// File writes a file in the home or another folder; one that begins with "#!" is executable.
func (r *Rig) File(name, text string, folder ...string) string {
	r.T.Helper()
	dir := strings.Join(folder, "")
	if dir == "" {
		dir = r.Cfg.Manager.Home
	}
	path := filepath.Join(dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		r.T.Fatal(err)
	}
	mode := os.FileMode(0o600)
	if strings.HasPrefix(text, "#!") {
		mode = 0o700
	}
	half := path + ".half" // a watcher must not see a part of it
	if err := os.WriteFile(half, []byte(text), mode); err != nil {
		r.T.Fatal(err)
	}
	if err := os.Rename(half, path); err != nil {
		r.T.Fatal(err)
	}
	return path
}

// Template writes node.config_template.
func (r *Rig) Template(text string) { r.File("nodeos.ini", "chain-state-db-size-mb = 64\n"+text) }

// VersionFolder adds a version to the home whose binary is a script.
func (r *Rig) VersionFolder(tag, script, rest string) {
	r.File("versions/"+tag+"/nodeos", "#!/bin/sh\n"+script+"\n")
	r.File("versions/"+tag+"/run.toml", "[node]\nbinary = \"nodeos\"\n"+rest)
}

// Write implements io.Writer for the log.
func (r *Rig) Write(b []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.log.Write(b)
}

// Said returns the log so far.
func (r *Rig) Said() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.log.String()
}

// Alarms returns the alarms so far.
func (r *Rig) Alarms() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.alarms
}

// Alarm records an alarm.
func (r *Rig) Alarm(name, subject, text string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.alarms = append(r.alarms, name+" "+subject+": "+text)
}

// Logger returns a logger that writes to the log.
func (r *Rig) Logger() *slog.Logger { return slog.New(slog.NewTextHandler(r, nil)) }

// Deaf disables the callbacks for a node's blocks.
func Deaf(n *local.Node) {
	n.Saw, n.Mismatch, n.Heard = func(chain.Block, string) {}, func(chain.Block, string, string) {}, func(chain.Block, string) {}
}

// RunNode runs the node until End or the end of the test.
func (r *Rig) RunNode() {
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func(n *local.Node, beside []func(context.Context)) {
		err := n.Run(ctx, beside...)
		n.Close()
		ended <- err
	}(r.Node, r.Beside)
	r.End = sync.OnceFunc(func() {
		cancel()
		if err := <-ended; err != nil {
			r.T.Error(err)
		}
	})
	r.T.Cleanup(r.End)
}

// Up opens the home and runs the node, and returns once the node is up.
func (r *Rig) Up() {
	r.T.Helper()
	if err := r.OpenHome(); err != nil {
		r.T.Fatal(err)
	}
	r.RunNode()
	if err := r.Supervisor.Start(r.T.Context()); err != nil {
		r.T.Fatal(err)
	}
}

// Produce permits the node to sign for an hour.
func (r *Rig) Produce() {
	r.T.Helper()
	now := chain.SlotAt(time.Now().UnixMilli())
	r.Gate.Permit(gate.Permit{Epoch: 1, First: now, Last: now + 7200})
	if err := r.Resume(r.T.Context()); err != nil {
		r.T.Fatal(err)
	}
}

// Patience is the timeout for tests that start processes: a backup's worker has the lowest priority and is slow next to a compiler.
const Patience = 2 * time.Minute

// Until waits for a condition of the node's process.
func (r *Rig) Until(what string, is func() bool) {
	r.T.Helper()
	kit.AwaitWatched(r.T, Patience, what, r.Supervisor.Watch, func(node.Status) bool { return is() })
}

// Await waits for a condition of a node's version and configuration.
func Await(t *testing.T, h operations.NodeUpdater, what string, is func(v operations.UpdaterView) bool) operations.UpdaterView {
	t.Helper()
	return kit.AwaitWatched(t, Patience, what, func() (operations.UpdaterView, <-chan struct{}) {
		changed := h.Changed() // first, so that no change is lost
		return h.View(), changed
	}, is)
}
