package operations

import (
	"context"
	"errors"

	"roundtable/cluster/control"
	"roundtable/fsm"
	"roundtable/internal/hint"
)

// SnapshotRestore is a request to restore this member's node from a chain snapshot.
type SnapshotRestore struct {
	Source string // an absolute path, or a URL, which may contain secrets
	SHA256 string // "" allows any content

	ReplaceHistory bool // see fsm.Task
	RequestOptions
}

// SnapshotRestores manages operations that restore this member's node from a file or URL.
type SnapshotRestores interface {
	// Start commits a restore and returns the operation's id.
	Start(ctx context.Context, r SnapshotRestore) (uint64, error)
	// StartLocal is like Start, but needs no quorum: only this member knows of the operation.
	StartLocal(r SnapshotRestore, actor string) (uint64, error)
	// Local returns the last operation started by StartLocal, or the zero value.
	Local() fsm.Operation
	// CancelLocal cancels that operation, leaving the node with its previous data.
	CancelLocal() error
}

// SnapshotRestores returns the interface for restoring this member's node from a file or URL.
func (m *Coordinator) SnapshotRestores() SnapshotRestores { return m.restores }

// Start implements SnapshotRestores.
func (c *snapshotRestores) Start(ctx context.Context, r SnapshotRestore) (uint64, error) {
	t := c.task(r)
	c.proposing.Store(t.Backup, true)
	defer c.proposing.Delete(t.Backup)
	if err := c.saveSource(t, r); err != nil {
		return 0, err
	}
	return c.proposeTask(ctx, fsm.KindRestore, t, r.RequestOptions)
}

// task returns the part of a request that may go in the raft log.
func (c *snapshotRestores) task(r SnapshotRestore) fsm.Task {
	return fsm.Task{
		Given: true, Member: c.id, Backup: c.backupID(), Limit: c.taskLimit(fsm.KindRestore, r.Limit).Milliseconds(),
		ReplaceHistory: r.ReplaceHistory, KeepHistory: !r.ReplaceHistory && !r.AcceptHistoryLoss,
	}
}

// saveSource stores the snapshot's source on this member, or refuses the request.
func (c *snapshotRestores) saveSource(t fsm.Task, r SnapshotRestore) error {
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
