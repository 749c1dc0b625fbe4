package nodebackup

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/backup"
	"roundtable/backup/worker"
	"roundtable/cluster/control/operations"
	"roundtable/config"
	"roundtable/durable"
	"roundtable/fsm"
	"roundtable/logkey"
	"roundtable/manager/localnode"
	"roundtable/meter"
	"roundtable/node"
)

// Updater is the part of package nodeupdate that backups need.
type Updater interface {
	Config() *config.Config
	State() (*fsm.State, bool)                     // the cluster's state, if known
	Program(context.Context) (node.Program, error) // what the supervisor starts
	Chosen() (node.Program, error)                 // the same for a trial, without side effects
}

// Runner performs this member's part of backup operations: operations.BackupRunner. Each step keeps a journal in the home, so that a process that
// ends at any point resumes or restarts the step (docs/design/backups.md).
//
// A restore replaces the node's data by renames within one file system, with a separate journal (swap.go): the next start of the manager or the node
// finds either the former or the new data complete. finalizers/ and the node's configuration are neither backed up nor touched by a restore.
type Runner struct {
	node    *localnode.Node
	updater Updater
	raise   func(fsm.RaiseAlarm)
	now     func() time.Time
	log     *slog.Logger
	step    func(op string)                                                     // called after each disk change; tests kill the process there
	runJob  func(ctx context.Context, j worker.Job, on func(worker.Line)) error // runs a job on a repository
	pause   time.Duration                                                       // first delay between attempts to bootstrap
	free    func(dir string) (uint64, error)                                    // free bytes for this user

	rename func(from, to string) error
	sync   func(path string) error // makes a file, or a folder's entries, survive a crash of the machine

	mu      sync.Mutex
	swap    *swap  // as stored on disk
	blocked string // why the node may not start yet; "" if it may

	boots bootstraps // of the bootstrap's goroutine alone

	useless     []string // chain snapshots that failed here, under mu
	uselessFor  string   // the program that could not load them, under mu
	given       string   // the chain snapshot in the program's own arguments, under mu
	replayOrder string   // the replay that those arguments order, under mu

	replayable func() ([]uint32, bool) // see KeepSnapshotsFor; nil: no reader

	kept atomic.Pointer[Kept]

	orphans map[string]bool // images already reported as unreleasable; only for Forget and operations, under mu

	dirty atomic.Pointer[dirtyState]
	wake  chan struct{} // wakes run
}

// backupFolder in a home holds the journals.
const backupFolder = "backup"

// Open is OpenRunner for a caller that needs no details of alarms.
func Open(n *localnode.Node, u Updater, alarm func(name, subject, text string), now func() time.Time, log *slog.Logger) (*Runner, error) {
	return OpenRunner(n, u, func(c fsm.RaiseAlarm) { alarm(c.Name, c.Subject, c.Text) }, now, log)
}

// OpenRunner reads the files of an earlier process and completes an unfinished replacement of the node's data. It starts
// nothing. raise adds an alarm to the history without blocking.
func OpenRunner(n *localnode.Node, u Updater, raise func(fsm.RaiseAlarm), now func() time.Time, log *slog.Logger) (*Runner, error) {
	r := &Runner{node: n, updater: u, raise: raise, now: now, log: log, step: func(string) {}, runJob: runWorker, free: freeBytes, pause: bootPause, rename: os.Rename, sync: durable.Sync, wake: make(chan struct{}, 1)}
	r.orphans = map[string]bool{}
	r.dirty.Store(new(dirtyState))
	r.kept.Store(new(Kept))
	if err := r.readSwap(); err != nil {
		return nil, err
	}
	if err := r.finishSwap(); err != nil { // the node's next start tries again
		log.Error("the node is not started", logkey.Err, err)
		r.alarm("backup", fsm.CauseNodeNotStarted, "the node is not started: "+err.Error())
	}
	return r, nil
}

// alarm raises an alarm about this member. cause is "" for one that does not last.
func (r *Runner) alarm(name string, cause fsm.Cause, text string) {
	r.raise(fsm.RaiseAlarm{Name: name, Subject: r.cfg().Manager.ID, Text: text, Details: fsm.Details{Cause: cause}})
}

func (r *Runner) cfg() *config.Config { return r.updater.Config() }

// dir is a path in backupFolder.
func (r *Runner) dir(elements ...string) string {
	return filepath.Join(append([]string{r.cfg().Manager.Home, backupFolder}, elements...)...)
}

// data is a path in the node's data folder.
func (r *Runner) data(elements ...string) string {
	return filepath.Join(append([]string{r.cfg().Node.DataDir}, elements...)...)
}

