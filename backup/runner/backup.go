package runner

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"roundtable/backup"
	"roundtable/backup/nodedata"
	"roundtable/backup/worker"
	"roundtable/chain/snapshotfile"
	"roundtable/cluster/operations"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/durable"
	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/internal/logkey"
	"roundtable/internal/notify"
	"roundtable/internal/textutil"
	"roundtable/node"
	"roundtable/node/local"
	"roundtable/node/nodeapi"
)

// backups performs this member's steps of backup, restore and maintenance operations, and makes its local chain
// snapshots.
type backups struct {
	node           *local.Node
	cfg            func() *config.Config
	clusterState   func() (*fsm.State, bool)
	chosenProgram  func() (node.Program, error) // the nodeos to run; see Updater.Chosen
	paths          nodedata.Paths
	data           *nodedata.Mover
	space          diskSpace
	repos          *repositories
	newestUsable   func() (node.SnapshotFile, error) // see starter.newestUsable
	endNamedSource func()                            // see starter.endNamedSource
	alarm          alarmFunc
	readyTimeout   time.Duration // see checkReadyBriefly
	now            func() time.Time
	step           func(op string)
	log            *slog.Logger

	collecting sync.Mutex // acquired before mu
	local      notify.Value[operations.Snapshots]
	reported   reportedBackups

	mu      sync.Mutex
	orphans map[string]bool // volume snapshots that cannot be released and were already logged
}

// prepare implements Runner.Prepare.
func (b *backups) prepare(ctx context.Context, t operations.BackupTask, report progressFunc) error {
	j, err := b.load(t)
	if err != nil || j.Stage != "" {
		return err
	}
	if err := b.repos.checkReady(ctx, t, report); err != nil {
		return err
	}
	files, dir, err := b.files(func(f node.DataFile) bool { return f.Kind != node.FileChanged })
	if err != nil || len(files) == 0 {
		return err
	}
	meta, err := b.meta(ctx, t)
	if err != nil {
		return err
	}
	job, err := b.repos.job(t.Repository, worker.DoBackup, t.Backup)
	if err != nil {
		return err
	}
	job.Create = !t.Known
	job.Source = &backup.Source{
		Dir: dir, Files: files, Meta: meta, Bases: t.Bases, Ahead: true, ReadBack: true,
	}
	err = b.repos.run(ctx, job, report, 0, 100, nil)
	// nodeos started a new stride (block log segment), or there is too little to upload in advance.
	if errors.Is(err, backup.ErrChanged) || errors.Is(err, backup.ErrSource) {
		b.log.Info("not all could be stored ahead", logkey.Text, "some files could not be uploaded before the node's stop",
			logkey.Reason, err)
		return nil
	}
	return err
}

// files lists the data files that belong in a backup, relative to the returned folder.
func (b *backups) files(wanted func(node.DataFile) bool) (files []string, dir string, err error) {
	layout := b.node.Supervisor.Layout()
	all, err := layout.Files()
	if err != nil {
		return nil, "", err
	}
	for _, f := range all {
		// A state-dir may also contain unrelated files.
		foreign := strings.HasPrefix(f.Name, "state/") && !node.IsStateFile(filepath.Base(f.Name)) &&
			layout.State != node.DefaultLayout(layout.Data).State
		if wanted(f) && !foreign {
			files = append(files, f.Name)
		}
	}
	dir, err = b.sourceFolder(layout)
	return files, dir, err
}

// meta builds the backup's metadata from the node's current state. The actual backup may have a later head.
func (b *backups) meta(ctx context.Context, t operations.BackupTask) (backup.Meta, error) {
	if err := b.node.Answers(ctx); err != nil {
		return backup.Meta{}, err
	}
	info, err := b.node.Client.Info(ctx)
	if err != nil {
		return backup.Meta{}, fmt.Errorf("cannot read the node's chain and head: %w", err)
	}
	if t.ChainID != "" && info.ChainID != t.ChainID {
		return backup.Meta{}, fmt.Errorf("the node is on chain %s, but the cluster is on chain %s", info.ChainID, t.ChainID)
	}
	m := backup.Meta{
		Kind: t.Copies, Cluster: t.Cluster, ChainID: info.ChainID, Member: b.cfg().Manager.ID, NodeVersion: info.Version,
		Head: info.HeadNum, HeadID: info.HeadID, HeadTime: info.HeadTime.UnixMilli(), LIB: info.LIBNum,
		Created: b.now().UnixMilli(),
	}
	if c, err := b.node.Supervisor.Layout().Holds(); err == nil && t.Copies == fsm.CopiesData {
		m.First = min(c.First, m.Head)
	}
	return m, nil
}

