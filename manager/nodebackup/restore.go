package nodebackup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"syscall"

	"roundtable/backup"
	"roundtable/backup/worker"
	"roundtable/cluster/control/operations"
	"roundtable/durable"
	"roundtable/fsm"
	"roundtable/logkey"
	"roundtable/manager/localnode"
	"roundtable/node"
)

// Fetch downloads a backup next to the node's data, on the same file system, and verifies all of it. It does not touch the node.
func (r *Runner) Fetch(ctx context.Context, t operations.BackupTask, say func(percent int, text string)) error {
	j, err := r.load(t)
	if err != nil {
		return err
	}
	side := r.data(sideFolder, t.Backup)
	switch s, ok := r.unsettled(); {
	case ok && s.Operation == t.Operation, j.Stage == stageKept, j.Stage == stageReturned, j.Stage == stageFetched && exists(side):
		return nil // already fetched, or already in place
	}
	if _, err := r.layout(); err != nil {
		return err
	}
	if err := r.save(j, "fetch"); err != nil { // Forget removes the leftovers
		return err
	}
	chain := t.ChainID
	if view, _ := r.node.Monitor.View(); chain == "" {
		chain = view.ChainID
	}
	info, err := r.fetch(ctx, t.Repository, t.Backup, chain, side, say)
	if err != nil {
		return damaged(err)
	}
	j.Meta, j.Stage = info.Meta, stageFetched
	return r.save(j, "fetched")
}

// fetch restores a backup into a folder next to the node's data; chain "" accepts any chain.
func (r *Runner) fetch(ctx context.Context, repository, id, chain, side string, say func(percent int, text string)) (backup.Info, error) {
	say(0, "looking up the backup")
	info, err := r.info(ctx, repository, id)
	if err != nil {
		return info, err
	}
	if chain != "" && info.Meta.ChainID != chain {
		return info, fmt.Errorf("%w: backup %s has chain id %s, but this cluster has %s "+
			"(hint: `roundtable backup list` shows the backups of this chain)",
			backup.ErrChain, id, info.Meta.ChainID, chain)
	}
	if err := durable.MkdirAll(r.cfg().Node.DataDir); err != nil {
		return info, err
	}
	if err := r.room(r.cfg().Node.DataDir, info.Disk, sizeOf(side)); err != nil {
		return info, err
	}
	text := fmt.Sprintf("%s of block #%d", info.Meta.Kind, info.Meta.Head)
	if view, _ := r.node.Monitor.View(); view.Version != "" && info.Meta.NodeVersion != "" && view.Version != info.Meta.NodeVersion {
		text += fmt.Sprintf(", made by nodeos %s (this node runs %s)", info.Meta.NodeVersion, view.Version)
		r.log.Warn("a backup of another version of nodeos is restored", "backup", id,
			"made_by", info.Meta.NodeVersion, "here", view.Version)
	}
	say(1, text)
	if err := os.MkdirAll(side, 0o755); err != nil { // the mode nodeos gives its own folders
		return info, err
	}
	job, err := r.job(repository, worker.DoRestore, id)
	if err != nil {
		return info, err
	}
	job.Folder, job.Reserve = side, r.reserve(r.cfg().Node.DataDir)
	restore := func() error { return r.do(ctx, job, say, 1, 100, nil) }
	err = restore()
	if errors.Is(err, backup.ErrFolder) { // the folder holds something else
		if err = os.RemoveAll(side); err == nil {
			err = errors.Join(os.MkdirAll(side, 0o755), restore())
		}
	}
	if err != nil {
		return info, err
	}
	r.step("restored")
	return info, nil
}

// sizeOf is the disk space of the files below a folder; unreadable ones count as 0.
func sizeOf(dir string) (bytes int64) {
	_ = filepath.WalkDir(dir, func(_ string, e fs.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() {
			if info, err := e.Info(); err == nil {
				bytes += allocated(info)
			}
		}
		return nil
	})
	return bytes
}

