package runner

import (
	"context"
	"errors"
	"fmt"
	"os"

	"roundtable/backup/nodedata"
	"roundtable/internal/fsutil"
	"roundtable/internal/logkey"
	"roundtable/node"
)

// forget implements Runner.Forget.
func (b *backups) forget(ctx context.Context, needed func(backup string) bool) error {
	var failed error
	if s, ok := b.data.Unsettled(); ok && s.Operation != 0 && !needed(s.Backup) && b.node.Changing.TryLock() {
		failed = b.settleAbandoned(ctx, s)
		b.node.Changing.Unlock()
	}
	pending, unsettled := b.data.Unsettled()
	for _, id := range nodedata.Subfolders(b.paths.Journal(operationsFolder)) {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if needed(id) || (unsettled && pending.Operation != 0 && pending.Backup == id) { // the next operation uses it
			continue
		}
		for _, path := range fsutil.Glob(b.paths.Journal(operationsFolder, id), "*.json") {
			j, err := b.readJournal(path)
			if err != nil {
				b.log.Warn("what an operation left here is not known", logkey.Text, "cannot read an operation's journal",
					logkey.Err, err)
				continue
			}
			b.release(ctx, j)
			b.dropSnapshot(j)
			b.reportEnded(ctx, j)
			if j.Volume != "" && b.cfg().Backup.VolumeDriver == "" {
				continue // release has already logged this
			}
			if j.Volume != "" || j.Image != "" || j.File != "" {
				failed = errors.Join(failed, fmt.Errorf("some leftovers of %s %d could not be removed",
					j.Kind, j.Operation))
				continue
			}
			failed = errors.Join(failed, os.Remove(path))
		}
		failed = errors.Join(failed, os.RemoveAll(b.paths.Data(nodedata.StagingFolder, id)), os.RemoveAll(b.trialFolder(id)))
		failed = errors.Join(failed, os.RemoveAll(b.sourcePath(id)))
		_ = os.Remove(b.paths.Journal(operationsFolder, id)) // only if empty
	}
	return failed
}

// settleAbandoned commits or rolls back an abandoned replacement of the data directory, if that does not require
// stopping the node. It keeps the new data if the node has run successfully on it, and restores the previous data if
// the node is down. Otherwise it waits for the next call. A restore from a chain snapshot is committed only while the
// node is running, because a killed node needs the snapshot to restart (see launchArgs). The caller holds Changing.
func (b *backups) settleAbandoned(ctx context.Context, s nodedata.Swap) error {
	switch st := b.node.Supervisor.Status(); {
	case s.Up && (s.Snapshot == "" || s.State != nodedata.InPlace),
		s.State == nodedata.InPlace && st.State == node.StateRunning:
		return b.data.Settle()
	case !s.Up && (st.State == node.StateFailed || st.State == node.StateStopped):
		err := b.stopAndSettle(ctx, s) // the node is down; stopping it only prevents a concurrent start
		b.node.OrderStart()
		return err
	default:
		b.log.Info("the node is not up with its new data yet: whether that is kept is seen later",
			logkey.Text, "the restore is kept or rolled back once the node has started or failed", "backup", s.Backup,
			"state", st.State)
		return nil
	}
}
