package runner

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"roundtable/cluster/operations"
	"roundtable/fsm"
	"roundtable/internal/durable"
	"roundtable/internal/logkey"
)

// reportedBackups remembers for which backups post_hook has run. The cluster remembers a failure for much longer than
// its journal exists, and some failures have none.
type reportedBackups struct {
	opened time.Time // when this process started

	mu     sync.Mutex
	record *reportedRecord // nil until it is read
}

// reportedRecord is stored in HOME/backup/reported.json.
type reportedRecord struct {
	// Since is when the record began, in Unix ms. Earlier failures were up to an earlier release, or an earlier host.
	Since   int64    `json:"since"`
	Backups []string `json:"backups,omitempty"` // oldest first; see reportKey
}

// recentReports is how many entries are kept although the cluster lists no failure for them. Forget may add one before
// the list has it.
const recentReports = 16

func reportKey(operation uint64, backup string) string {
	return fmt.Sprintf("%d/%s", operation, backup)
}

// reportFailures implements Runner.ReportFailures.
func (b *backups) reportFailures(ctx context.Context, list []operations.FailedBackup) {
	var listed []string
	for _, f := range list {
		listed = append(listed, reportKey(f.Operation, f.Backup))
	}
	var since int64
	b.editReported(func(r *reportedRecord) {
		since = r.Since
		split := max(len(r.Backups)-recentReports, 0)
		older := slices.DeleteFunc(slices.Clone(r.Backups[:split]), func(key string) bool {
			return !slices.Contains(listed, key)
		})
		r.Backups = append(older, r.Backups[split:]...)
	})
	for _, f := range list {
		if ctx.Err() != nil {
			return
		}
		if f.Ended.UnixMilli() >= since {
			b.reportFailure(ctx, &journal{
				Operation: f.Operation, Kind: fsm.KindBackup, Backup: f.Backup, Repository: f.Repository,
			})
		}
	}
}

// reportEnded runs post_hook, if that is still due, for the journal of an operation that has ended.
func (b *backups) reportEnded(ctx context.Context, j *journal) {
	switch {
	case j.Kind != fsm.KindBackup:
		if j.Hooked {
			b.postHook(ctx, j, outcomeFailed)
		}
	case j.Over:
		b.markReported(j)
	case j.Stage != stageCommitted: // otherwise only the cluster knows the outcome; see reportFailures
		b.reportFailure(ctx, j)
		b.markOver(j)
	}
}

// markOver notes in a journal that post_hook has run. A journal with leftovers can outlast its entry in the record.
func (b *backups) markOver(j *journal) {
	if b.cfg().Backup.PostHook == "" {
		return
	}
	j.Over = true
	if err := b.save(j, "note the last hook"); err != nil {
		b.log.Warn("cannot record for which backups post_hook has run", logkey.Err, err)
	}
}

// reportFailure runs post_hook for a failed backup, at most once. Unlike postHook it does not depend on a write, since
// a full disk may be why the backup failed.
func (b *backups) reportFailure(ctx context.Context, j *journal) {
	first := b.markReported(j)
	if hook := b.cfg().Backup.PostHook; first && hook != "" {
		b.runPostHook(ctx, hook, j, outcomeFailed)
	}
}

// markReported adds a backup to the record, and reports whether it was missing.
func (b *backups) markReported(j *journal) (added bool) {
	key := reportKey(j.Operation, j.Backup)
	b.editReported(func(r *reportedRecord) {
		added = !slices.Contains(r.Backups, key)
		if added {
			r.Backups = append(r.Backups, key)
		}
	})
	return added
}

// editReported changes the record, and saves it if it differs from the file. If that fails, the record in memory still
// applies, and the next call tries again.
func (b *backups) editReported(edit func(*reportedRecord)) {
	b.reported.mu.Lock()
	defer b.reported.mu.Unlock()
	path := b.paths.Journal("reported.json")
	saved, found, err := durable.Load[reportedRecord](path)
	if err != nil && b.reported.record == nil {
		b.log.Warn("cannot read for which backups post_hook has run", logkey.Err, err)
	}
	if b.reported.record == nil {
		b.reported.record = b.firstReported(saved, found)
	}
	record := b.reported.record
	edit(record)
	if found && record.Since == saved.Since && slices.Equal(record.Backups, saved.Backups) {
		return
	}
	if err := durable.Save(path, record); err != nil {
		b.log.Warn("cannot record for which backups post_hook has run", logkey.Err, err)
	}
}

// firstReported returns a copy of the saved record. If none was found, a new one begins with this process.
func (b *backups) firstReported(saved reportedRecord, found bool) *reportedRecord {
	opened := b.reported.opened.UnixMilli()
	if !found {
		return &reportedRecord{Since: opened}
	}
	since := min(saved.Since, opened) // the clock may have been ahead
	return &reportedRecord{Since: since, Backups: slices.Clone(saved.Backups)}
}
