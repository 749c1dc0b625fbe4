package control

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"time"

	"roundtable/chain"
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

// signer simulates a gate. The test asks it in nodeos' place.
type signer struct {
	mu          sync.Mutex
	epoch       uint64
	first, last chain.Slot
	view        GateView
	given       []chain.Slot
	changed     chan struct{}
}

func newSigner() *signer { return &signer{changed: make(chan struct{})} }

func (g *signer) Permit(epoch uint64, first, last chain.Slot) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.epoch, g.first, g.last = epoch, first, last
	g.view.Permitted = epoch
	close(g.changed)
	g.changed = make(chan struct{})
}

func (g *signer) Close(epoch uint64) SignedSlot {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.view.Closed = max(g.view.Closed, epoch)
	if g.view.Signed.Epoch == epoch {
		return g.view.Signed
	}
	return SignedSlot{}
}

func (g *signer) Seal(reason string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.view.Sealed = reason
}

func (g *signer) View() GateView {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.view
}

func (g *signer) Changed() <-chan struct{} {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.changed
}

func (g *signer) GaveSignature(slot chain.Slot) (gave, known bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Contains(g.given, slot), true
}

// may reports whether the gate would sign a block of that slot.
func (g *signer) may(slot chain.Slot) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.view.Sealed == "" && g.epoch > g.view.Closed && slot >= g.first && slot <= g.last && slot > g.view.Signed.Block.Slot
}

// sign requests a signature for a block of that slot, as nodeos does.
func (g *signer) sign(slot chain.Slot) bool {
	if !g.may(slot) {
		return false
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.view.Signed = SignedSlot{Epoch: g.epoch, Block: blockOf(slot)}
	g.view.Given = slot
	g.given = append(g.given, slot)
	return true
}

// blockOf returns the block of a slot on a chain without missed slots.
func blockOf(slot chain.Slot) chain.Block {
	return chain.Block{Slot: slot, Num: uint32(slot), ID: fmt.Sprintf("%08x%056x", slot, sha256.Sum224([]byte{byte(slot)}))}
}

type nodeos = controltest.Node[NodeView, Votes]

// newNodeos returns a healthy node that is paused.
func newNodeos() *nodeos {
	return &nodeos{
		Info:      NodeView{State: "running", Run: 1, Healthy: true, Paused: true, PausedKnown: true},
		Blocks:    map[uint32]chain.Block{},
		SetPaused: func(v *NodeView, paused bool) { v.Paused, v.PausedKnown = paused, true },
		VotesOf:   func(v NodeView) Votes { return v.Votes },
	}
}

// newTestManager calls NewManager, after it has filled in the required options that the test left out.
func newTestManager(t *testing.T, c Config) *Manager {
	t.Helper()
	if c.Jumped == nil {
		c.Jumped = func() bool { return false }
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	if c.OnFatal == nil {
		c.OnFatal = func(err error) { t.Errorf("fatal: %v", err) }
	}
	if c.MinSlots == 0 {
		c.MinSlots = 1
	}
	if c.Node == nil && c.Record.HasNode() {
		node := newNodeos()
		node.Info.Finalizers, node.Info.Version = []string{}, "v1"
		c.Node = node
	}
	if c.Gate == nil && c.Record.MaySign() {
		c.Gate = newSigner()
	}
	m, err := NewManager(c)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// machine is one member of a group. The test sets its clock and runs its controllers.
type machine struct {
	*Manager
	group  *group
	gate   *signer
	node   *nodeos
	slot   chain.Slot // current slot by its clock
	offset time.Duration
}

// newMachine returns member id as process incarnation.
func newMachine(t *testing.T, g *group, id, incarnation string) *machine {
	t.Helper()
	m := &machine{group: g, gate: newSigner(), node: newNodeos(), slot: 103}
	m.Manager = newTestManager(t, Config{
		Record: fsm.Member{ID: id, Incarnation: incarnation, EntryVersion: fsm.EntryVersion}, Cluster: g, Node: m.node, Gate: m.gate,
		Now: func() time.Time { return time.UnixMilli(m.slot.UnixMilli()).Add(m.offset) },
	})
	return m
}

// reconcile runs a controller once.
func (m *machine) reconcile(t *testing.T, c Controller) {
	t.Helper()
	s, _ := m.group.View()
	if _, err := c.Reconcile(t.Context(), s); err != nil && !errors.Is(err, errLost) {
		t.Fatalf("%s: %v", c.Name(), err)
	}
}

// permit passes the state's lease to the gate.
func (m *machine) permit(t *testing.T) {
	t.Helper()
	m.reconcile(t, &permitController{m.Manager})
}

func (m *machine) production() *productionController {
	return &productionController{Manager: m.Manager}
}