// copyData implements Runner.Copy.
func (b *backups) copyData(ctx context.Context, t operations.BackupTask, report progressFunc) (err error) {
	b.node.Changing.Lock() // automatic restarts do not hold this lock
	defer b.node.Changing.Unlock()
	j, err := b.load(t)
	if err != nil {
		return err
	}
	if j.Stage != "" { // an earlier process copied it
		return b.start(ctx)
	}
	if _, err := b.sourceFolder(b.node.Supervisor.Layout()); err != nil {
		return err
	}
	if j.Meta, err = b.meta(ctx, t); err != nil {
		return err
	}
	if err := b.space.checkStop(); err != nil {
		return err
	}
	if err := b.checkStartsAgain(ctx); err != nil {
		return err
	}
	if err := b.preHook(ctx, j); err != nil {
		return err
	}
	if err := b.dropImage(j); err != nil { // left by an earlier attempt; the node has run since
		return err
	}
	report(0, "stopping the node")
	err = b.node.Supervisor.Stop(ctx)
	b.step("stop")
	if err == nil {
		err = b.copyStopped(ctx, t, j, report)
	} else {
		err = fmt.Errorf("the node was not stopped: %w", err)
	}
	if err != nil {
		return errors.Join(err, b.start(ctx))
	}
	report(95, "starting the node")
	if err := b.start(ctx); err != nil {
		return err
	}
	report(100, "the node answers")
	return nil
}

// checkStartsAgain refuses to stop a running node whose program is known not to start.
func (b *backups) checkStartsAgain(ctx context.Context) error {
	if b.node.Supervisor.Status().State != node.StateRunning {
		return nil
	}
	program, err := b.chosenProgram()
	if err == nil {
		err = node.CheckLoads(ctx, program)
	}
	if err != nil {
		return fmt.Errorf("the node was not stopped, because it could not start again: %w", err)
	}
	return nil
}

// copyStopped copies the data of a stopped node. It rejects a dirty database.
func (b *backups) copyStopped(ctx context.Context, t operations.BackupTask, j *journal, report progressFunc) error {
	if err := b.node.Supervisor.StoppedCleanly(); err != nil {
		return fmt.Errorf("nothing was copied: %w", err)
	}
	view, _ := b.node.Monitor.View()
	newer := view.Head.Num > j.Meta.Head && !view.Irreversible // in irreversible mode the state lags the head
	if view.ChainID == j.Meta.ChainID && newer && len(view.Head.ID) == len(j.Meta.HeadID) {
		j.Meta.Head = view.Head.Num
		j.Meta.HeadID = view.Head.ID
		j.Meta.HeadTime = view.Head.Slot.UnixMilli()
		j.Meta.LIB = min(max(j.Meta.LIB, view.LIB), j.Meta.Head)
	}
	if err := b.data.DropLeftovers(b.node.Supervisor.Layout()); err != nil {
		b.log.Warn("what a chain snapshot left is still there", logkey.Text, "cannot delete unfinished chain snapshots",
			logkey.Err, err)
	}
	files, dir, err := b.files(func(node.DataFile) bool { return true })
	if err != nil {
		return err
	}
	j.Files = files
	if driver := b.cfg().Backup.VolumeDriver; driver != "" {
		report(10, "taking a snapshot of the volume")
		if err := b.takeVolumeSnapshot(ctx, driver, dir, j); err != nil {
			return err
		}
	} else if taken, err := b.takeImage(ctx, dir, j, report); err != nil {
		return err
	} else if !taken {
		if err := b.write(ctx, t, j, dir, report, 5, 95); err != nil {
			return err
		}
	}
	j.Stage = stageCopied
	return b.save(j, "copied")
}

// write stores a folder's files in the repository. It is safe to retry; files that are already stored are not read
// again.
func (b *backups) write(
	ctx context.Context, t operations.BackupTask, j *journal, dir string, report progressFunc, from, to int,
) error {
	job, err := b.repos.job(t.Repository, worker.DoBackup, t.Backup)
	if err != nil {
		return err
	}
	job.Create = !t.Known
	job.Source = &backup.Source{
		Dir: dir, Files: j.Files, Sizes: j.Sizes, Meta: j.Meta, Bases: t.Bases, Fresh: !j.Writing, ReadBack: true,
		CutByContent: t.CutByContent,
	}
	if !j.Writing {
		j.Writing = true
		if err := b.save(j, "begin to write"); err != nil {
			return err
		}
	}
	if j.Stage == "" { // the node is stopped
		job.Outage = 0
		job.Source.ReadBack = false
	}
	return b.repos.run(ctx, job, report, from, to, func(l worker.Line) {
		if l.Info != nil {
			j.Manifest = l.Info.Manifest
		}
	})
}

