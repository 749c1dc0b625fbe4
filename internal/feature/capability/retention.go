package capability

import (
	"time"

	"roundtable/fsm"
)

// RetentionForecaster is an operations.BackupRunner that expires nothing while the members' retention rules differ.
type RetentionForecaster interface {
	// MayExpire is like Expired, but includes the backups that may expire once the members agree.
	MayExpire(repository string, list []fsm.Backup, at time.Time) []string
}
