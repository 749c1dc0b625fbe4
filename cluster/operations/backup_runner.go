package operations

import (
	"cmp"
	"context"
	"errors"
	"time"

	"roundtable/fsm"
)

// BackupRunner is the interface to this member's repositories and its node's data. Methods that take a context may
// block for hours, and return early if it is canceled. They are called from one goroutine at a time per operation and
// are idempotent: after a crash, the next process calls them again and they resume. The progress callback receives a
// percentage and a short message, and never blocks.
//
// If context.Cause is context.Canceled, the manager and its node are about to stop. Any other cause (ErrOver, a
// deadline, an operator's cancellation) ends only the operation, and the node must be left running.
type BackupRunner interface {
	// Repositories returns the names of the configured repositories, the default one first. It never blocks.
	Repositories() []string
	// Prepare uploads whatever it can in advance, while the node runs.
	Prepare(ctx context.Context, t BackupTask, report func(percent int, text string)) error
	// Copy stops the node, checks that it exited cleanly, copies its data (or has a volume driver take a snapshot) and
	// starts the node. It returns once nodeos' HTTP API responds. The node is started again even after an error or if
	// ctx is done.
	Copy(ctx context.Context, t BackupTask, report func(percent int, text string)) error
	// Snapshot makes nodeos write a chain snapshot.
	Snapshot(ctx context.Context, t BackupTask, report func(percent int, text string)) error
	// Store uploads the output of Copy or Snapshot, reads all of it back and commits it.
	Store(ctx context.Context, t BackupTask, report func(percent int, text string)) (fsm.BackupContents, error)
	// Fetch downloads a backup next to the node's data and verifies all of it. The node stays untouched. It may return
	// ErrDamaged.
	Fetch(ctx context.Context, t BackupTask, report func(percent int, text string)) error
	// Replace stops the node, moves its data aside, installs the fetched data and starts the node. It returns once
	// nodeos' HTTP API responds.
	Replace(ctx context.Context, t BackupTask, report func(percent int, text string)) error
	// Settle commits or rolls back a Replace. If back is true, the node has failed its health check, so the previous
	// data is restored and the node is started on it.
	Settle(ctx context.Context, t BackupTask, back bool) error
	// Check reads an entire backup and returns a summary for the operator. With t.Trial it also starts a node from the
	// backup in a scratch folder. It may return ErrDamaged.
	Check(ctx context.Context, t BackupTask, report func(percent int, text string)) (summary string, err error)
	// Sweep deletes the backups for which fate returns FateDrop, and unreferenced data. dropped is called for each deleted
	// backup.
	Sweep(ctx context.Context, t BackupTask, fate func(id string) SweepAction, dropped func(ctx context.Context, id string) error, report func(percent int, text string)) (summary string, err error)
	// Scan calls found for each backup in the repository: first the newest of each kind, then the rest, newest first.
	Scan(ctx context.Context, t BackupTask, found func(context.Context, fsm.Backup) error, report func(percent int, text string)) (summary string, err error)
	// Prove validates the backups that Scan found in one repository before they are cataloged, and updates each from
	// its manifest. Each result is ErrUnproved for an unusable backup, or nil.
	Prove(ctx context.Context, list []fsm.Backup, report func(percent int, text string)) (refused []error, err error)
	// Forget deletes leftovers of finished operations on this member; needed reports whether a running operation uses a
	// backup.
	Forget(ctx context.Context, needed func(backup string) bool) error
	// Expired returns the ids of a repository's completed backups that this member's retention policy does not keep. It
	// has no side effects.
	Expired(repository string, list []fsm.Backup, at time.Time) []string
	// MayExpire is like Expired. But nothing expires while the members' retention rules differ, so it includes the
	// backups that may expire once they agree.
	MayExpire(repository string, list []fsm.Backup, at time.Time) []string
	// ReportFailures is given all failed backups that the cluster remembers and that concern this member, including
	// those that failed before they reached the runner. It runs backup.post_hook for those that have not had it.
	ReportFailures(ctx context.Context, list []FailedBackup)
	// LocalSnapshots describes the chain snapshots from which the node can recover. It never blocks.
	LocalSnapshots() Snapshots
	// WriteSnapshot returns once nodeos has written a local snapshot, which is kept when its block becomes irreversible.
	WriteSnapshot(context.Context) error
	// RestoreStore returns the store for restores from an operator's file or URL (fsm.Task.Given).
	RestoreStore() RestoreStore
	// BackupPreference returns a function that reports whether an automatic restore should use an older backup instead
	// of the newest, so that the node keeps its block log.
	BackupPreference() func(older, newest fsm.Backup) bool
	// Dirty returns nodeos' message if the node cannot start because its database is dirty, and whether the
	// configuration enables an automatic restore. It never blocks.
	Dirty() (reason string, restore bool)
}

// BackupTask is a backup operation in its current state.
type BackupTask struct {
	fsm.Task
	Operation uint64
	Kind      string     // of the operation
	Record    fsm.Backup // the catalogue's record of the backup, if any
	// Bases are the completed, non-suspect backups that a new one may reference, best first. For a sweep, suspect
	// backups are included.
	Bases []string
	Known bool // the repository is known to hold backups, so it must not be empty
	// Drops are the failed and expired backups for a sweep to delete. Listing a repository misses incomplete ones.
	Drops []string
	// Dropped, for a sweep, are the backups already removed from the catalogue. Their data may now be unreferenced.
	Dropped []string
	Cluster string // name of the cluster
	ChainID string // the cluster's chain; "" if not known yet
	// CutByContent is set for a chain snapshot once every member can read that format.
	CutByContent bool

	Measured func(bytes int64) // for a sweep; receives the repository's remaining size; may be nil
}

// FailedBackup is a backup operation that ended without a backup.
type FailedBackup struct {
	Operation          uint64
	Backup, Repository string
	Ended              time.Time
}

// SweepAction is what a sweep does with a backup.
type SweepAction int

// SweepAction values.
const (
	FateUnknown SweepAction = iota // not in the catalogue: it is kept unless the sweep was asked to delete unknown backups
	FateKeep
	FateDrop
)

// ErrOver is the cancellation cause when a step has ended or must pause.
var ErrOver = errors.New("the step is over")

// ErrUnproved means that a backup does not match its description.
var ErrUnproved = errors.New("it cannot be used")

// ErrDamaged means that a backup is damaged.
var ErrDamaged = errors.New("the backup is damaged")

// RestoreStore persists, in a member's home, data that the raft log must not or cannot hold.
type RestoreStore interface {
	// KeepSource stores the path or URL for the task whose Backup field is id, until the runner discards that id. It
	// rejects a source that is known not to work.
	KeepSource(id, name, sha256 string) error
	SaveLocal(fsm.Operation) error
	// LoadLocal returns the last operation that was saved, or the zero value.
	LoadLocal() (fsm.Operation, error)
}

// Snapshots is the state of a member's local chain snapshots.
type Snapshots struct {
	Every   time.Duration // 0: snapshots are disabled
	Chosen  bool          // an operator has set Every
	Newest  time.Time     // zero: there is none
	Up      time.Time     // when the node started responding; zero if it is not responding
	Takes   time.Duration // how long the next snapshot is expected to halt the node
	Pending bool          // a snapshot is in progress
	Problem string        // why no snapshot can be made

	AcceptDowntime bool // an operator allows halting the node although no other node can cover for it
}

// Age returns the age of the newest snapshot or, if there is none, how long the node has been up. It is 0 if the node
// is not up either.
func (s Snapshots) Age(now time.Time) time.Duration {
	return now.Sub(cmp.Or(s.Newest, s.Up, now))
}
