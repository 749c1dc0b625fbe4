package operations

import (
	"context"
	"errors"
	"time"

	"roundtable/fsm"
)

// BackupRunner is the interface to this member's repositories and its node's data. Methods with a context may take hours
// and return when it ends. They are called from one goroutine at a time per operation and are idempotent: after a crash
// another process calls them again, and they continue where they stopped. say reports progress, 0 to 100 percent and a
// short text; it never blocks.
//
// If context.Cause of an ended context is context.Canceled, the manager and its node are about to stop. Any other cause
// (ErrOver, a deadline, a cancellation by an operator) ends only the operation, and the node must run.
type BackupRunner interface {
	// Repositories returns the names of the configured repositories, the default one first. It never blocks.
	Repositories() []string
	// Prepare stores ahead whatever it can while the node runs.
	Prepare(ctx context.Context, t BackupTask, say func(percent int, text string)) error
	// Copy stops the node, checks that it ended cleanly, copies its data (or has a volume driver take a snapshot) and
	// starts the node. It returns once nodeos' HTTP answers. The node is started again even after an error or the end of
	// ctx.
	Copy(ctx context.Context, t BackupTask, say func(percent int, text string)) error
	// Snapshot makes nodeos write a chain snapshot.
	Snapshot(ctx context.Context, t BackupTask, say func(percent int, text string)) error
	// Store stores what Copy or Snapshot left, reads all of it back and commits it.
	Store(ctx context.Context, t BackupTask, say func(percent int, text string)) (fsm.Stored, error)
	// Fetch downloads a backup to a place beside the node's data and verifies all of it. The node stays untouched.
	// ErrDamaged.
	Fetch(ctx context.Context, t BackupTask, say func(percent int, text string)) error
	// Replace stops the node, moves its data aside, installs the fetched data and starts the node. It returns once nodeos'
	// HTTP answers.
	Replace(ctx context.Context, t BackupTask, say func(percent int, text string)) error
	// Settle finishes a Replace. If back is true, the node failed its check: the previous data is restored and the node
	// started with it.
	Settle(ctx context.Context, t BackupTask, back bool) error
	// Check reads all of a backup; with t.Trial it also starts a node on it in a scratch folder. what is a summary for the
	// operator. ErrDamaged.
	Check(ctx context.Context, t BackupTask, say func(percent int, text string)) (what string, err error)
	// Sweep deletes the backups for which fate returns FateDrop, and unreferenced data. dropped is called for each deleted
	// backup.
	Sweep(ctx context.Context, t BackupTask, fate func(id string) Fate, dropped func(ctx context.Context, id string) error, say func(percent int, text string)) (what string, err error)
	// Scan calls found for each backup in the repository: for the newest of each kind, then for the others, newest first.
	Scan(ctx context.Context, t BackupTask, found func(context.Context, fsm.Backup) error, say func(percent int, text string)) (what string, err error)
	// Prove looks into backups of one repository that Scan found, before the catalogue takes them, and replaces each by what its
	// manifest says. It returns why each cannot be used: ErrUnproved, or nil.
	Prove(ctx context.Context, list []fsm.Backup, say func(percent int, text string)) (refused []error, err error)
	// Forget deletes leftovers of ended operations on this member; needed reports whether a running operation uses a
	// backup.
	Forget(ctx context.Context, needed func(backup string) bool) error
	// Expired returns the ids of a repository's done backups that its retention, as configured here, does not keep. It is
	// pure.
	Expired(repository string, list []fsm.Backup, at time.Time) []string
	// Dirty returns nodeos' message if the node cannot start because its database is dirty, and whether the configuration
	// wants an automatic restore. It never blocks.
	Dirty() (reason string, restore bool)
}

// BackupTask is a backup operation in its current state.
type BackupTask struct {
	fsm.Task
	Operation uint64
	Kind      string     // of the operation
	Record    fsm.Backup // the catalogue's record of the backup, if any
	Bases     []string   // done backups of the repository that new ones may reference: those that are not suspect, the most likely first. For a sweep, all done ones
	Known     bool       // the repository had done backups, so it cannot be empty
	Drops     []string   // for a sweep: the repository's failed and expired backups. A repository does not list incomplete ones
	Dropped   []string   // for a sweep: backups removed from the catalogue. Others may have referenced their data and no longer do
	Cluster   string     // name of the cluster
	ChainID   string     // of the cluster; "" if not known yet

	Measured func(bytes int64) // for a sweep: receives the size of what remains in the repository; may be nil
}

// Fate is what a sweep does with a backup.
type Fate int

// The fates.
const (
	FateUnknown Fate = iota // not in the catalogue: it is kept unless the sweep was asked to delete unknown backups
	FateKeep
	FateDrop
)

// ErrOver is the cause of a context that ends because its step is over or must pause.
var ErrOver = errors.New("the step is over")

// ErrUnproved means that a backup is not what it is said to be.
var ErrUnproved = errors.New("it cannot be used")

// ErrDamaged means that a backup is damaged.
var ErrDamaged = errors.New("the backup is damaged")
