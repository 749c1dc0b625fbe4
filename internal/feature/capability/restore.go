package capability

import (
	"context"
	"time"

	"roundtable/fsm"
)

// SnapshotRestore is a request to restore this member's node from a chain snapshot. The other fields are those of
// operations.RestoreRequest.
type SnapshotRestore struct {
	Source string // an absolute path, or a URL, which may contain secrets
	SHA256 string // "" allows any content

	Limit, Queue                      time.Duration
	ReplaceHistory, AcceptHistoryLoss bool
}

// SnapshotRestores manages operations that restore this member's node from a file or URL.
type SnapshotRestores interface {
	// Start commits a restore and returns the operation's id. key is an idempotency key, "" for none.
	Start(ctx context.Context, r SnapshotRestore, key string) (uint64, error)
	// StartLocal is like Start, but needs no quorum: only this member knows of the operation.
	StartLocal(r SnapshotRestore, actor string) (uint64, error)
	// Local returns the last operation started by StartLocal, or the zero value.
	Local() fsm.Operation
	// CancelLocal cancels that operation, leaving the node with its previous data.
	CancelLocal() error
}

// SnapshotRestorer is an operations.BackupRunner that can restore from an operator-supplied source (fsm.Task.Given).
type SnapshotRestorer interface {
	RestoreStore() RestoreStore
}

// RestoreStore persists, in a member's home, data that the raft log must not or cannot hold.
type RestoreStore interface {
	// KeepSource stores the path or URL for the task whose Backup field is id, until the runner discards that id. It
	// rejects a source that is known not to work.
	KeepSource(id, name, sha256 string) error
	SaveLocal(fsm.Operation) error
	// LoadLocal returns the last operation that was saved, or the zero value.
	LoadLocal() (fsm.Operation, error)
}
