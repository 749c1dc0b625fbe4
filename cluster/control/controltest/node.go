package controltest

import (
	"context"
	"sync"

	"roundtable/chain"
	"roundtable/cluster/health"
)

// Node is a simulated nodeos: a view that the test sets, a production flag and blocks.
//
// The tests inside package control import this package, so it cannot import control. The types control.NodeView and
// control.Votes are therefore parameters, and two functions reach the view's fields.
type Node[View, Votes any] struct {
	sync.Mutex                        // guards Info and Calls
	Info       View                   // what View returns
	Blocks     map[uint32]chain.Block // the node's chain, by height
	Calls      []string               // "pause" and "resume", in order
	SetPaused  func(v *View, paused bool)
	VotesOf    func(View) Votes

	arrivals health.Arrivals
}

// View implements control.Node.
func (n *Node[View, _]) View() View {
	n.Lock()
	defer n.Unlock()
	return n.Info
}

// Changed implements control.Node. It never fires.
func (*Node[_, _]) Changed() <-chan struct{} { return nil }

// Pause implements control.Node.
func (n *Node[_, _]) Pause(context.Context) error {
	n.setPaused(true, "pause")
	return nil
}

// Resume implements control.Node.
func (n *Node[_, _]) Resume(context.Context) error {
	n.setPaused(false, "resume")
	return nil
}

func (n *Node[_, _]) setPaused(paused bool, call string) {
	n.Lock()
	defer n.Unlock()
	n.SetPaused(&n.Info, paused)
	n.Calls = append(n.Calls, call)
}

// Block implements control.Node.
func (n *Node[_, _]) Block(_ context.Context, num uint32) (chain.Block, bool, error) {
	b, ok := n.Blocks[num]
	return b, ok, nil
}

// Signed implements control.Node. The count is always unknown.
func (*Node[_, _]) Signed(chain.Slot, chain.Slot) (int, bool) { return 0, false }

// ReadVotes implements control.Node.
func (n *Node[_, Votes]) ReadVotes(context.Context) (Votes, error) { return n.VotesOf(n.View()), nil }

// Arrivals implements control.Node.
func (n *Node[_, _]) Arrivals() *health.Arrivals { return &n.arrivals }
