package local

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"

	"roundtable/internal/durable"
	"roundtable/internal/logkey"
	"roundtable/node"
)

// causeHalted means that maintenance is preventing the node from starting.
const causeHalted node.Cause = "in maintenance"

// halt keeps the node stopped while its member is in maintenance.
type halt struct {
	requestIndex atomic.Uint64 // raft index at which maintenance began; 0 keeps the node running
	held         atomic.Bool   // no process may start
	wake         chan struct{}

	before func(context.Context)
}

// BeforeHalt sets a hook that runs before the node stops for maintenance. Call it before FollowMaintenance.
func (n *Node) BeforeHalt(f func(context.Context)) { n.halt.before = f }

// Halt stops the node as soon as production does not need it. index is the log entry that began the maintenance. Halt
// does not block. The node starts again when maintenance ends, or when the index 0 withdraws the request; a restart of
// the manager leaves it stopped.
func (n *Node) Halt(index uint64) {
	n.halt.requestIndex.Store(index)
	select {
	case n.halt.wake <- struct{}{}:
	default:
	}
}

// Duty is what the raft log currently requires of this member.
type Duty struct {
	Maintenance bool
	Needed      bool // it is producing or about to, or an operation is using its node
}

// FollowMaintenance carries out Halt requests and restarts the node afterwards, until ctx ends. view returns the
// current Duty, and a channel that is closed at the next change.
func (n *Node) FollowMaintenance(ctx context.Context, view func() (Duty, <-chan struct{})) error {
	for prepared := false; ; {
		request := n.halt.requestIndex.Load() // read first, so that duty reflects that log entry
		duty, changed := view()
		switch {
		case request == 0 || !duty.Maintenance:
			prepared = false
			if n.halt.requestIndex.CompareAndSwap(request, 0) {
				n.endHalt()
			}
		case n.halt.held.Load() || duty.Needed:
			prepared = false
		case !prepared && n.halt.before != nil:
			prepared = true
			n.halt.before(ctx)
			continue // the hook may be slow, so the duty may have changed
		default:
			n.log.Info("stopping the node for maintenance")
			n.halt.held.Store(true)
			if err := durable.Write(n.haltFile(), nil); err != nil {
				n.log.Warn("a restart of the manager will start the node", logkey.Err, err)
			}
			n.requestStop()
		}
		select {
		case <-changed:
		case <-n.halt.wake:
		case <-ctx.Done():
			return nil
		}
	}
}

// endHalt starts the node if it was halted.
func (n *Node) endHalt() {
	if !n.halt.held.Swap(false) {
		return
	}
	if err := os.Remove(n.haltFile()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		n.log.Warn("cannot remove the record of the halt", logkey.Err, err)
	}
	n.log.Info("the maintenance is over: starting the node")
	n.OrderStart()
}

// haltFile returns the path of the file that exists while the node is halted.
func (n *Node) haltFile() string { return filepath.Join(n.cfg.Manager.Home, "halted") }

// continueHalt reports whether an earlier manager has halted the node, and if so keeps it halted: somebody may be
// working on its data. On error it assumes a halt, which ends at once if the member is not in maintenance.
func (n *Node) continueHalt() bool {
	if _, err := os.Stat(n.haltFile()); errors.Is(err, fs.ErrNotExist) {
		return false
	}
	n.halt.requestIndex.Store(1)
	n.halt.held.Store(true)
	n.log.Info("the node stays stopped until the maintenance ends")
	return true
}

// requestStop asks the node to stop, without waiting for the result.
func (n *Node) requestStop() {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	_ = n.Supervisor.Stop(ctx) // the request stays in effect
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
