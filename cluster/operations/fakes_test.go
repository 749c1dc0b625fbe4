package operations

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/cluster/control/controltest"
	"roundtable/cluster/health"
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

// nodeos simulates a node and its gate; the test sets their state.
type nodeos struct {
	mu   sync.Mutex
	view control.NodeView
	gate control.GateView

	arrivals health.Arrivals
}

func (n *nodeos) View() control.NodeView {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.view
}

func (*nodeos) Changed() <-chan struct{}                                        { return nil }
func (*nodeos) Pause(context.Context) error                                     { return nil }
func (*nodeos) Resume(context.Context) error                                    { return nil }
func (*nodeos) Block(context.Context, uint32) (b chain.Block, ok bool, _ error) { return b, false, nil }
func (*nodeos) Signed(chain.Slot, chain.Slot) (int, bool)                       { return 0, false }

func (n *nodeos) ReadVotes(context.Context) (control.Votes, error) { return n.View().Votes, nil }
func (n *nodeos) Arrivals() *health.Arrivals                       { return &n.arrivals }

type signer struct{ *nodeos }

func (g signer) Permit(epoch uint64, _, _ chain.Slot) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.gate.Permitted = epoch
}

func (g signer) Close(epoch uint64) control.SignedSlot {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.gate.Closed = max(g.gate.Closed, epoch)
	return control.SignedSlot{}
}

func (signer) Seal(string) {}

// GaveSignature knows of no signature, since this node produces no blocks.
func (signer) GaveSignature(chain.Slot) (gave, known bool) { return false, true }

func (g signer) View() control.GateView {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.gate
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
	node := &nodeos{view: control.NodeView{State: "running", Run: 1, Healthy: true, Paused: true, PausedKnown: true}}
	m := &machine{group: g, node: node, Coordinator: newCoordinator(Config{ID: id, Incarnation: incarnation, Cluster: g, Node: node, Gate: signer{node}, Now: func() time.Time { return testNow }})}
	manager, err := control.NewManager(control.Config{
		Record: fsm.Member{ID: id, Incarnation: incarnation, EntryVersion: fsm.EntryVersion}, Cluster: g, Node: node, Gate: signer{node},
		Now: func() time.Time { return m.now() }, MinSlots: fsm.DefaultSlots,
		Jumped: func() bool { return false }, OnFatal: func(err error) { t.Errorf("fatal: %v", err) },
	})
	if err != nil {
		t.Fatal(err)
	}
	m.manager = &leaseSpy{Manager: manager}
	m.lease = m.manager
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
