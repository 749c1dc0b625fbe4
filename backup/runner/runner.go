package runner

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"sync"
	"time"

	"roundtable/backup/nodedata"
	"roundtable/chain/nodefiles"
	"roundtable/cluster/operations"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/durable"
	"roundtable/internal/fsutil"
	"roundtable/internal/logkey"
	"roundtable/internal/panics"
	"roundtable/node"
	"roundtable/node/local"
)

// Updater is the part of node/update that backups need.
type Updater interface {
	Config() *config.Config
	State() (*fsm.State, bool)                     // the cluster's state, if known
	Program(context.Context) (node.Program, error) // what the supervisor starts
	Chosen() (node.Program, error)                 // likewise, but without side effects; for test restores
	Identify(node.Program) string                  // changes whenever the program does
	Next() node.Setup                              // what the node gets at its next start
}

// Runner performs this member's part of backup operations (operations.BackupRunner), and decides how its node starts.
// Each step keeps a journal in the home, so that it can be resumed or restarted after a crash at any point
// (docs/design/backups.md).
//
// A restore replaces the node's data by renames within one file system, with a separate journal: the next start of the
// manager or the node finds either the previous or the new data complete. finalizers/ and the node's configuration are
// neither backed up nor touched by a restore.
type Runner struct {
	backups *backups
	starter *starter
	data    *nodedata.Mover
}

// system holds a Runner's operating system dependencies. Tests replace parts of it.
type system struct {
	now                 func() time.Time
	free                func(dir string) (uint64, error) // bytes available to this user
	rename              func(from, to string) error
	sync                func(path string) error
	runJob              jobFunc
	step                func(op string) // called after each change on disk; tests kill the process there
	bootstrapRetryDelay time.Duration   // initial delay between bootstrap attempts
}

func realSystem(now func() time.Time) system {
	return system{
		now: now, free: fsutil.Available, rename: os.Rename, sync: durable.Sync, runJob: runWorker, step: func(string) {},
		bootstrapRetryDelay: bootstrapRetryDelay,
	}
}

// alarmFunc raises an alarm about this member. cause is "" for a transient alarm.
type alarmFunc func(name string, cause fsm.Cause, text string)

type progressFunc func(percent int, text string)

// Open reads the files left by an earlier process and undoes an unfinished replacement of the node's data. It
// starts nothing. raise adds an alarm to the history without blocking.
func Open(
	n *local.Node, u Updater, raise func(fsm.RaiseAlarm), now func() time.Time, log *slog.Logger,
) (*Runner, error) {
	return open(n, u, raise, log, realSystem(now))
}

func open(n *local.Node, u Updater, raise func(fsm.RaiseAlarm), log *slog.Logger, sys system) (*Runner, error) {
	alarm := func(name string, cause fsm.Cause, text string) {
		raise(fsm.RaiseAlarm{Name: name, Subject: u.Config().Manager.ID, Text: text, Details: fsm.Details{Cause: cause}})
	}
	paths := nodedata.Paths{Config: u.Config, Setup: u.Next}
	missingMount := (&starter{paths: paths}).missingMountReason
	data, err := nodedata.Open(nodedata.Options{
		Paths: paths, Log: log, Now: sys.now, Rename: sys.rename, Sync: sys.sync, Step: sys.step,
		MissingMount: missingMount,
	})
	if err != nil {
		return nil, err
	}
	if missingMount() == "" { // otherwise the node's start reports it
		err = data.UndoInterrupted()
	}
	if err != nil { // the node's next start tries again
		log.Error("the node is not started", logkey.Err, err)
		alarm("backup", fsm.CauseNodeNotStarted, "the node is not started: "+err.Error())
	}
	space := diskSpace{node: n, paths: paths, free: sys.free, log: log}
	repos := &repositories{
		node: n, cfg: u.Config, clusterState: u.State, paths: paths, space: space,
		runJob: sys.runJob, step: sys.step, log: log,
	}
	repos.rules = openBucketRules(repos)
	s := &starter{
		node: n, cfg: u.Config, clusterState: u.State, nextProgram: u.Program, identify: u.Identify,
		paths: paths, data: data, space: space, repos: repos,
		unpacker: &unpacker{paths: paths, data: data, space: space, now: sys.now, step: sys.step, log: log},
		alarm:    alarm, now: sys.now, step: sys.step, bootstrapRetryDelay: sys.bootstrapRetryDelay, log: log,
		historyChanged: make(chan struct{}, 1),
	}
	s.unpacker.checkReplacement = s.checkReplacesBootSnapshot
	s.dirty.Store(new(dirtyState))
	s.history.Store(&nodefiles.HistoryReport{History: paths.History()})
	b := &backups{
		node: n, cfg: u.Config, clusterState: u.State, chosenProgram: u.Chosen,
		paths: paths, data: data, space: space, repos: repos, newestUsable: s.newestUsable, endNamedSource: s.endNamedSource,
		alarm: alarm, readyTimeout: readyTimeout, now: sys.now, step: sys.step, log: log, orphans: map[string]bool{},
		reported: reportedBackups{opened: sys.now()},
	}
	return &Runner{backups: b, starter: s, data: data}, nil
}

