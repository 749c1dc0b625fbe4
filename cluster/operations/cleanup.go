package operations

import (
	"context"
	"slices"
	"time"

	"roundtable/internal/logkey"
)

// cleanupRun is a running deletion of the files that finished operations left on this member.
type cleanupRun struct {
	cancel context.CancelFunc
	done   chan struct{}
}

// cleanupInterval is the time between cleanups. One also runs after each step and operation.
const cleanupInterval = time.Minute

// cleanUpIfDue starts the cleanup if it is due, and returns the time until the next one. It is called only when this member has no
// step to do.
func (c *taskMember) cleanUpIfDue(ctx context.Context) time.Duration {
	if c.backups == nil {
		return 0
	}
	if c.cleanup != nil {
		select {
		case <-c.cleanup.done:
			c.cleanup = nil
		default:
			return 0
		}
	}
	released := slices.ContainsFunc(c.inUseAtCleanup, func(id string) bool { return !c.needed(id) })
	if wait := cleanupInterval - c.now().Sub(c.lastCleanup); wait > 0 && !released {
		return wait
	}
	c.lastCleanup, c.inUseAtCleanup = c.now(), c.inUse()
	ctx, cancel := context.WithCancel(ctx)
	k := &cleanupRun{cancel: cancel, done: make(chan struct{})}
	c.cleanup = k
	go func() {
		defer c.wake()
		defer close(k.done)
		defer cancel()
		if !c.upToDate(ctx) {
			return // a stale state may be missing a running operation
		}
		s, _ := c.cluster.View() // read first, so that a backup's leftovers are gone before its hook runs
		if err := c.backups.Forget(ctx, c.needed); err != nil && ctx.Err() == nil {
			c.log.Warn("removing leftovers of ended backup operations failed", logkey.Err, err)
		}
		c.failures.report(ctx, s)
	}()
	return 0
}

// needed reports whether a running operation of this member uses a backup.
func (c *taskMember) needed(backup string) bool {
	return c.restores.uses(backup) || slices.Contains(c.inUse(), backup)
}

// inUse lists the backups of this member's running operations.
func (c *taskMember) inUse() (backups []string) {
	s, _ := c.cluster.View()
	for _, o := range s.RunningOperations() {
		if o.Task != nil && o.Task.Member == c.id {
			backups = append(backups, o.Task.Backup)
		}
	}
	return backups
}

// stopCleanup cancels the cleanup so that a step can run, and reports whether the cleanup has finished. If not, the
// controller is woken when it does.
func (c *taskMember) stopCleanup() bool {
	if c.cleanup == nil {
		return true
	}
	c.cleanup.cancel()
	select {
	case <-c.cleanup.done:
		c.cleanup = nil
		return true
	default:
		return false
	}
}
