package operations

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/fsm"
	"roundtable/internal/hint"
	"roundtable/internal/logkey"
)

// Without a majority nothing can be committed, so a member restores an operator-supplied snapshot on its own. Such a
// local restore has the same steps as a committed one. It is saved as an operation in the member's home, so that the
// next process can resume it. Its id is its start time in Unix ms, which cannot collide with a log index.

// snapshotRestores implements SnapshotRestores.
type snapshotRestores struct {
	*Coordinator
	store     RestoreStore  // nil on a witness
	proposing sync.Map      // backup ids of restores that are not recorded yet
	starting  sync.Mutex    // held by StartLocal
	wake      chan struct{} // capacity 1

	mu     sync.Mutex
	local  fsm.Operation           // the last local restore; its slices are shared (see editPart)
	cancel context.CancelCauseFunc // cancels the local restore; nil before the first one
}

func newSnapshotRestores(m *Coordinator) *snapshotRestores {
	c := &snapshotRestores{Coordinator: m, wake: make(chan struct{}, 1)}
	if m.backups != nil {
		c.store = m.backups.RestoreStore()
		if o, err := c.store.LoadLocal(); err != nil {
			c.log.Warn("cannot read the record of the last local restore", logkey.Err, err)
		} else if o.Task != nil && len(o.Steps) > 0 && len(o.Steps[len(o.Steps)-1].Assignments) == 1 {
			c.local = o
		}
	}
	return c
}

// Local implements SnapshotRestores.
func (c *snapshotRestores) Local() fsm.Operation {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.local
}

// StartLocal implements SnapshotRestores.
func (c *snapshotRestores) StartLocal(r SnapshotRestore, actor string) (uint64, error) {
	c.starting.Lock()
	defer c.starting.Unlock()
	t := c.task(r)
	c.proposing.Store(t.Backup, true)
	defer c.proposing.Delete(t.Backup)
	if err := c.saveSource(t, r); err != nil {
		return 0, err
	}
	now := c.now().UnixMilli()
	o := fsm.Operation{
		ID: uint64(now), Kind: fsm.KindRestore, By: c.id, Actor: actor, Started: now, Outcome: fsm.Running, Task: &t,
		Strict: r.Limit > 0,
	}
	t.Why = "there is no majority, so only this member knows of the restore"
	c.addStep(&o, fsm.StepFetch)
	if err := c.store.SaveLocal(o); err != nil {
		return 0, err
	}
	c.publish(o)
	c.log.Warn("restoring the node from a snapshot without a majority", "operation", o.ID, "actor", actor)
	select {
	case c.wake <- struct{}{}:
	default:
	}
	return o.ID, nil
}

// CancelLocal implements SnapshotRestores.
func (c *snapshotRestores) CancelLocal() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.local.Outcome != fsm.Running {
		return fsm.ErrEnded
	}
	t := *c.local.Task
	t.Cancel, c.local.Task = true, &t
	if c.cancel != nil {
		c.cancel(errCanceled)
	}
	return c.store.SaveLocal(c.local)
}

func (c *snapshotRestores) publish(o fsm.Operation) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.local = o
}

// editPart returns this member's fsm.Assignment of the last step for editing, after cloning the shared slices.
func editPart(o *fsm.Operation) *fsm.Assignment {
	o.Steps = slices.Clone(o.Steps)
	step := &o.Steps[len(o.Steps)-1]
	step.Assignments = slices.Clone(step.Assignments)
	return &step.Assignments[0]
}

func (c *snapshotRestores) addStep(o *fsm.Operation, name string) {
	now := c.now().UnixMilli()
	o.Deadline = now + o.Task.Limit
	o.Steps = append(o.Steps, fsm.Step{Name: name, Assignee: c.id, Since: now, Assignments: []fsm.Assignment{{Member: c.id}}})
}

// report records progress, which extends the deadline unless the operator set it.
func (c *snapshotRestores) report(percent int, text string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	part := editPart(&c.local)
	if !c.local.Strict && text != part.Text && percent < 100 {
		c.local.Deadline = c.now().UnixMilli() + c.local.Task.Limit
	}
	part.Percent = percent
	part.Text = text
}

// run performs local restores until ctx is canceled. It also removes their leftovers, since the usual cleanup needs a
// majority.
func (c *snapshotRestores) run(ctx context.Context) {
	for {
		if o := c.Local(); o.Outcome == fsm.Running {
			err := c.restore(ctx)
			if ctx.Err() != nil {
				return // the next process resumes it
			}
			c.finish(err)
		}
		var nextCleanup <-chan time.Time
		if t := c.Local().Task; t != nil {
			needed := func(id string) bool { return id != t.Backup || c.uses(id) }
			if err := c.backups.Forget(ctx, needed); err != nil && ctx.Err() == nil {
				c.log.Warn("removing leftovers of ended backup operations failed", logkey.Err, err)
			}
			nextCleanup = time.After(cleanupInterval)
		}
		select {
		case <-c.wake:
		case <-nextCleanup:
		case <-ctx.Done():
			return
		}
	}
}

