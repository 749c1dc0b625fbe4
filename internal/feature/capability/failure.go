package capability

import (
	"context"
	"time"
)

// FailureReporter is an operations.BackupRunner that runs backup.post_hook for every backup that failed, including
// those that failed before they reached the runner.
type FailureReporter interface {
	// ReportFailures is given all failed backups that the cluster remembers and that concern this member. It runs the
	// hook for those that have not had it.
	ReportFailures(ctx context.Context, list []FailedBackup)
}

// FailedBackup is a backup operation that ended without a backup.
type FailedBackup struct {
	Operation          uint64
	Backup, Repository string
	Ended              time.Time
}
