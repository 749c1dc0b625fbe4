package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"roundtable/backup"
	"roundtable/backup/nodedata"
	"roundtable/chain/snapshotfile"
	"roundtable/cluster/operations"
	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/internal/logkey"
	"roundtable/node"
	"roundtable/node/local"
)

func (b *backups) fetch(ctx context.Context, t operations.BackupTask, report progressFunc) error {
	j, err := b.load(t)
	if err != nil {
		return err
	}
	staging := b.paths.Data(nodedata.StagingFolder, t.Backup)
	switch s, ok := b.data.Unsettled(); {
	case ok && s.Operation == t.Operation, j.Stage == stageKept, j.Stage == stageReturned,
		j.Stage == stageFetched && fsutil.IsPresent(staging):
		return nil // already fetched, or already in place
	}
	if l, _ := readLogs(b.paths); t.Auto && !l.accepts(t.Record) { // on error, l rejects every snapshot
		return &mismatchError{restoreSource(t), l.History}
	}
	if err := b.save(j, "fetch"); err != nil { // Forget removes the leftovers
		return err
	}
	view, _ := b.node.Monitor.View()
	chain := cmp.Or(t.ChainID, view.ChainID)
	if t.Given { // a manager that started without a quorum may not know the cluster's chain
		j.Meta, err = b.fetchGiven(ctx, t, cmp.Or(chain, b.paths.SnapshotChain()), report)
		if err != nil && ctx.Err() == nil {
			_ = os.RemoveAll(staging) // on error, Forget retries
		}
	} else {
		var info backup.Info
		info, err = b.repos.fetch(ctx, t.Repository, t.Backup, chain, staging, report)
		j.Meta = info.Meta
	}
	if err != nil {
		return wrapDamaged(err)
	}
	j.Stage = stageFetched
	return b.save(j, "fetched")
}

func restoreSource(t operations.BackupTask) string {
	if t.Given {
		return "the snapshot"
	}
	return "backup " + t.Backup
}

// fetchedPath checks that fetch has completed, and returns the chain snapshot's path, or "" for a data backup.
func (b *backups) fetchedPath(t operations.BackupTask, j *journal, staging string) (snapshot string, err error) {
	switch id, done, _ := backup.Restored(staging); {
	case j.Stage != stageFetched:
	case t.Given && snapshotfile.Verify(b.givenPath(t.Backup)) == nil:
		return b.givenPath(t.Backup), nil
	case done && id == t.Backup:
		return fetchedSnapshot(staging, j.Meta.Kind)
	}
	return "", hint.With(fmt.Errorf("%s has not been downloaded completely", restoreSource(t)), "start the restore again")
}

func (b *backups) replace(ctx context.Context, t operations.BackupTask, report progressFunc) error {
	b.node.Changing.Lock() // automatic restarts do not hold this lock
	defer b.node.Changing.Unlock()
	j, err := b.load(t)
	if err != nil {
		return err
	}
	if err := b.data.UndoInterrupted(); err != nil { // never start a node on half-moved data
		return err
	}
	s, ok := b.data.Unsettled()
	switch { // an earlier process may have started or even completed the replacement
	case j.Stage == stageReturned:
		return errors.Join(fmt.Errorf("the node does not run with %s: restoring its previous data", restoreSource(t)),
			b.startOnPrevious(ctx, t))
	case ok && s.Operation == t.Operation, j.Stage == stageKept:
		return b.startSwapped(ctx, t, j, report)
	}
	if t.Auto {
		if err := b.confirmStillDown(ctx); err != nil {
			return err
		}
	}
	if ok {
		if err := b.stopAndSettle(ctx, s); err != nil {
			return errors.Join(err, b.start(ctx))
		}
	}
	staging := b.paths.Data(nodedata.StagingFolder, t.Backup)
	snapshot, err := b.fetchedPath(t, j, staging)
	if err != nil {
		return err
	}
	dropState, err := b.planSpace(t, staging, snapshot)
	if err != nil {
		return err
	}
	if err := b.checkStartsAgain(ctx); err != nil {
		return err
	}
	if err := b.preHook(ctx, j); err != nil {
		return err
	}
	report(0, "stopping the node")
	if err := b.stop(ctx); err != nil {
		return errors.Join(err, b.start(ctx))
	}
	stateOnly, err := b.planReplace(t, snapshot, j.Meta)
	if err != nil {
		return errors.Join(err, b.start(ctx))
	}
	if dropState {
		tx := b.data.Lock()
		err = tx.DeleteState()
		tx.Unlock()
		if err != nil {
			return errors.Join(err, b.start(ctx))
		}
	}
	if stateOnly {
		report(10, "moving the node's state aside")
		err = b.data.ReplaceState(t.Operation, t.Backup, staging, snapshot)
	} else {
		report(10, "moving the node's data aside")
		err = b.data.Replace(t.Operation, t.Backup, staging, snapshot, "")
	}
	if err != nil {
		return errors.Join(fmt.Errorf("the node's data was not replaced: %w", err), b.start(ctx))
	}
	b.log.Info("the node's data was replaced", "backup", t.Backup, "head", j.Meta.Head)
	return b.startSwapped(ctx, t, j, report)
}

