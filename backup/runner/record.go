package runner

import (
	"context"
	"errors"
	"os"

	"roundtable/backup/record"
	"roundtable/backup/worker"
	"roundtable/fsm"
	"roundtable/internal/durable"
)

// recordFile has a sealed record while a worker uploads it.
const recordFile = "record.sealed"

// FindRecords asks a repository for the records of this cluster, and of those that were restored from it.
func (r *Runner) FindRecords(ctx context.Context, repository string, q record.Query) (found record.Found, err error) {
	repos := r.backups.repos
	j, err := repos.recordJob(repository, worker.DoFindRecords)
	if err != nil {
		return found, err
	}
	j.Record.Query = q
	answered := false
	err = repos.run(ctx, j, nil, 0, 0, func(l worker.Line) {
		if l.Records != nil {
			found = *l.Records
			answered = true
		}
	})
	if err == nil && !answered {
		err = errors.New("the worker did not list the records")
	}
	return found, err
}

// PutRecord stores a sealed record in a repository, and removes old ones. Calls must not overlap.
func (r *Runner) PutRecord(ctx context.Context, repository string, name record.Name, sealed []byte) error {
	repos := r.backups.repos
	j, err := repos.recordJob(repository, worker.DoPutRecord)
	if err != nil {
		return err
	}
	if s, ok := repos.clusterState(); ok { // an older member cannot create a repository in a store that has records
		j.Create = j.Record.MayBeEmpty && s.VersionInUse() >= fsm.HoldSince
	}
	j.Record.Name = name
	j.Record.File = repos.paths.Journal(recordFile)
	if err := durable.Write(j.Record.File, sealed); err != nil {
		return err
	}
	return errors.Join(repos.run(ctx, j, nil, 0, 0, nil), os.Remove(j.Record.File))
}

func (r *repositories) recordJob(repository, do string) (worker.Job, error) {
	j, err := r.job(repository, do, "")
	s, ok := r.clusterState()
	j.Record = &worker.RecordJob{MayBeEmpty: ok && !hadBackup(s, repository)}
	j.Repository.Key = ""
	j.Repository.Recipients = nil
	j.Manifests = nil
	return j, err
}