// Run monitors the node's process until ctx ends: it records which data the node started with, tracks a dirty database,
// performs the bootstrap, keeps local chain snapshots and prunes expired set-aside folders.
func (r *Runner) Run(ctx context.Context) {
	var all sync.WaitGroup
	defer all.Wait()
	defer panics.Recover(ctx)
	all.Go(func() { r.data.Run(ctx) })
	all.Go(func() { r.backups.collectSnapshots(ctx) })
	all.Go(func() { r.backups.repos.rules.run(ctx) })
	r.starter.run(ctx)
}

// Repositories returns the names of the repositories that this member can write to, the default first.
func (r *Runner) Repositories() []string { return r.backups.cfg().Backup.Writable() }

// Expired returns the ids of a repository's completed backups that its retention policy does not keep. A backup with an
// explicit expiry time is kept until then.
func (r *Runner) Expired(repository string, list []fsm.Backup, at time.Time) []string {
	return r.backups.expired(repository, list, at)
}

// Prepare uploads nodeos' append-only and immutable files in advance, which shortens the node's downtime. A partial
// result is still useful, so a file that disappears meanwhile is not an error.
func (r *Runner) Prepare(ctx context.Context, t operations.BackupTask, report func(percent int, text string)) error {
	return r.backups.prepare(ctx, t, report)
}

// Copy stops the node, verifies that it stopped cleanly, copies its data and starts it again.
func (r *Runner) Copy(ctx context.Context, t operations.BackupTask, report func(percent int, text string)) (err error) {
	return r.backups.copyData(ctx, t, report)
}

// Snapshot asks nodeos to create a chain snapshot.
func (r *Runner) Snapshot(ctx context.Context, t operations.BackupTask, report func(percent int, text string)) error {
	return r.backups.snapshot(ctx, t, report)
}

// Store uploads the result of Copy or Snapshot, reads it all back and commits the backup.
func (r *Runner) Store(
	ctx context.Context, t operations.BackupTask, report func(percent int, text string),
) (fsm.BackupContents, error) {
	return r.backups.store(ctx, t, report)
}

// Fetch downloads a backup next to the node's data, on the same file system, and verifies all of it. It does not touch
// the node.
func (r *Runner) Fetch(ctx context.Context, t operations.BackupTask, report func(percent int, text string)) error {
	if missing := r.starter.missingMountReason(); missing != "" { // the data would end up under the mount point
		return errors.New(missing)
	}
	return r.backups.fetch(ctx, t, report)
}

// Replace stops the node, moves its data aside, puts the fetched data in its place and starts the node.
func (r *Runner) Replace(ctx context.Context, t operations.BackupTask, report func(percent int, text string)) error {
	return r.backups.replace(ctx, t, report)
}

// Settle commits a Replace, keeping the new data. If back is true, it instead restores the previous data and restarts
// the node. The fetched data remains available until the operation has ended (Forget), because Replace may be called
// again.
func (r *Runner) Settle(ctx context.Context, t operations.BackupTask, back bool) error {
	return r.backups.settle(ctx, t, back)
}

// RestoreStore returns the store that holds the source and the record of each restore from a file or URL.
func (r *Runner) RestoreStore() operations.RestoreStore { return givenRestores{r.backups, r.starter} }

// Check reads an entire backup. With t.Trial it also restores the backup into a scratch folder and starts a nodeos on
// it. The member's own node is not touched, so no hook runs.
func (r *Runner) Check(
	ctx context.Context, t operations.BackupTask, report func(percent int, text string),
) (string, error) {
	return r.backups.check(ctx, t, report)
}

// Sweep removes unreferenced data and the backups whose fate is FateDrop.
func (r *Runner) Sweep(
	ctx context.Context, t operations.BackupTask, fate func(id string) operations.SweepAction,
	dropped func(ctx context.Context, id string) error, report func(percent int, text string),
) (string, error) {
	return r.backups.sweep(ctx, t, fate, dropped, report)
}

