package operations

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/cluster/control/controltest"
	"roundtable/fsm"
)

const (
	incA = controltest.IncarnationA
	incB = controltest.IncarnationB
	incC = controltest.IncarnationC
)

var (
	testNow  = controltest.Now
	errLost  = controltest.ErrLost
	world    = controltest.World
	newGroup = controltest.NewGroup
)

type group = controltest.Group

type nodeos = controltest.Node[control.NodeView, control.Votes]

// newNodeos returns a healthy node that is paused.
func newNodeos() *nodeos {
	return &nodeos{
		Info:      control.NodeView{State: "running", Run: 1, Healthy: true, Paused: true, PausedKnown: true},
		SetPaused: func(v *control.NodeView, paused bool) { v.Paused, v.PausedKnown = paused, true },
		VotesOf:   func(v control.NodeView) control.Votes { return v.Votes },
	}
}

// signer simulates the gate of a node that produces no blocks.
type signer struct {
	mu   sync.Mutex
	view control.GateView
}

func (*signer) Changed() <-chan struct{} { return nil }

func (g *signer) Permit(epoch uint64, _, _ chain.Slot) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.view.Permitted = epoch
}

func (g *signer) Close(epoch uint64) control.SignedSlot {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.view.Closed = max(g.view.Closed, epoch)
	return control.SignedSlot{}
}

func (*signer) Seal(string) {}

// GaveSignature knows of no signature, since this node produces no blocks.
func (*signer) GaveSignature(chain.Slot) (gave, known bool) { return false, true }

func (g *signer) View() control.GateView {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.view
}

// machine is one member of a group. The test runs its controllers.
type machine struct {
	*Coordinator
	manager *leaseSpy
	group   *group
	node    *nodeos
}

// leaseSpy simulates the controllers of the lease and records the calls.
type leaseSpy struct {
	*control.Manager
	busy    atomic.Bool
	resumes atomic.Uint64
	off     bool // the member's clock is off
}

func (l *leaseSpy) ClockSkew() (off bool, apart time.Duration) { return l.off, 0 }

func (l *leaseSpy) SetNodeBusy(busy bool) {
	l.busy.Store(busy)
	l.Manager.SetNodeBusy(busy)
}

func (l *leaseSpy) ResumeCount() uint64 { return l.resumes.Load() }

// mustSet proposes a command.
func mustSet(t *testing.T, g *group, c fsm.Command) error {
	t.Helper()
	_, err := g.Propose(t.Context(), c, "")
	return err
}

// newMachine returns member id as process incarnation.
func newMachine(t *testing.T, g *group, id, incarnation string) *machine {
	t.Helper()
	node, gate := newNodeos(), &signer{}
	m := &machine{group: g, node: node}
	// Tests replace the coordinator's clock, and the manager follows it. NewManager reads it before there is one.
	now := func() time.Time {
		if m.Coordinator == nil {
			return testNow
		}
		return m.now()
	}
	manager, err := control.NewManager(control.Config{
		Record:  fsm.Member{ID: id, Incarnation: incarnation, EntryVersion: fsm.EntryVersion},
		Cluster: g, Node: node, Gate: gate,
		Now: now, MinSlots: fsm.DefaultSlots,
		Jumped: func() bool { return false }, OnFatal: func(err error) { t.Errorf("fatal: %v", err) },
		Log: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	m.manager = &leaseSpy{Manager: manager}
	m.Coordinator, err = New(Config{
		ID: id, Incarnation: incarnation, Cluster: g, Lease: m.manager, Node: node, Gate: gate,
		Updater: newFakeHome(), BeforeStop: func(context.Context) {}, Now: func() time.Time { return testNow },
		Log: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// reconcile runs a controller once.
func (m *machine) reconcile(t *testing.T, c control.Controller) {
	t.Helper()
	s, _ := m.group.View()
	if _, err := c.Reconcile(t.Context(), s); err != nil && !errors.Is(err, errLost) {
		t.Fatalf("%s: %v", c.Name(), err)
	}
}