// snapshot implements Runner.Snapshot.
func (b *backups) snapshot(ctx context.Context, t operations.BackupTask, report progressFunc) error {
	j, err := b.load(t)
	if err != nil || j.Stage != "" {
		return err
	}
	if err := b.checkReadyBriefly(ctx, t, report); err != nil {
		return err
	}
	if err := b.node.LockSnapshots(ctx); err != nil {
		return err
	}
	defer b.node.Shooting.Unlock()
	if f, ok := b.snapshotOfHaltedChain(); ok {
		return b.reuseSnapshot(ctx, t, j, f)
	}
	if err := b.awaitRequested(ctx); err != nil {
		return err
	}
	if j.Meta, err = b.meta(ctx, t); err != nil {
		return err
	}
	if err := b.makeRoomForSnapshot(); err != nil {
		return err
	}
	if err := b.preHook(ctx, j); err != nil {
		return err
	}
	layout := b.node.Supervisor.Layout()
	before, err := layout.Holds()
	if err != nil {
		return err
	}
	if !j.Asked { // on a retry, any new files were made by the earlier attempt
		for _, f := range before.Snapshots {
			j.Files = append(j.Files, f.Path)
		}
		j.Asked = true
		if err := b.save(j, "ask nodeos"); err != nil {
			return err
		}
	}
	existing := j.Files
	scheduled, err := b.node.Client.SnapshotRequests(ctx)
	if err != nil {
		return fmt.Errorf("list nodeos' scheduled snapshots: %w", err)
	}
	info, err := b.node.Client.Info(ctx) // the head has moved on while pre_hook ran
	if err != nil {
		return fmt.Errorf("chain snapshot: %w", err)
	}
	report(0, "nodeos is writing the snapshot; it is ready once its block is irreversible")
	ctx, cancel := b.withIdleTimeout(ctx, b.cfg().Backup.SnapshotTimeout, errSnapshotTimeout)
	defer cancel()
	s, err := b.node.Client.CreateSnapshot(ctx)
	if errors.Is(err, nodeapi.ErrSnapshotExists) { // the head block already has a snapshot, so the chain is not advancing
		s, err = b.snapshotOfHead(ctx, layout)
	}
	if err != nil {
		if errors.Is(context.Cause(ctx), errSnapshotTimeout) {
			err = hint.With(fmt.Errorf("%w in %s", errSnapshotTimeout, b.cfg().Backup.SnapshotTimeout),
				"nodeos waits until the block is irreversible; check that the chain is advancing, or raise backup.snapshot_timeout")
		}
		// If nodeos finishes the snapshot later, it is kept as a local one.
		late := b.updateRequest(func(o *snapshotRequest) {
			o.Head = info.HeadNum
			o.Existing = existing
			o.Scheduled = scheduled
		})
		return errors.Join(fmt.Errorf("chain snapshot: %w", err), late)
	}
	b.step("nodeos made it")
	if path := filepath.Join(layout.Snapshots, filepath.Base(s.Path)); fsutil.IsPresent(path) {
		s.Path = path // nodeos' own spelling may contain ".."
	}
	if !hasFileNamed(existing, s.Path) && !isScheduled(scheduled, s) {
		j.File = s.Path
	}
	if err := b.recordSnapshot(j, s); err != nil {
		return err
	}
	if err := b.keepAsLocal(ctx, s); err != nil {
		b.log.Warn("cannot keep the backup's chain snapshot as a local one", logkey.Err, err)
	}
	report(100, fmt.Sprintf("snapshot of block #%d", s.HeadNum))
	return nil
}

// readyTimeout is how long a snapshot backup waits for the test of its repository.
const readyTimeout = 15 * time.Second

// checkReadyBriefly tests the repository, but does not wait out an outage, because the member is unfit until its
// snapshot is written. The upload waits instead, and reports a store that stays unavailable.
func (b *backups) checkReadyBriefly(ctx context.Context, t operations.BackupTask, report progressFunc) error {
	brief, cancel := context.WithTimeout(ctx, b.readyTimeout)
	defer cancel()
	err := b.repos.checkReady(brief, t, report)
	if err == nil || brief.Err() == nil || ctx.Err() != nil {
		return err
	}
	b.log.Warn("the repository does not answer: making the chain snapshot first", "backup", t.Backup, logkey.Err, err)
	return nil
}