// planReplace reports whether a restore replaces only the stopped node's state, leaving its logs in place. snapshot is
// "" for a data backup. It refuses to shorten the node's history (see nodefiles.History) unless the request accepts
// that, even if the logs are on another fork.
func (b *backups) planReplace(t operations.BackupTask, snapshot string, of backup.Meta) (stateOnly bool, err error) {
	l, err := readLogs(b.paths)
	head := node.SnapshotFile{Num: of.Head, ID: cmp.Or(t.Record.Of.HeadID, of.HeadID)}
	compatible := snapshot != "" && l.compatible(head)
	if !l.Kept() {
		return err == nil && compatible && l.blocks.Last != 0 && !t.ReplaceHistory, nil
	}
	survives := l.Survives(snapshot != "", t.Record.Of.First, head.Num)
	switch {
	case err != nil:
		return false, err
	case compatible && !t.ReplaceHistory:
		return true, nil
	case t.Auto, t.KeepHistory && !survives:
		return false, &mismatchError{restoreSource(t), l.History}
	case survives && snapshot == "":
		return false, nil
	case t.KeepHistory:
		return false, hint.With(fmt.Errorf("the node's %s may be on another fork than %s", l.Kinds, restoreSource(t)),
			"with --replace-history, the restore "+l.Loss())
	}
	b.log.Warn("the restore shortens the node's history", "backup", t.Backup, "history", l.Kinds.String())
	return false, nil
}

// planSpace checks the free space on a fetched backup's destination disks, and reports whether the node's state must be
// deleted to make room. The state may be deleted if it is dirty, or if it could be rebuilt after a failed restore.
func (b *backups) planSpace(t operations.BackupTask, staging, snapshot string) (dropState bool, err error) {
	l := b.paths.Layout()
	if snapshot == "" && !b.paths.SplitsBlockLog() && fsutil.IsPresent(filepath.Join(staging, "retained")) {
		return false, hint.New("the backup has a separate folder of older blocks, but this node has none",
			"set blocks-retained-dir, as on the member that made the backup")
	}
	if (snapshot == "" && node.SameDisk(l.State, staging)) || b.space.stateShortageFor(describeSnapshot(snapshot).Size) == "" {
		return false, nil
	}
	st := b.node.Supervisor.Status()
	if t.Auto || (st.PID == 0 && st.LastExit != nil && st.LastExit.Dirty()) {
		return true, nil
	}
	fallback, err := b.newestUsable()
	if err == nil {
		err = snapshotfile.Verify(fallback.Path)
	}
	if err != nil {
		return false, hint.With(fmt.Errorf("%w for a second state in %s, and the current one could not be rebuilt: %w",
			errNoRoom, l.State, err), "free some space, or wait for this member's next local chain snapshot")
	}
	return true, nil
}

// errNodeRecovered means that the node has started since its member requested an automatic restore.
var errNodeRecovered = errors.New("the node recovered without a restore")

// confirmStillDown returns nil once the node has failed to start, and errNodeRecovered if it is running or replaying
// its blocks.
func (b *backups) confirmStillDown(ctx context.Context) error {
	for {
		st, changed := b.node.Supervisor.Watch()
		switch {
		case st.State == node.StateFailed, st.State == node.StateStopped, heldForData(st):
			return nil
		case st.State == node.StateRunning, st.State == node.StateStarting && st.Replaying:
			return fmt.Errorf("%w: its data is left unchanged", errNodeRecovered)
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("the node is %s: %w", local.StateText(st.State), context.Cause(ctx))
		}
	}
}

