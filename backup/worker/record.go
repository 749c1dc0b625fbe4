package worker

import (
	"context"
	"errors"
	"os"

	"roundtable/backup"
	"roundtable/backup/record"
	"roundtable/backup/store"
)

// RecordJob is the input of DoFindRecords and DoPutRecord.
type RecordJob struct {
	Query record.Query `json:"query"`
	Name  record.Name  `json:"name"`
	File  string       `json:"file"` // has the sealed record
	// MayBeEmpty is set if no backup is known to be in the repository. Otherwise an empty store is an error, since it
	// may be the mount point of an absent disk.
	MayBeEmpty bool `json:"may_be_empty"`
}

// doRecord works on the records, which need neither the repository's format nor its key. A record does not create the
// repository either, since that would settle whether it is encrypted.
func (w *worker) doRecord(ctx context.Context, bucket *store.Bucket, j Job) error {
	exists, err := backup.Exists(ctx, bucket)
	if store.CodeOf(err) == store.NoBucket && j.Do == DoFindRecords && j.Record.MayBeEmpty {
		w.put(Line{Records: &record.Found{}})
		return nil
	}
	if err != nil {
		return err
	}
	if !exists && !j.Record.MayBeEmpty {
		return backup.ErrNoRepository
	}
	if j.Do == DoFindRecords {
		found, err := record.Find(ctx, bucket, j.Record.Query)
		if err == nil {
			w.put(Line{Records: &found})
		}
		return err
	}
	if !exists && !j.Create {
		return errors.New("the repository has no backup yet, and older members could not make the first beside a record")
	}
	sealed, err := os.ReadFile(j.Record.File)
	if err != nil {
		return err
	}
	if err := record.Put(ctx, bucket, j.Record.Name, sealed); err != nil {
		return err
	}
	if err := record.Prune(ctx, bucket, j.Record.Name); err != nil {
		w.put(Line{Warning: failure(err)})
	}
	return nil
}
