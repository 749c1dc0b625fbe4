package operations

import (
	"context"
	"errors"

	"roundtable/cluster/control"
	"roundtable/fsm"
	"roundtable/internal/feature/capability"
	"roundtable/internal/lib/hint"
)

// SnapshotRestores returns the interface for restoring this member's node from a file or URL.
func (m *Coordinator) SnapshotRestores() capability.SnapshotRestores { return m.restores }

// Start implements capability.SnapshotRestores.
func (c *snapshotRestores) Start(ctx context.Context, r capability.SnapshotRestore, key string) (uint64, error) {
	t := c.task(r)
	c.proposing.Store(t.Backup, true)
	defer c.proposing.Delete(t.Backup)
	if err := c.saveSource(t, r); err != nil {
		return 0, err
	}
	if err := c.retryCheck(ctx, func(s *fsm.State) error { return c.checkTask(ctx, s, fsm.KindRestore, &t, r.Queue > 0) }); err != nil {
		return 0, err
	}
	return c.cluster.Propose(ctx, c.withStrictLimit(r.Limit, c.newTask(fsm.KindRestore, t, r.Queue)), key)
}

// task returns the part of a request that may go in the raft log.
func (c *snapshotRestores) task(r capability.SnapshotRestore) fsm.Task {
	return fsm.Task{
		Given: true, Member: c.id, Backup: c.backupID(), Limit: c.taskLimit(fsm.KindRestore, r.Limit).Milliseconds(),
		ReplaceHistory: r.ReplaceHistory, KeepHistory: !r.ReplaceHistory && !r.AcceptHistoryLoss,
	}
}

// saveSource stores the snapshot's source on this member, or refuses the request.
func (c *snapshotRestores) saveSource(t fsm.Task, r capability.SnapshotRestore) error {
	var err error
	switch o := c.Local(); {
	case c.store == nil:
		err = hint.New(c.id+" has no node", "run the command on the host of the member to restore")
	case o.Outcome == fsm.Running:
		err = hint.Withf(errors.New("this node is already being restored"), "see: roundtable operations %d", o.ID)
	default:
		err = c.store.KeepSource(t.Backup, r.Source, r.SHA256)
	}
	if err != nil {
		message, advice := hint.Split(err)
		return control.Refuse(ErrBackupRefused, message, advice)
	}
	return nil
}

// uses reports whether a local or uncommitted restore needs the files with this backup id.
func (c *snapshotRestores) uses(id string) bool {
	_, proposing := c.proposing.Load(id)
	o := c.Local()
	return proposing || (o.Outcome == fsm.Running && o.Task.Backup == id)
}