// Replace stops the node, moves its data aside, puts the fetched data in its place and starts the node.
func (r *Runner) Replace(ctx context.Context, t operations.BackupTask, say func(percent int, text string)) error {
	r.node.Changing.Lock() // not held while a node starts
	defer r.node.Changing.Unlock()
	j, err := r.load(t)
	if err != nil {
		return err
	}
	if err := r.finishSwap(); err != nil { // no node starts on half-moved data
		return err
	}
	s, ok := r.unsettled()
	switch { // an earlier process may have begun or even completed it
	case j.Stage == stageReturned:
		return errors.Join(fmt.Errorf("the node does not run with backup %s: putting its former data back", t.Backup),
			r.startOnFormer(ctx, t))
	case ok && s.Operation == t.Operation, j.Stage == stageKept:
		return r.startSwapped(ctx, say)
	}
	if t.Auto {
		if err := r.stillDown(ctx); err != nil {
			return err
		}
	}
	if ok {
		if err := r.settleOther(ctx, s); err != nil {
			return errors.Join(err, r.start(ctx))
		}
	}
	side := r.data(sideFolder, t.Backup)
	if id, done, _ := backup.Restored(side); j.Stage != stageFetched || !done || id != t.Backup {
		return fmt.Errorf("backup %s has not been downloaded completely (hint: start the restore again)", t.Backup)
	}
	snapshot, err := fetchedSnapshot(side, j.Meta.Kind)
	if err != nil {
		return err
	}
	if err := r.before(ctx, j); err != nil {
		return err
	}
	say(0, "stopping the node")
	if err := r.stopFor(ctx); err != nil {
		return errors.Join(err, r.start(ctx))
	}
	say(10, "moving the node's data aside")
	if t.Auto && snapshot != "" && r.joinsLog(j.Meta.Head) {
		err = r.swapOnlyState(t.Operation, t.Backup, side, snapshot)
	} else {
		err = r.swapData(t.Operation, t.Backup, side, snapshot, "")
	}
	if err != nil {
		return errors.Join(fmt.Errorf("the node's data was not replaced: %w", err), r.start(ctx))
	}
	r.log.Info("the node's data was replaced", "backup", t.Backup, "head", j.Meta.Head)
	return r.startSwapped(ctx, say)
}

// errCameBack is returned when a member requested a restore because its node could not start, but the node has started since.
var errCameBack = errors.New("the node came back without a restore")

// stillDown returns nil once the node has failed to start, and errCameBack if it runs or replays its blocks.
func (r *Runner) stillDown(ctx context.Context) error {
	for {
		st, changed := r.node.Supervisor.Watch()
		switch {
		case st.State == node.StateFailed, st.State == node.StateStopped:
			return nil
		case st.State == node.StateRunning, st.State == node.StateStarting && (st.Replaying || r.dirty.Load().tried):
			return fmt.Errorf("%w: its data is left as it is", errCameBack)
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("the node is %s: %w", localnode.StateText(st.State), context.Cause(ctx))
		}
	}
}

func (r *Runner) startSwapped(ctx context.Context, say func(percent int, text string)) error {
	say(20, "starting the node")
	err := r.start(ctx)
	if s, ok := r.unsettled(); err != nil && ctx.Err() == nil && ok && len(s.Only) > 0 && !s.Up {
		r.log.Warn("the node does not start from the backup with its block log: retrying without the log", logkey.Err, err)
		err = r.startWithoutLog(ctx, s)
	}
	if err != nil {
		return err
	}
	if err := r.wasUp(); err != nil {
		return err
	}
	say(100, "the node answers")
	return nil
}

// joinsLog reports whether the node's block log can continue a chain snapshot of a block. Its blocks and its state
// history then stay in place.
func (r *Runner) joinsLog(num uint32) bool {
	c, err := r.holds()
	return err == nil && !c.Unindexed && c.Last != 0 && num <= c.Last && num+1 >= c.First
}

// swapOnlyState is swapData for a chain snapshot that replaces the state alone.
func (r *Runner) swapOnlyState(operation uint64, id, side, snapshot string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	next := swap{Operation: operation, Backup: id, Side: side, Snapshot: snapshot, Only: []string{"state"}}
	return r.exchange(next, strconv.FormatUint(operation, 10))
}

