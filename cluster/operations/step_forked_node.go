package operations

import (
	"context"
	"errors"
	"sync"
	"time"

	"roundtable/cluster/control"
)

// A node that has finalized another fork never passes a health check. Its step ends early, because the operation would
// otherwise hide the fork from status, and delay the restore that the node needs, until the step's time limit.

// deadForkDelay is how long a node's head must stand on another fork. A node soon leaves a fork that is not final.
const deadForkDelay = 30 * time.Second

var errDeadFork = errors.New("its node stays on a fork without our final block: restore it from a backup or a chain snapshot")

// proveUnlessForked runs the node's health check, and gives up once the node is stuck on another fork.
func (c *stepRunner) proveUnlessForked(ctx context.Context, report func(percent int, text string)) error {
	return runUnless(ctx, errDeadFork, c.awaitDeadFork, func(ctx context.Context) error {
		return c.updater.Prove(ctx, c.bestOtherHead, c.connected, report)
	})
}

// runUnless runs work beside watch. If watch returns the obstacle first, work is canceled and the obstacle is the result.
func runUnless(ctx context.Context, obstacle error, watch, work func(context.Context) error) error {
	watched, cancel := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	watching.Go(func() { cancel(watch(watched)) })
	defer watching.Wait()
	defer cancel(nil)
	err := work(watched)
	if err != nil && errors.Is(context.Cause(watched), obstacle) {
		return obstacle
	}
	return err
}

// awaitDeadFork returns errDeadFork, or the error of ctx.
func (c *stepRunner) awaitDeadFork(ctx context.Context) error {
	head := c.node.View().Head
	since := c.now()
	for control.Sleep(ctx, time.Second) {
		if current := c.node.View().Head; current != head || !c.isForkedFromOthers() {
			head = current
			since = c.now()
		}
		if c.now().Sub(since) >= deadForkDelay {
			return errDeadFork
		}
	}
	return ctx.Err()
}

// isForkedFromOthers reports whether this node is on a fork without our final block, which another node has.
func (c *stepRunner) isForkedFromOthers() bool {
	s, _ := c.cluster.View()
	return c.cluster.Peers()[c.id].Report.Forked && c.bestOtherHead() >= s.Final.Slot
}