// Scan passes each backup in the repository to found.
func (r *Runner) Scan(
	ctx context.Context, t operations.BackupTask, found func(context.Context, fsm.Backup) error,
	report func(percent int, text string),
) (string, error) {
	return r.backups.scan(ctx, t, found, report)
}

// Prove verifies backups that are not in the catalog, and updates each entry of list from its manifest.
func (r *Runner) Prove(ctx context.Context, list []fsm.Backup, report func(percent int, text string)) ([]error, error) {
	return r.backups.repos.prove(ctx, list, report)
}

// Forget removes the leftovers of completed operations. It never stops the node.
func (r *Runner) Forget(ctx context.Context, needed func(backup string) bool) error {
	return r.backups.forget(ctx, needed)
}

// ReportFailures runs backup.post_hook for each of the failed backups that has not had it.
func (r *Runner) ReportFailures(ctx context.Context, list []operations.FailedBackup) {
	r.backups.reportFailures(ctx, list)
}

// LocalSnapshots returns the state of the local chain snapshots. It never blocks.
func (r *Runner) LocalSnapshots() operations.Snapshots { return r.backups.local.Load() }

// WriteSnapshot returns once nodeos has written a chain snapshot. Run collects it once its block is irreversible.
func (r *Runner) WriteSnapshot(ctx context.Context) error { return r.backups.writeSnapshot(ctx) }

// KeepForUpgrade makes a chain snapshot before the node changes version, and keeps it for a rollback.
func (r *Runner) KeepForUpgrade(
	ctx context.Context, order operations.UpgradeSnapshot,
) (f node.SnapshotFile, err error) {
	return r.backups.keepForUpgrade(ctx, order)
}

// WantsBootstrap reports whether the node must wait for its bootstrap data, and if so blocks its start. It does not
// need the node's supervisor.
func (r *Runner) WantsBootstrap() bool { return r.starter.holdForBootstrap() }

// Program returns what the supervisor starts: the updater's choice, with arguments suited to the node's data.
func (r *Runner) Program(ctx context.Context) (node.Program, error) { return r.starter.program(ctx) }

// Recover is the supervisor's policy for a dirty database.
func (r *Runner) Recover() node.Recover { return r.starter.recoverPolicy() }

// Dirty returns a reason if the node cannot start because nodeos found its database dirty. The reason is "" unless the
// node stays down, no other process has its data open, and neither its program nor its configuration is at fault.
func (r *Runner) Dirty() (reason string, restore bool) { return r.starter.dirtyReason() }

// Rescue is called by the supervisor and replaces data that nodeos cannot load.
func (r *Runner) Rescue(exit node.Exit) (again bool, wait string) { return r.starter.rescue(exit) }

// Restorable reports whether the node can start from a local chain snapshot.
func (r *Runner) Restorable() bool { return r.starter.restorable() }

// HasSnapshot reports whether the host has a chain snapshot to start from, even one that a pruned block log no longer
// reaches. On error it returns false.
func (r *Runner) HasSnapshot() bool {
	v, err := r.starter.survey()
	return err == nil && len(v.snapshots()) > 0
}

// Rewind restarts the node to replay at most limit blocks, including the block numbered first. Once the restart is
// requested, it returns the replay's first block. On error the node keeps its previous state.
func (r *Runner) Rewind(ctx context.Context, first, limit uint32) (from uint32, err error) {
	return r.starter.rewind(ctx, first, limit)
}

// KeepSnapshotsFor protects from deletion the newest local chain snapshot before each listed block, or the oldest
// snapshot while the list is unknown. Call it before Run.
func (r *Runner) KeepSnapshotsFor(blocks func() (list []uint32, known bool)) {
	r.data.KeepSnapshotsFor(blocks)
}

// ReclaimSnapshots removes the local chain snapshots if they are on dir's disk, except the newest and those that a
// reader may need. It returns a description of what it removed, or "".
func (r *Runner) ReclaimSnapshots(dir string) (removed string, err error) {
	return r.data.ReclaimSnapshots(dir)
}

// ReclaimAside prunes set-aside data on dir's disk before it expires, but keeps anything that may be the only copy.
func (r *Runner) ReclaimAside(dir string) (removed string, err error) {
	return r.data.ReclaimAside(dir)
}

// History returns the latest report on the node's history. It never blocks.
func (r *Runner) History() nodefiles.HistoryReport { return *r.starter.history.Load() }

// Kept describes set-aside data that only an operator may remove.
type Kept struct {
	Folders int
	Bytes   int64
	Dir     string // the oldest folder
	What    string // the most valuable kind of data kept
}

// Kept returns the result of the last check of the set-aside folders. It never blocks.
func (r *Runner) Kept() Kept { return Kept(r.data.Kept()) }