// startWithoutLog turns a swap of the state into one of all data, and starts the node.
func (r *Runner) startWithoutLog(ctx context.Context, s swap) error {
	if err := r.stopFor(ctx); err != nil {
		return err
	}
	if err := r.putBack(); err != nil {
		return err
	}
	if err := r.swapData(s.Operation, s.Backup, s.Side, s.Snapshot, ""); err != nil {
		return err
	}
	return r.start(ctx)
}

// stopFor stops the node, cleanly or not, and makes sure that no process has its data open.
func (r *Runner) stopFor(ctx context.Context) error {
	err := r.node.Supervisor.Stop(ctx)
	r.step("stop")
	if err != nil {
		return fmt.Errorf("the node was not stopped: %w", err)
	}
	if err := r.node.Supervisor.StoppedCleanly(); errors.Is(err, node.ErrInUse) {
		return fmt.Errorf("the node's data was not replaced: %w", err)
	}
	return nil
}

// fetchedSnapshot finds the chain snapshot in fetched data; "" for a backup of the node's data.
func fetchedSnapshot(side, kind string) (string, error) {
	if kind != fsm.CopiesSnapshot {
		if c, err := node.Holds(side); err != nil {
			return "", err
		} else if c.Empty() {
			return "", errors.New("the backup contains no chain data")
		}
		return "", nil
	}
	found, err := filepath.Glob(filepath.Join(side, "*", "*.bin"))
	if err != nil || len(found) != 1 {
		return "", fmt.Errorf("the backup contains %d chain snapshots instead of one", len(found))
	}
	return found[0], nil
}

// Settle ends a Replace: it keeps the new data, or puts the former data back and restarts the node. The fetched data remains available until the
// operation has ended (Forget), because Replace may be called again.
func (r *Runner) Settle(ctx context.Context, t operations.BackupTask, back bool) error {
	r.node.Changing.Lock() // not held while a node starts
	defer r.node.Changing.Unlock()
	j, err := r.load(t)
	if err != nil {
		return err
	}
	if back {
		err := r.rollBack(ctx, t, j)
		r.after(ctx, j, outcomeFailed)
		return err
	}
	if s, ok := r.unsettled(); ok && s.Operation == t.Operation {
		j.Stage = stageKept
		if err := r.save(j, "keep"); err != nil {
			return err
		}
		r.log.Info("the node's new data is kept", "backup", t.Backup, "former", s.Aside, "for", r.cfg().Backup.KeepOld.D())
	}
	r.after(ctx, j, outcomeDone)
	return nil
}

// rollBack records the rollback and performs it.
func (r *Runner) rollBack(ctx context.Context, t operations.BackupTask, j *journal) error {
	j.Stage = stageReturned
	if err := r.save(j, "return"); err != nil {
		return errors.Join(err, r.start(ctx))
	}
	return r.startOnFormer(ctx, t)
}

// startOnFormer puts the former data back, if an operation replaced it, and starts the node.
func (r *Runner) startOnFormer(ctx context.Context, t operations.BackupTask) error {
	if s, ok := r.unsettled(); ok && s.Operation == t.Operation {
		if err := r.stopFor(ctx); err != nil {
			return errors.Join(err, r.start(ctx))
		}
		if err := r.putBack(); err != nil {
			return err // launchArgs tries it again before each start
		}
	}
	return r.start(ctx)
}

// settleOther ends an abandoned swap: the new data is kept if the node was up with it, unless the node has cleared it away to start over from its
// chain snapshot (launchArgs). The caller holds Changing.
func (r *Runner) settleOther(ctx context.Context, s swap) error {
	if s.Up && (s.Snapshot == "" || r.node.Supervisor.Status().State == node.StateRunning) {
		return r.settle()
	}
	if err := r.stopFor(ctx); err != nil {
		return err
	}
	if c, err := r.holds(); s.Up && (err != nil || !c.Empty()) {
		return r.settle()
	}
	return r.putBack()
}

// allocated is a file's size on disk.
func allocated(info fs.FileInfo) int64 {
	if s, ok := info.Sys().(*syscall.Stat_t); ok {
		return s.Blocks * 512
	}
	return info.Size()
}