// haltedAfter is how long finality must be stalled before a new chain snapshot is considered impossible
// (docs/design/nodeos.md, fact 26).
const haltedAfter = 30 * time.Second

// snapshotOfHaltedChain returns the newest local snapshot if stalled finality prevents a new one.
func (b *backups) snapshotOfHaltedChain() (node.SnapshotFile, bool) {
	view, _ := b.node.Monitor.View()
	if list := b.paths.LocalSnapshots(); len(list) > 0 && view.Healthy && b.now().Sub(view.LIBAt) > haltedAfter {
		return list[0], true
	}
	return node.SnapshotFile{}, false
}

func (b *backups) reuseSnapshot(ctx context.Context, t operations.BackupTask, j *journal, f node.SnapshotFile) error {
	block, err := b.node.Client.BlockInfo(ctx, f.Num)
	if err != nil {
		return fmt.Errorf("the chain has halted, and the block of the last chain snapshot is unknown: %w", err)
	}
	if block.ID != f.ID {
		return hint.With(fmt.Errorf("the chain has halted, and the last chain snapshot, of block %d, is of another fork",
			f.Num), "make a data backup instead")
	}
	if j.Meta, err = b.meta(ctx, t); err != nil {
		return err
	}
	if err := b.preHook(ctx, j); err != nil {
		return err
	}
	dir := b.paths.Layout().Snapshots
	path := filepath.Join(dir, filepath.Base(f.Path))
	if err := os.Link(f.Path, path); err == nil { // retention may delete the local one meanwhile
		j.File = path
	} else if !errors.Is(err, os.ErrExist) {
		return err
	}
	return b.recordSnapshot(j, nodeapi.Snapshot{
		HeadNum: f.Num, HeadID: f.ID, Time: block.Time, Path: path,
	})
}

func (b *backups) recordSnapshot(j *journal, s nodeapi.Snapshot) error {
	// nodeos does not sync it, and a backup that resumes after a power loss would store whatever is left of it.
	if err := errors.Join(durable.Sync(s.Path), durable.Sync(filepath.Dir(s.Path))); err != nil {
		return fmt.Errorf("chain snapshot: %w", err)
	}
	j.Meta.Head = s.HeadNum
	j.Meta.HeadID = s.HeadID
	j.Meta.HeadTime = s.Time.UnixMilli()
	j.Meta.LIB = s.HeadNum
	j.setSnapshot(s.Path)
	j.Stage = stageSnapshot
	return b.save(j, "shot")
}

// snapshotOfHead returns the finished chain snapshot at the node's head block.
func (b *backups) snapshotOfHead(ctx context.Context, layout node.Layout) (nodeapi.Snapshot, error) {
	info, err := b.node.Client.Info(ctx)
	if err != nil {
		return nodeapi.Snapshot{}, err
	}
	c, err := layout.Holds()
	for _, f := range c.Snapshots {
		if f.ID == info.HeadID && isTorn(f.Path) {
			return nodeapi.Snapshot{}, hint.With(fmt.Errorf("the chain snapshot %s is %w", f.Path, snapshotfile.ErrIncomplete),
				"delete that file, and try again")
		}
		if f.ID == info.HeadID {
			return nodeapi.Snapshot{HeadNum: f.Num, HeadID: f.ID, Time: info.HeadTime, Path: f.Path}, nil
		}
	}
	return nodeapi.Snapshot{}, errors.Join(err, fmt.Errorf("%w, but the file is not in %s",
		nodeapi.ErrSnapshotExists, layout.Snapshots))
}

var errSnapshotTimeout = errors.New("the chain snapshot was not finished")

