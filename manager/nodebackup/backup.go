package nodebackup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"roundtable/backup"
	"roundtable/backup/worker"
	"roundtable/cluster/control/operations"
	"roundtable/fsm"
	"roundtable/logkey"
	"roundtable/meter"
	"roundtable/node"
)

// Prepare stores in advance the files that nodeos only appends to or never changes, which shortens the time the node is stopped. A partial result is
// still useful, so a file that disappears meanwhile is not an error.
func (r *Runner) Prepare(ctx context.Context, t operations.BackupTask, say func(percent int, text string)) error {
	j, err := r.load(t)
	if err != nil || j.Stage != "" {
		return err
	}
	if err := r.ready(ctx, t, say); err != nil {
		return err
	}
	files, dir, err := r.files(func(f node.DataFile) bool { return f.Kind != node.FileChanged })
	if err != nil || len(files) == 0 {
		return err
	}
	meta, err := r.meta(ctx, t)
	if err != nil {
		return err
	}
	job, err := r.job(t.Repository, worker.DoBackup, t.Backup)
	if err != nil {
		return err
	}
	job.Create, job.Source = !t.Known, &backup.Source{Dir: dir, Files: files, Meta: meta, Bases: t.Bases, Ahead: true}
	err = r.do(ctx, job, say, 0, 100, nil)
	if errors.Is(err, backup.ErrChanged) || errors.Is(err, backup.ErrSource) { // nodeos began a new stride, or there is too little to store in advance
		r.log.Info("not all could be stored ahead", logkey.Reason, err)
		return nil
	}
	return err
}

// files lists the data files that belong in a backup, relative to the data folder.
func (r *Runner) files(wanted func(node.DataFile) bool) (files []string, dir string, err error) {
	layout, err := r.layout()
	if err != nil {
		return nil, "", err
	}
	all, err := layout.Files()
	if err != nil {
		return nil, "", err
	}
	for _, f := range all {
		if !wanted(f) {
			continue
		}
		name, err := filepath.Rel(layout.Data, f.Path)
		if err != nil || !filepath.IsLocal(name) {
			return nil, "", fmt.Errorf("%s is not in the node's data folder (hint: %s)", f.Path, layoutHint)
		}
		files = append(files, filepath.ToSlash(name))
	}
	return files, layout.Data, nil
}

// meta describes the backup from the node's current state; the backup has this head or a later one.
func (r *Runner) meta(ctx context.Context, t operations.BackupTask) (backup.Meta, error) {
	if err := r.node.Answers(ctx); err != nil {
		return backup.Meta{}, err
	}
	info, err := r.node.Client.Info(ctx)
	if err != nil {
		return backup.Meta{}, fmt.Errorf("the node does not report its chain and head: %w", err)
	}
	if t.ChainID != "" && info.ChainID != t.ChainID {
		return backup.Meta{}, fmt.Errorf("the node is on chain %s, but the cluster is on chain %s", info.ChainID, t.ChainID)
	}
	m := backup.Meta{
		Kind: t.Copies, Cluster: t.Cluster, ChainID: info.ChainID, Member: r.cfg().Manager.ID, NodeVersion: info.Version,
		Head: info.HeadNum, HeadID: info.HeadID, HeadTime: info.HeadTime.UnixMilli(), LIB: info.LIBNum, Created: r.now().UnixMilli(),
	}
	if c, err := r.node.Supervisor.Layout().Holds(); err == nil && t.Copies == fsm.CopiesData {
		m.First = min(c.First, m.Head)
	}
	return m, nil
}

// Copy stops the node, verifies that it stopped cleanly, copies its data and starts it again.
func (r *Runner) Copy(ctx context.Context, t operations.BackupTask, say func(percent int, text string)) (err error) {
	r.node.Changing.Lock() // not held while a node starts
	defer r.node.Changing.Unlock()
	j, err := r.load(t)
	if err != nil {
		return err
	}
	if j.Stage != "" { // an earlier process copied it
		return r.start(ctx)
	}
	if _, err := r.layout(); err != nil {
		return err
	}
	if j.Meta, err = r.meta(ctx, t); err != nil {
		return err
	}
	if err := r.before(ctx, j); err != nil {
		return err
	}
	if err := r.dropImage(j); err != nil { // from an earlier attempt; the node has run since
		return err
	}
	say(0, "stopping the node")
	err = r.node.Supervisor.Stop(ctx)
	r.step("stop")
	if err == nil {
		err = r.copyStopped(ctx, t, j, say)
	} else {
		err = fmt.Errorf("the node was not stopped: %w", err)
	}
	if err != nil {
		return errors.Join(err, r.start(ctx))
	}
	say(95, "starting the node")
	if err := r.start(ctx); err != nil {
		return err
	}
	say(100, "the node answers")
	return nil
}