// restore performs the remaining steps.
func (c *snapshotRestores) restore(ctx context.Context) error {
	limitCtx, end := c.withDeadline(ctx)
	defer end()
	o := c.Local()
	s, _ := c.cluster.View()
	t := BackupTask{Task: *o.Task, Operation: o.ID, Kind: o.Kind, Cluster: s.Cluster.Name, ChainID: s.Cluster.ChainID}
	resumed := o.Current().Name == fsm.StepReplace
	if !resumed {
		if err := c.backups.Fetch(limitCtx, t, c.report); err != nil {
			return cmp.Or(context.Cause(limitCtx), err)
		}
	}
	if resumed {
		c.stopMu.Lock() // this process has just started, so it has no lease
	} else if err := c.awaitFreeNode(limitCtx); err != nil {
		return err
	}
	defer c.stopMu.Unlock()
	c.lease.SetNodeBusy(true)
	defer c.lease.SetNodeBusy(false)
	if !resumed {
		if err := c.beginReplace(); err != nil {
			return err
		}
	}
	return c.replace(ctx, limitCtx, t)
}

// withDeadline returns a context that ends at the restore's deadline, or when an operator cancels it. The node's
// startup work counts as progress.
func (c *snapshotRestores) withDeadline(ctx context.Context) (_ context.Context, end func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	c.mu.Lock()
	c.cancel = cancel
	if !c.local.Strict { // the extensions of an earlier process were not saved
		c.local.Deadline = max(c.local.Deadline, c.now().UnixMilli()+c.local.Task.Limit)
	}
	c.mu.Unlock()
	check := func() {
		o := c.Local()
		n := c.node.View()
		deadline := o.Deadline
		if step := o.Current(); step.Name == fsm.StepReplace {
			c.report(step.Assignments[0].Percent, cmp.Or(n.Work, step.Assignments[0].Text))
			if !o.Strict {
				deadline = max(deadline, n.WorkedAt.UnixMilli()+o.Task.Limit)
			}
		}
		if o.Task.Cancel {
			cancel(errCanceled)
		} else if c.now().UnixMilli() > deadline {
			cancel(hint.With(errTooSlow, "allow more time with --limit or backup.step_limit"))
		}
	}
	check()
	var checks sync.WaitGroup
	checks.Go(func() {
		for control.Sleep(ctx, time.Second) {
			check()
		}
	})
	return ctx, func() { cancel(ErrOver); checks.Wait() }
}

// awaitFreeNode locks c.stopMu once the node may be stopped. If the majority is back by then, the normal rules apply.
func (c *snapshotRestores) awaitFreeNode(ctx context.Context) error {
	for ctx.Err() == nil {
		majority := c.upToDate(ctx)
		s, _ := c.cluster.View()
		reason := ""
		switch holds := c.lease.Holds(s.Lease); {
		case majority && holds:
			return hint.New("the majority is back, and this member is the holder", "start the restore again")
		case majority:
			p := c.planView(s, c.Local())
			reason = p.backupStopBlocker(c.id)
		case holds && chain.SlotAt(c.now().UnixMilli()) <= s.Lease.Last:
			reason = holdsReason
		}
		if reason == "" && ctx.Err() == nil && c.stopMu.TryLock() {
			return nil
		}
		c.report(100, cmp.Or(reason, "waits: another operation is working on the node"))
		control.Sleep(ctx, stopPollInterval)
	}
	return context.Cause(ctx)
}

func (c *snapshotRestores) beginReplace() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	*editPart(&c.local) = fsm.Assignment{Member: c.id, Percent: 100, Ended: c.now().UnixMilli()}
	c.addStep(&c.local, fsm.StepReplace)
	return c.store.SaveLocal(c.local)
}

// replace swaps the node's data. The node only has to respond on the right chain, because without the other members it
// may receive no blocks. The usual rules decide when it is fit for the lease.
func (c *snapshotRestores) replace(ctx, limitCtx context.Context, t BackupTask) error {
	if s, _ := c.cluster.View(); c.lease.Holds(s.Lease) {
		_ = c.lease.Release(ctx, s.Lease, fsm.ReleaseFault, "its node is being restored") // closes the gate, even without a majority
	}
	t.ReplaceHistory = t.ReplaceHistory || c.cluster.Peers()[c.id].Report.Forked
	err := limitCtx.Err()
	if err == nil {
		c.beforeStop(limitCtx)
		err = c.backups.Replace(limitCtx, t, c.report)
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	settleCtx, cancel := c.withNodeStallTimeout(ctx, rollbackTimeout+c.limit(0))
	defer cancel()
	if err != nil {
		err = cmp.Or(context.Cause(limitCtx), err)
		if rollbackErr := c.backups.Settle(settleCtx, t, true); rollbackErr != nil {
			return fmt.Errorf("%w; the node did not come back with its previous data either: %w", err, rollbackErr)
		}
		return fmt.Errorf("%w; its node has its previous data again", err)
	}
	if err := c.backups.Settle(settleCtx, t, false); err != nil {
		c.log.Warn("cleaning up after the restore failed", "operation", t.Operation, logkey.Err, err)
	}
	return nil
}

func (c *snapshotRestores) finish(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	o := &c.local
	part := editPart(o)
	o.Ended = c.now().UnixMilli()
	part.Ended = o.Ended
	switch {
	case err == nil:
		o.Outcome = fsm.Done
		o.Reason = "the node is up; without a majority, a restore does not wait for it to catch up"
		part.Percent = 100
		part.Text = restoredFromSnapshot
	case errors.Is(err, errCanceled):
		o.Outcome, o.Reason = fsm.Canceled, hint.Text(err)
	default:
		o.Outcome, o.Reason = fsm.Failed, hint.Text(err)
		part.Fault = o.Reason
	}
	c.log.Info("operation ends", "operation", o.ID, "kind", o.Kind, "outcome", o.Outcome, logkey.Reason, o.Reason)
	if err := c.store.SaveLocal(*o); err != nil {
		c.log.Warn("cannot record the end of the local restore", logkey.Err, err)
	}
}