// store implements Runner.Store.
func (b *backups) store(ctx context.Context, t operations.BackupTask, report progressFunc) (fsm.BackupContents, error) {
	j, err := b.load(t)
	if err != nil {
		return fsm.BackupContents{}, err
	}
	switch j.Stage {
	case stageCommitted:
		b.cleanUp(ctx, j)
		return *j.Stored, nil
	case stageCopied, stageSnapshot, stageWritten:
	default:
		return fsm.BackupContents{}, hint.With(fmt.Errorf("this member has no data to upload for backup %s", t.Backup),
			"the copy is on the member that made it")
	}
	if j.Stage != stageWritten && j.Folder != "" {
		if err := b.write(ctx, t, j, j.Folder, report, 0, 60); err != nil {
			return fsm.BackupContents{}, err
		}
		if err := b.checkNotPruned(j); err != nil {
			return fsm.BackupContents{}, err
		}
	}
	if j.Stage != stageWritten {
		j.Stage = stageWritten
		if err := b.save(j, "written"); err != nil {
			return fsm.BackupContents{}, err
		}
	}
	b.release(ctx, j) // a local copy uses disk space or slows the node
	job, err := b.repos.job(t.Repository, worker.DoFinish, t.Backup)
	if err != nil {
		return fsm.BackupContents{}, err
	}
	job.Manifests[t.Backup] = j.Manifest // use the checksum from when the manifest was written
	var info backup.Info
	if err := b.repos.run(ctx, job, report, 60, 95, func(l worker.Line) {
		if l.Info != nil {
			info = *l.Info
		}
	}); err != nil {
		return fsm.BackupContents{}, err
	}
	b.step("commit")
	s := storedOf(info)
	j.Stage = stageCommitted
	j.Stored = &s
	if err := b.save(j, "committed"); err != nil {
		return fsm.BackupContents{}, err
	}
	b.cleanUp(ctx, j)
	report(100, textutil.FormatSize(s.Stored)+" stored")
	return s, nil
}

func storedOf(i backup.Info) fsm.BackupContents {
	m := i.Meta
	return fsm.BackupContents{
		ChainID: m.ChainID, First: m.First, Head: m.Head, HeadID: m.HeadID, HeadTime: m.HeadTime, LIB: m.LIB,
		Version: m.NodeVersion,
		Files:   int64(i.Files), Size: i.Size, Data: i.Data, Stored: i.Stored, Needs: i.Needs, Manifest: i.Manifest,
	}
}

func (b *backups) cleanUp(ctx context.Context, j *journal) {
	b.release(ctx, j)
	b.dropSnapshot(j)
	b.postHook(ctx, j, outcomeDone)
}

// dropSnapshot removes the chain snapshot made for a backup. Its hard link in the local snapshots folder is kept.
func (b *backups) dropSnapshot(j *journal) {
	if j.File == "" {
		return
	}
	if err := b.data.DeleteSnapshot(j.File); err != nil && !errors.Is(err, os.ErrNotExist) {
		b.log.Warn("the chain snapshot of a backup is still there",
			logkey.Text, "cannot delete the backup's temporary chain snapshot", "file", j.File, logkey.Err, err)
		return
	}
	j.File = ""
	if err := b.save(j, "drop the chain snapshot"); err != nil {
		b.log.Warn("what a backup left is not noted", logkey.Text, "cannot update the backup journal", logkey.Err, err)
	}
}

// start starts the node and returns once its HTTP API responds. If only the operation's ctx is done, it still waits,
// because the node must not stay down. If the manager is shutting down, it only requests the start.
func (b *backups) start(ctx context.Context) error {
	if ctx.Err() == nil || errors.Is(context.Cause(ctx), context.Canceled) {
		return b.node.StartNode(ctx)
	}
	ctx, cancel := b.withIdleTimeout(context.WithoutCancel(ctx), b.cfg().Upgrade.StepTimeout, context.DeadlineExceeded)
	defer cancel()
	return b.node.StartNode(ctx)
}

// sourceFolder returns a folder with the layout of a backup: the node's data folder or, if options put its files
// elsewhere, a folder of links.
func (b *backups) sourceFolder(l node.Layout) (string, error) {
	if d := node.DefaultLayout(l.Data); l.Blocks == d.Blocks && l.State == d.State && l.Retained == d.Retained {
		return l.Data, nil
	}
	if b.cfg().Backup.VolumeDriver != "" {
		return "", hint.With(fmt.Errorf("the node's blocks are in %s and its state in %s", l.Blocks, l.State),
			"a volume driver copies only the data folder: remove backup.volume_driver, or back up chain snapshots")
	}
	dir := b.paths.Journal("source")
	if err := errors.Join(os.RemoveAll(dir), os.MkdirAll(dir, 0o700)); err != nil {
		return "", err
	}
	for name, target := range map[string]string{"blocks": l.Blocks, "state": l.State, "retained": l.Retained} {
		if err := os.Symlink(target, filepath.Join(dir, name)); err != nil {
			return "", err
		}
	}
	return dir, nil
}
