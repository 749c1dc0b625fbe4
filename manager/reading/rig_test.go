package reading

import (
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/api/wire"
	"roundtable/cluster/control/controltest"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/child"
	"roundtable/node"
	"roundtable/node/reader"
)

// rig is a Reading with a fake child and a fake node, in virtual time. A test may read the plain fields between calls
// of pass, which waits until all goroutines are blocked.
type rig struct {
	*Reading
	settings atomic.Pointer[config.Config]
	exit     chan error // ends the child
	stop     func()

	mu        sync.Mutex
	cluster   *fsm.State
	says      *wire.Reader // what the child reports; nil: nothing
	starts    int
	stdin     io.Reader
	state     node.State
	deaf      bool // the node cannot take SIGHUP
	reloads   int
	cycles    int
	rewinds   []uint32
	oldestLog uint32 // the first block that the node can replay
}

func newRig(t *testing.T) *rig {
	r := &rig{exit: make(chan error), says: &wire.Reader{State: wire.ReaderRunning}, state: node.StateRunning}
	r.cluster, _ = controltest.World()
	c := config.Default()
	c.Manager.ID, c.Manager.Home, c.Reader.MaxBacklog = "b", t.TempDir(), 1000
	r.settings.Store(c)
	r.start(t)
	t.Cleanup(func() { r.stop() })
	return r
}

// start is a start of the manager.
func (r *rig) start(t *testing.T) {
	view := func() (*fsm.State, <-chan struct{}) {
		r.mu.Lock()
		defer r.mu.Unlock()
		return r.cluster, nil
	}
	r.Reading = New(Config{
		NodeLog:  func() []string { return nil },
		Settings: r.settings.Load, Rewind: r.rewind, Log: slog.New(slog.DiscardHandler),
		State: func() (*fsm.State, bool) { s, _ := view(); return s, true },
	})
	r.runWorker = r.runFake
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	wg.Go(func() { r.Run(ctx, fakeNode{r}) })
	wg.Go(func() { r.Follow(ctx, view) })
	r.stop = func() { cancel(); wg.Wait() }
}

// pass makes a change, which may be nil, and lets time pass.
func (r *rig) pass(d time.Duration, change func()) {
	r.mu.Lock() // also orders the test's earlier reads before the writes to come
	if change != nil {
		change()
	}
	r.mu.Unlock()
	time.Sleep(d)
	synctest.Wait()
}

func (r *rig) configure(change func(*config.Reader)) {
	c := *r.settings.Load()
	change(&c.Reader)
	r.settings.Store(&c)
}

func (r *rig) runFake(ctx context.Context, c child.Helper) error {
	r.mu.Lock()
	r.starts, r.stdin = r.starts+1, c.Stdin
	r.mu.Unlock()
	c.Stdout([]byte(`{"state": "starting"}`))
	for {
		select {
		case <-ctx.Done():
			return nil
		case err := <-r.exit:
			c.Stderr([]byte("panic: out of luck"))
			return err
		case <-time.After(manageInterval):
		}
		r.mu.Lock()
		if r.says != nil {
			line, _ := json.Marshal(r.says) // cannot fail
			c.Stdout(line)
		}
		r.mu.Unlock()
	}
}

// jobs reads so many jobs from the child's stdin, and returns the last.
func (r *rig) jobs(t *testing.T, n int) (job reader.Job) {
	t.Helper()
	in := json.NewDecoder(r.stdin)
	for range n {
		job = reader.Job{}
		if err := in.Decode(&job); err != nil {
			t.Fatal(err)
		}
	}
	return job
}

func (r *rig) rewind(_ context.Context, first, _ uint32) (uint32, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if first < r.oldestLog {
		return 0, errTooOld
	}
	r.rewinds, r.state = append(r.rewinds, first), node.StateStarting
	return first, nil
}

type fakeNode struct{ *rig }

func (n fakeNode) Status() node.Status {
	n.mu.Lock()
	defer n.mu.Unlock()
	return node.Status{State: n.state}
}

func (n fakeNode) ReloadIfSafe() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.deaf {
		n.reloads++
	}
	return !n.deaf
}

func (n fakeNode) Cycle() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.state == node.StateRunning {
		n.cycles, n.state = n.cycles+1, node.StateBackoff
	}
}
