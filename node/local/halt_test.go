package local_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"roundtable/node"
	"roundtable/node/local"
	"roundtable/node/update"
	"roundtable/test/noderig"
)

// log is the replicated state as the node's manager sees it.
type log struct {
	mu      sync.Mutex
	index   uint64
	duty    local.Duty
	changed chan struct{}
	asked   chan struct{} // receives one for each look
}

func (l *log) view() (local.Duty, <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.asked <- struct{}{}
	return l.duty, l.changed
}

// set changes the member's duty and returns the entry's index.
func (l *log) set(maintenance, needed bool) uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.index++
	l.duty = local.Duty{Maintenance: maintenance, Needed: needed}
	close(l.changed)
	l.changed = make(chan struct{})
	return l.index
}

// TestMaintenanceStopsTheNode: not before production has left, for as long as the maintenance lasts, and whoever starts it.
func TestMaintenanceStopsTheNode(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a node")
	}
	r := noderig.New(t)
	r.Cfg.Node.Args = append(r.Cfg.Node.Args, "--max-clients=7", "--agent-name", "hush")
	n := superviseNode(t, r)
	l := &log{changed: make(chan struct{}), asked: make(chan struct{}, 100)}
	l.set(false, true)
	before := make(chan node.State, 10)
	n.BeforeHalt(func(context.Context) { before <- n.Supervisor.Status().State })
	r.Beside = append(r.Beside, func(ctx context.Context) {
		_ = n.FollowMaintenance(ctx, l.view)
	})
	r.RunNode()
	if err := r.Supervisor.Start(t.Context()); err != nil {
		t.Fatal(err)
	}

	line, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", r.Supervisor.Status().PID))
	if err != nil {
		t.Fatal(err)
	}
	want := strings.NewReplacer("hush", "***", "--sim-schedule bp", "--sim-schedule ***").Replace(strings.TrimSpace(strings.ReplaceAll(string(line), "\x00", " ")))
	if got := n.Command(); got != want || !strings.Contains(got, "--max-clients=7 --agent-name ***") {
		t.Errorf("%s, want %s", got, want)
	}

	n.Halt(l.set(true, true))
	for range 3 { // the start, the change or the request, and one after both
		<-l.asked
		l.set(true, true)
	}
	if st := r.Supervisor.Status(); st.State != node.StateRunning {
		t.Fatalf("the node of the holder is %s", st.State)
	}
	l.set(true, false)
	become(t, n, node.StateStopped)
	if len(before) != 1 || <-before != node.StateRunning {
		t.Error("BeforeHalt's function was not called once, while the node still ran")
	}
	if err := n.StartNode(t.Context()); err == nil || !strings.Contains(err.Error(), "in maintenance") {
		t.Errorf("started during the maintenance: %v", err)
	}
	if st := r.Supervisor.Status(); st.PID != 0 || st.Starts < 1 {
		t.Errorf("a process runs: %s", st)
	}
	l.set(false, false)
	become(t, n, node.StateRunning)
}

// Somebody may be working on a halted node's data when the manager is restarted.
func TestAHaltOutlastsTheManager(t *testing.T) {
	r := noderig.New(t)
	l := &log{changed: make(chan struct{}), asked: make(chan struct{}, 100)}
	runManager := func() *local.Node {
		t.Helper()
		n := superviseNode(t, r)
		r.Beside = []func(context.Context){func(ctx context.Context) { _ = n.FollowMaintenance(ctx, l.view) }}
		r.RunNode()
		return n
	}
	n := runManager()
	become(t, n, node.StateRunning)
	n.Halt(l.set(true, false))
	become(t, n, node.StateStopped)
	r.End()

	n = runManager()
	if err := n.StartNode(t.Context()); err == nil || !strings.Contains(err.Error(), "in maintenance") {
		t.Fatalf("got %v, want the next manager to refuse a start", err)
	}
	l.set(false, false)
	become(t, n, node.StateRunning)
	r.End()

	l.set(true, false) // a maintenance without a halt
	become(t, runManager(), node.StateRunning)
	r.End()

	if err := os.Symlink("halted", filepath.Join(r.Cfg.Manager.Home, "halted")); err != nil { // a loop
		t.Fatal(err)
	}
	n = runManager()
	if err := n.StartNode(t.Context()); err == nil {
		t.Fatal("with an unreadable record of the halt: got a start, want a refusal")
	}
	l.set(false, false)
	become(t, n, node.StateRunning)
}

// superviseNode opens a rig's node, as a manager does at its start.
func superviseNode(t *testing.T, r *noderig.Rig) *local.Node {
	t.Helper()
	n, err := local.Open(t.Context(), r.Cfg, nil, time.Now, r.Logger())
	if err != nil {
		t.Fatal(err)
	}
	r.Node = n
	noderig.Deaf(n)
	u, err := update.Open(r.Cfg, update.Options{Node: n, Settings: n.Settings(), Alarm: r.Alarm, Now: time.Now, Log: r.Logger()})
	if err != nil {
		t.Fatal(err)
	}
	if err := n.Supervise(local.Start{Program: u.Program, Prepare: u.Prepare, Peers: u.Peers, Finalizers: u.Finalizers}); err != nil {
		t.Fatal(err)
	}
	return n
}

// become waits for a state of the node's process.
func become(t *testing.T, n *local.Node, want node.State) {
	t.Helper()
	late := time.After(time.Minute)
	for {
		st, changed := n.Supervisor.Watch()
		if st.State == want {
			return
		}
		select {
		case <-changed:
		case <-late:
			t.Fatalf("the node is %s: %s", st.State, st.Reason)
		}
	}
}