// copyStopped copies the data of a stopped node. It refuses a dirty database.
func (r *Runner) copyStopped(ctx context.Context, t operations.BackupTask, j *journal, say func(percent int, text string)) error {
	if err := r.node.Supervisor.StoppedCleanly(); err != nil {
		return fmt.Errorf("nothing was copied: %w", err)
	}
	if view, _ := r.node.Monitor.View(); view.ChainID == j.Meta.ChainID && view.Head.Num > j.Meta.Head && len(view.Head.ID) == len(j.Meta.HeadID) {
		j.Meta.Head, j.Meta.HeadID, j.Meta.HeadTime = view.Head.Num, view.Head.ID, view.Head.Slot.UnixMilli()
		j.Meta.LIB = min(max(j.Meta.LIB, view.LIB), j.Meta.Head)
	}
	if _, err := r.node.Supervisor.Layout().DropLeftovers(); err != nil {
		r.log.Warn("what a chain snapshot left is still there", logkey.Err, err)
	}
	files, dir, err := r.files(func(node.DataFile) bool { return true })
	if err != nil {
		return err
	}
	j.Files = files
	if driver := r.cfg().Backup.VolumeDriver; driver != "" {
		say(10, "taking a snapshot of the volume")
		if err := r.takeVolume(ctx, driver, dir, j); err != nil {
			return err
		}
	} else if taken, err := r.takeImage(ctx, dir, j, say); err != nil {
		return err
	} else if !taken {
		if err := r.write(ctx, t, j, dir, say, 5, 95); err != nil {
			return err
		}
	}
	j.Stage = stageCopied
	return r.save(j, "copied")
}

// write has the engine store the files of a folder. It may be repeated: files already stored are not read again.
func (r *Runner) write(ctx context.Context, t operations.BackupTask, j *journal, dir string, say func(percent int, text string), from, to int) error {
	job, err := r.job(t.Repository, worker.DoBackup, t.Backup)
	if err != nil {
		return err
	}
	job.Create, job.Source = !t.Known, &backup.Source{Dir: dir, Files: j.Files, Sizes: j.Sizes, Meta: j.Meta, Bases: t.Bases, Fresh: !j.Writing}
	if !j.Writing {
		j.Writing = true
		if err := r.save(j, "begin to write"); err != nil {
			return err
		}
	}
	if j.Stage == "" { // the node is stopped
		job.Outage = 0
	}
	return r.do(ctx, job, say, from, to, func(l worker.Line) {
		if l.Info != nil {
			j.Manifest = l.Info.Manifest
		}
	})
}

// Snapshot has nodeos create a chain snapshot.
func (r *Runner) Snapshot(ctx context.Context, t operations.BackupTask, say func(percent int, text string)) error {
	j, err := r.load(t)
	if err != nil || j.Stage != "" {
		return err
	}
	if err := r.ready(ctx, t, say); err != nil {
		return err
	}
	if err := r.node.LockSnapshots(ctx); err != nil {
		return err
	}
	defer r.node.Shooting.Unlock()
	if j.Meta, err = r.meta(ctx, t); err != nil {
		return err
	}
	if err := r.before(ctx, j); err != nil {
		return err
	}
	layout := r.node.Supervisor.Layout()
	before, err := layout.Holds()
	if err != nil {
		return err
	}
	if !j.Asked { // otherwise new files come from an earlier attempt
		for _, f := range before.Snapshots {
			j.Files = append(j.Files, f.Path)
		}
		j.Asked = true
		if err := r.save(j, "ask nodeos"); err != nil {
			return err
		}
	}
	there := j.Files
	scheduled, err := r.node.Client.SnapshotRequests(ctx)
	if err != nil {
		return fmt.Errorf("list nodeos' scheduled snapshots: %w", err)
	}
	say(0, "nodeos is writing the snapshot; it is ready once its block is irreversible")
	ctx, cancel := context.WithTimeoutCause(ctx, r.cfg().Backup.SnapshotTimeout.D(), errSnapshotLate)
	defer cancel()
	s, err := r.node.Client.CreateSnapshot(ctx)
	if errors.Is(err, node.ErrSnapshotExists) { // one of this very block: the chain is not advancing
		s, err = r.snapshotOfHead(ctx, layout)
	}
	if err != nil {
		if errors.Is(context.Cause(ctx), errSnapshotLate) {
			err = fmt.Errorf("%w in %s (hint: nodeos waits until the block is irreversible; check that the chain "+
				"advances, or raise backup.snapshot_timeout)", errSnapshotLate, r.cfg().Backup.SnapshotTimeout)
		}
		return fmt.Errorf("chain snapshot: %w", err)
	}
	r.step("nodeos made it")
	j.Meta.Head, j.Meta.HeadID, j.Meta.HeadTime, j.Meta.LIB = s.HeadNum, s.HeadID, s.Time.UnixMilli(), s.HeadNum
	j.Folder = filepath.Dir(filepath.Dir(s.Path))
	j.Files = []string{filepath.Base(filepath.Dir(s.Path)) + "/" + filepath.Base(s.Path)}
	if !slices.Contains(there, s.Path) && !isScheduled(scheduled, s) {
		j.File = s.Path
	}
	j.Stage = stageShot
	if err := r.save(j, "shot"); err != nil {
		return err
	}
	say(100, fmt.Sprintf("snapshot of block #%d", s.HeadNum))
	return nil
}

