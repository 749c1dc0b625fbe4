package sim_test

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/internal/clock"
)

// gate is control.Gate as a model: the decisions of package node/gate, without sockets, pipes and keys.
type gate struct {
	id      string
	frozen  *freezer // its manager's
	history *history
	bug     string

	mu      sync.Mutex
	epoch   uint64
	first   chain.Slot
	last    chain.Slot
	view    control.GateView
	given   []chain.Slot  // the slots that got a signature
	dead    bool          // its process has ended
	mute    bool          // the signer refuses at once: requests are recorded but not signed
	slow    time.Duration // the signer's delay
	jumps   *clock.Jumps
	jumped  time.Duration // the first jump of the machine's clock; never reset
	changed chan struct{}
}

// The guards that a schedule may disable.
const (
	bugRange   = "gate without its range"
	bugRelease = "release before the gate is closed"
)

// The times of a request.
const (
	gatePatience    = 1200 * time.Millisecond // for the extension
	slowSigner      = 400 * time.Millisecond  // until the gate reports its signer
	signerTimeout   = time.Second             // until it gives the signer up
	providerTimeout = 1600 * time.Millisecond // until nodeos gives the gate up
)

func newGate(id string, frozen *freezer, shift func() time.Duration, h *history, bug string) *gate {
	return &gate{id: id, frozen: frozen, history: h, bug: bug, jumps: clock.Compare(func() (wall, boot time.Duration) { return shift(), 0 }), changed: make(chan struct{})}
}

func (g *gate) beat() { close(g.changed); g.changed = make(chan struct{}) }

func (g *gate) Permit(epoch uint64, first, last chain.Slot) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if epoch == 0 && g.bug == bugRange {
		return
	}
	if g.view.Permitted != epoch || g.last != last {
		g.beat()
	}
	g.epoch, g.first, g.last = epoch, first, last
	g.view.Permitted = epoch
}

func (g *gate) Close(epoch uint64) control.SignedSlot {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.bug != bugRelease {
		g.view.Closed = max(g.view.Closed, epoch)
	}
	g.beat()
	if g.view.Signed.Epoch == epoch {
		return g.view.Signed
	}
	return control.SignedSlot{Epoch: epoch}
}

func (g *gate) Seal(reason string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.seal(reason)
}

// seal is Seal for a caller that holds g.mu; the first reason stays.
func (g *gate) seal(reason string) {
	g.view.Sealed = cmp.Or(g.view.Sealed, reason)
	g.beat()
}

// checkClocks seals the gate if the machine's clock jumped, and returns the first jump ever detected.
func (g *gate) checkClocks() time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.look()
}

// look is checkClocks for a caller that holds g.mu.
func (g *gate) look() time.Duration {
	if jump := g.jumps.Look(); jump != 0 {
		g.jumped = cmp.Or(g.jumped, jump)
		g.seal(fmt.Sprintf("the clock jumped by %v", jump))
	}
	return g.jumped
}

func (g *gate) View() control.GateView {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.view
}

func (g *gate) Changed() <-chan struct{} {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.changed
}

func (g *gate) GaveSignature(slot chain.Slot) (gave, known bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Contains(g.given, slot), true
}

// start is nodeos' log line for the start of a block.
func (g *gate) start(slot chain.Slot) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.view.Started = slot
	g.beat()
}

// sign is nodeos' request. The slot is recorded before the signer is called [S4]. A frozen manager does not answer, and requests that nodeos
// has abandoned are ignored after the thaw [S6].
func (g *gate) sign(ctx context.Context, b chain.Block) bool {
	ctx, cancel := context.WithTimeout(ctx, providerTimeout)
	defer cancel()
	awake := func() bool { return g.frozen.waitFor(ctx, providerTimeout) && ctx.Err() == nil }
	if !awake() {
		return false
	}
	if g.await(ctx, b.Slot); !awake() {
		return false
	}
	slow, ok := g.record(b)
	if !ok {
		return false
	}
	if slow > 0 {
		pause(ctx, min(slow, slowSigner))
	}
	if slow > slowSigner {
		g.answer(b.Slot, false)
		pause(ctx, min(slow, signerTimeout)-slowSigner)
	}
	return g.answer(b.Slot, slow < signerTimeout) && ctx.Err() == nil
}

// await holds a request while it lacks only the extension [L4].
func (g *gate) await(ctx context.Context, slot chain.Slot) {
	ctx, cancel := context.WithTimeout(ctx, gatePatience)
	defer cancel()
	for {
		g.mu.Lock()
		wants := !g.dead && g.view.Sealed == "" && g.epoch > g.view.Closed && slot > g.last && g.bug != bugRange
		if wants && g.view.Wanted != slot {
			g.view.Wanted = slot
			g.beat()
		}
		changed := g.changed
		g.mu.Unlock()
		if !wants {
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// answer notes the signer's result, and reports whether it is a signature.
func (g *gate) answer(slot chain.Slot, inTime bool) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.dead {
		return false
	}
	defer g.beat()
	if g.mute || !inTime {
		g.view.SignerFailed = slot
		return false
	}
	g.view.Given = max(g.view.Given, slot)
	g.given = append(g.given, slot)
	return true
}

func (g *gate) record(b chain.Block) (slow time.Duration, ok bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.dead {
		return 0, false
	}
	defer g.beat()
	g.look()
	if g.view.Sealed != "" || g.epoch == 0 || g.epoch <= g.view.Closed || b.Slot <= g.view.Signed.Block.Slot {
		return 0, false
	}
	if (b.Slot < g.first || b.Slot > g.last) && g.bug != bugRange {
		return 0, false
	}
	g.view.Signed = control.SignedSlot{Epoch: g.epoch, Block: b}
	g.history.signs(g.id, g.epoch, b.Slot)
	return g.slow, true
}

// produced is nodeos' log line with the id of a signed block.
func (g *gate) produced(b chain.Block) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.view.Signed.Block.Slot == b.Slot {
		g.view.Signed.Block = b
		g.beat()
	}
}

// signer sets the signer's behaviour.
func (g *gate) signer(mute bool, slow time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.mute, g.slow = mute, slow
}

// die ends the gate's process: nothing more is signed.
func (g *gate) die() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.dead = true
	g.beat()
}