func (b *backups) startSwapped(ctx context.Context, t operations.BackupTask, j *journal, report progressFunc) error {
	report(20, "starting the node")
	err := b.start(ctx)
	s, unsettled := b.data.Unsettled()
	failed := err != nil && ctx.Err() == nil
	onOwnLog := unsettled && len(s.Only) > 0 && !s.Up
	if failed && onOwnLog && b.mayDropLog(t) {
		b.log.Warn("the node does not start from the backup with its block log: retrying without the log", logkey.Err, err)
		err = b.startWithoutLog(ctx, s)
	}
	if err == nil && t.Given {
		err = b.checkChain(ctx, j.Meta.ChainID)
	}
	if err != nil {
		return err
	}
	b.endNamedSource()
	if err := b.data.MarkUp(); err != nil {
		return err
	}
	report(100, "the node answers")
	return nil
}

// mayDropLog reports whether a restore may continue without the logs after the node failed to start with them. Only a
// manual restore may drop the node's history, and only if it is on a different fork than the backup.
func (b *backups) mayDropLog(t operations.BackupTask) bool {
	last := b.node.Supervisor.Status().LastExit
	return !b.paths.History().Kept() || (!t.Auto && last != nil && isUnlinkable(*last))
}

// startWithoutLog replaces all of the node's data, not just its state, and starts the node.
func (b *backups) startWithoutLog(ctx context.Context, s nodedata.Swap) error {
	if err := b.stop(ctx); err != nil {
		return err
	}
	if err := b.data.PutBack(); err != nil {
		return err
	}
	if err := b.data.Replace(s.Operation, s.Backup, s.Staging, s.Snapshot, ""); err != nil {
		return err
	}
	return b.start(ctx)
}

// stop stops the node, cleanly or not, and makes sure that no process has its data open.
func (b *backups) stop(ctx context.Context) error {
	err := b.node.Supervisor.Stop(ctx)
	b.step("stop")
	if err != nil {
		return fmt.Errorf("the node was not stopped: %w", err)
	}
	if err := b.node.Supervisor.StoppedCleanly(); errors.Is(err, node.ErrInUse) {
		return fmt.Errorf("the node's data was not replaced: %w", err)
	}
	return nil
}

// settle implements Runner.Settle.
func (b *backups) settle(ctx context.Context, t operations.BackupTask, undo bool) error {
	b.node.Changing.Lock() // automatic restarts do not hold this lock
	defer b.node.Changing.Unlock()
	j, err := b.load(t)
	if err != nil {
		return err
	}
	if undo {
		err := b.rollBack(ctx, t, j)
		b.postHook(ctx, j, outcomeFailed)
		return err
	}
	if s, ok := b.data.Unsettled(); ok && s.Operation == t.Operation {
		j.Stage = stageKept
		if err := b.save(j, "keep"); err != nil {
			return err
		}
		if t.Given && b.cfg().Node.SnapshotEvery > 0 {
			if err := b.keepGiven(ctx, j); err != nil {
				b.log.Warn("cannot keep the chain snapshot that the node started from", "file", s.Snapshot, logkey.Err, err)
			}
		}
		b.log.Info("the node's new data is kept", "backup", t.Backup, "former", s.Aside, "for", b.cfg().Backup.KeepOld.D())
	}
	b.postHook(ctx, j, outcomeDone)
	return nil
}

func (b *backups) rollBack(ctx context.Context, t operations.BackupTask, j *journal) error {
	j.Stage = stageReturned
	if err := b.save(j, "return"); err != nil {
		return errors.Join(err, b.start(ctx))
	}
	return b.startOnPrevious(ctx, t)
}

// startOnPrevious restores the previous data, if this operation replaced it, and starts the node.
func (b *backups) startOnPrevious(ctx context.Context, t operations.BackupTask) error {
	if s, ok := b.data.Unsettled(); ok && s.Operation == t.Operation {
		if err := b.stop(ctx); err != nil {
			return errors.Join(err, b.start(ctx))
		}
		if err := b.data.PutBack(); err != nil {
			return err // launchArgs retries it before each start
		}
	}
	return b.start(ctx)
}

// stopAndSettle commits or rolls back an abandoned nodedata.Swap. It keeps the new data if the node has run on it,
// unless that data was cleared to start over from the chain snapshot (see launchArgs). The caller holds
// b.node.Changing.
func (b *backups) stopAndSettle(ctx context.Context, s nodedata.Swap) error {
	if s.Up && (s.Snapshot == "" || b.node.Supervisor.Status().State == node.StateRunning) {
		return b.data.Settle()
	}
	if err := b.stop(ctx); err != nil {
		return err
	}
	if c, err := b.paths.Contents(); s.Up && (err != nil || c.Memory) {
		return b.data.Settle()
	}
	return b.data.PutBack()
}
