package localnode

import (
	"context"
	"sync/atomic"

	"roundtable/node"
)

// causeHalted is the cause of a start that a maintenance holds back.
const causeHalted node.Cause = "in maintenance"

// halt keeps the node stopped during a maintenance of its member.
type halt struct {
	asked atomic.Uint64 // index of the entry that began the maintenance; 0: the node runs during a maintenance
	held  atomic.Bool   // no process may start
	wake  chan struct{}

	before func(context.Context)
}

// BeforeHalt sets what is done before the node is stopped for a maintenance. Call it before FollowMaintenance.
func (n *Node) BeforeHalt(f func(context.Context)) { n.halt.before = f }

// Halt stops the node for the maintenance that an entry of the log began, as soon as production does not need it. It does not wait. The node
// starts again when the maintenance ends, or with the manager.
func (n *Node) Halt(index uint64) {
	n.halt.asked.Store(index)
	select {
	case n.halt.wake <- struct{}{}:
	default:
	}
}

// Duty is what the cluster's log says of this member.
type Duty struct {
	Maintenance bool
	Needed      bool // it produces or is about to, or an operation works on its node
}

// FollowMaintenance stops and starts the node for Halt until ctx ends. view returns a channel that is closed at the next change.
func (n *Node) FollowMaintenance(ctx context.Context, view func() (Duty, <-chan struct{})) error {
	for prepared := false; ; {
		asked := n.halt.asked.Load() // before the state, which has that entry then
		duty, changed := view()
		switch {
		case asked == 0:
		case !duty.Maintenance:
			prepared = false
			if n.halt.asked.CompareAndSwap(asked, 0) && n.halt.held.Swap(false) {
				n.log.Info("the maintenance is over: starting the node")
				n.OrderStart()
			}
		case n.halt.held.Load() || duty.Needed:
			prepared = false
		case !prepared && n.halt.before != nil:
			prepared = true
			n.halt.before(ctx)
			continue // it took time, so the duty may have changed
		default:
			n.log.Info("stopping the node for a maintenance")
			n.halt.held.Store(true)
			n.orderStop()
		}
		select {
		case <-changed:
		case <-n.halt.wake:
		case <-ctx.Done():
			return nil
		}
	}
}

// orderStop requests a stop of the node without waiting for the result.
func (n *Node) orderStop() {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	_ = n.Supervisor.Stop(ctx) // the request remains in force
}

// prepare is called before each start.
func (n *Node) prepare(ctx context.Context, p node.Program) error {
	if n.halt.held.Load() {
		const text = "the member is in maintenance"
		return &node.HeldError{Cause: causeHalted, Text: text, Why: func() string {
			if n.halt.held.Load() {
				return text
			}
			return ""
		}}
	}
	if n.start.Prepare != nil {
		if err := n.start.Prepare(ctx, p); err != nil {
			return err
		}
	}
	if n.start.Admit != nil {
		if err := n.start.Admit(ctx); err != nil {
			return err
		}
	}
	n.program.Store(&p)
	return nil
}