// Recover is the supervisor's policy for a dirty database.
func (r *Runner) Recover() node.Recover {
	if b := r.cfg().Backup; b.AutoRestore == config.RestoreFirst && len(b.Repositories) > 0 {
		return node.RecoverStay
	}
	return node.RecoverReplay
}

// Repositories are the names of the repositories configured here, the default first.
func (r *Runner) Repositories() []string { return r.cfg().Backup.RepositoryNames() }

// Expired returns the ids of a repository's completed backups that its retention does not keep. A backup with an explicit expiry time is kept until
// then.
func (r *Runner) Expired(repository string, list []fsm.Backup, at time.Time) []string {
	conf, ok := r.cfg().Backup.Repositories[repository]
	if !ok {
		return nil // another member may have it configured
	}
	p := backup.Policy{
		Last: conf.KeepLast, Daily: conf.KeepDaily, Weekly: conf.KeepWeekly, Monthly: conf.KeepMonthly, Within: conf.KeepWithin.D(), Bytes: int64(conf.KeepBytes),
	}
	var kept []backup.Kept
	for _, b := range list {
		if b.Repository == repository && b.State == fsm.BackupDone {
			kept = append(kept, backup.Kept{ID: b.ID, Kind: b.Copies, Created: b.Created, Stored: b.Of.Stored, Pinned: b.Pinned || b.Expires != 0})
		}
	}
	return p.Expired(kept, at)
}

// start starts the node and returns once its HTTP API answers. If only the operation's ctx has ended, it still waits, because the node is wanted. If
// the manager is shutting down, it only requests the start.
func (r *Runner) start(ctx context.Context) error {
	if ctx.Err() == nil || errors.Is(context.Cause(ctx), context.Canceled) {
		return r.node.StartNode(ctx)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), r.cfg().Upgrade.StepTimeout.D())
	defer cancel()
	return r.node.StartNode(ctx)
}

// The hint for an operator whose node keeps its files in places a backup does not support.
const layoutHint = "remove blocks-dir, state-dir and blocks-retained-dir from the node's configuration: " +
	"backups need blocks and state in the node's data folder"

// layout is the location of the node's files; they must be in its data folder, where a rename can replace them.
func (r *Runner) layout() (node.Layout, error) {
	l := r.node.Supervisor.Layout()
	if d := node.DefaultLayout(l.Data); l.Blocks != d.Blocks || l.State != d.State || l.Retained != d.Retained {
		return l, fmt.Errorf("the node's blocks are in %s and its state in %s (hint: %s)", l.Blocks, l.State, layoutHint)
	}
	return l, nil
}

// freeBytes is the space available to this user on the file system of a folder.
func freeBytes(dir string) (uint64, error) {
	var s unix.Statfs_t
	if err := unix.Statfs(dir, &s); err != nil {
		return 0, &os.PathError{Op: "statfs", Path: dir, Err: err}
	}
	return s.Bavail * uint64(s.Bsize), nil //nolint:gosec // a block's size is positive
}

// headroom is the free space required for written data, in tenths of its size: a restored node grows.
const headroom = 22

// reserve is how much must stay free on a folder's disk: below that, nodeos stops.
func (r *Runner) reserve(dir string) int64 {
	if r.node.Supervisor == nil || r.unknownThreshold() { // nothing runs, as in tests of files alone
		return 0
	}
	return int64(min(r.node.Supervisor.Reserved(dir), 1<<62)) //nolint:gosec // bounded
}

// room refuses to write so many bytes into a folder with less than 2.2 times that space free, or where nodeos would stop for it; have bytes are already
// there.
func (r *Runner) room(dir string, bytes, have int64) error {
	free, err := r.free(dir)
	if err != nil {
		return err
	}
	need := max(bytes/10*headroom+bytes%10*headroom/10, bytes+r.reserve(dir))
	if missing := need - have - int64(min(free, 1<<62)); missing > 0 { //nolint:gosec // bounded
		return fmt.Errorf("%w: %s of data need %s of space in %s, but only %s are free: %s are missing "+
			"(hint: free some space there; data that an earlier restore moved aside is in %s)",
			errNoRoom, meter.FormatSize(bytes), meter.FormatSize(need), dir, meter.FormatSize(int64(free)), meter.FormatSize(missing), r.data(asideFolder)) //nolint:gosec // the same
	}
	return nil
}

var errNoRoom = errors.New("not enough disk space")

// damaged marks damage in a backup for the controllers.
func damaged(err error) error {
	if d := (*backup.Damage)(nil); err != nil && errors.As(err, &d) {
		return fmt.Errorf("%w: %w", operations.ErrDamaged, err)
	}
	return err
}

// poke wakes run.
func (r *Runner) poke() {
	select {
	case r.wake <- struct{}{}:
	default:
	}
}