// snapshotOfHead is the finished chain snapshot of the node's head.
func (r *Runner) snapshotOfHead(ctx context.Context, layout node.Layout) (node.Snapshot, error) {
	info, err := r.node.Client.Info(ctx)
	if err != nil {
		return node.Snapshot{}, err
	}
	c, err := layout.Holds()
	for _, f := range c.Snapshots {
		if f.ID == info.HeadID {
			return node.Snapshot{HeadNum: f.Num, HeadID: f.ID, Time: info.HeadTime, Path: f.Path}, nil
		}
	}
	return node.Snapshot{}, errors.Join(err, fmt.Errorf("%w, but the file is not in %s",
		node.ErrSnapshotExists, layout.Snapshots))
}

var errSnapshotLate = errors.New("the chain snapshot was not finished")

// Store stores what Copy or Snapshot left, reads all of it back and commits the backup.
func (r *Runner) Store(ctx context.Context, t operations.BackupTask, say func(percent int, text string)) (fsm.Stored, error) {
	j, err := r.load(t)
	if err != nil {
		return fsm.Stored{}, err
	}
	switch j.Stage {
	case stageCommitted:
		r.clear(ctx, j)
		return *j.Stored, nil
	case stageCopied, stageShot, stageWritten:
	default:
		return fsm.Stored{}, fmt.Errorf("this member has no data to upload for backup %s "+
			"(hint: the copy is on the member that made it)", t.Backup)
	}
	if j.Stage != stageWritten && j.Folder != "" {
		if err := r.write(ctx, t, j, j.Folder, say, 0, 60); err != nil {
			return fsm.Stored{}, err
		}
		if err := r.grewOnly(j); err != nil {
			return fsm.Stored{}, err
		}
	}
	if j.Stage != stageWritten {
		j.Stage = stageWritten
		if err := r.save(j, "written"); err != nil {
			return fsm.Stored{}, err
		}
	}
	r.release(ctx, j) // an image costs the node disk space or speed
	job, err := r.job(t.Repository, worker.DoReadback, t.Backup)
	if err != nil {
		return fsm.Stored{}, err
	}
	job.Manifests[t.Backup] = j.Manifest // the catalogue gets the checksum of what was written, whatever is there by now
	if err := r.do(ctx, job, say, 60, 95, nil); err != nil {
		return fsm.Stored{}, err
	}
	var info backup.Info
	job.Do = worker.DoCommit
	if err := r.do(ctx, job, nil, 0, 0, func(l worker.Line) {
		if l.Info != nil {
			info = *l.Info
		}
	}); err != nil {
		return fsm.Stored{}, err
	}
	r.step("commit")
	s := storedOf(info)
	j.Stage, j.Stored = stageCommitted, &s
	if err := r.save(j, "committed"); err != nil {
		return fsm.Stored{}, err
	}
	r.clear(ctx, j)
	say(100, meter.FormatSize(s.Stored)+" stored")
	return s, nil
}

// storedOf converts a backup's description for the catalogue.
func storedOf(i backup.Info) fsm.Stored {
	m := i.Meta
	return fsm.Stored{
		ChainID: m.ChainID, First: m.First, Head: m.Head, HeadID: m.HeadID, HeadTime: m.HeadTime, LIB: m.LIB, Version: m.NodeVersion,
		Files: int64(i.Files), Size: i.Size, Data: i.Data, Stored: i.Stored, Manifest: i.Manifest,
	}
}

// clear removes the local leftovers of a stored backup.
func (r *Runner) clear(ctx context.Context, j *journal) {
	r.release(ctx, j)
	r.dropFile(j)
	r.after(ctx, j, outcomeDone)
}

// dropFile removes the chain snapshot made for a backup.
func (r *Runner) dropFile(j *journal) {
	if j.File == "" {
		return
	}
	if err := os.Remove(j.File); err != nil && !errors.Is(err, os.ErrNotExist) {
		r.log.Warn("the chain snapshot of a backup is still there", "file", j.File, logkey.Err, err)
		return
	}
	j.File = ""
	if err := r.save(j, "drop the chain snapshot"); err != nil {
		r.log.Warn("what a backup left is not noted", logkey.Err, err)
	}
}
