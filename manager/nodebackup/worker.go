package nodebackup

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"time"

	"roundtable/backup"
	"roundtable/backup/store"
	"roundtable/backup/worker"
	"roundtable/cluster/control/operations"
	"roundtable/config"
	"roundtable/logkey"
	"roundtable/meter"
	"roundtable/node"
)

// ownProgram is the program that this process runs, also after its file was replaced by another version.
const ownProgram = "/proc/self/exe"

// runWorker runs a job in a child process and passes each line of its output to on. The error is the one the worker reported, otherwise its exit
// status.
func runWorker(ctx context.Context, j worker.Job, on func(worker.Line)) error {
	text, err := json.Marshal(j)
	if err != nil {
		return err
	}
	var said, broken error
	err = node.RunWorker(ctx, node.WorkerConfig{
		Path: ownProgram, Args: []string{"worker"}, Stdin: bytes.NewReader(text), Nice: true,
		Line: func(text []byte) {
			l, err := worker.ReadLine(text)
			switch {
			case err != nil:
				broken = err
			case l.Failed != nil:
				said = l.Failed
			default:
				on(l)
			}
		},
	})
	switch {
	case said != nil && ctx.Err() != nil:
		return fmt.Errorf("%w: %w", context.Cause(ctx), said)
	case said != nil:
		return said
	case err != nil:
		return err
	}
	return broken
}

// outage is how long a store may be unavailable before hours of transfer are abandoned, within the step's time limit. It does not apply while a node
// is stopped.
const outage = time.Hour

// job builds a job for a repository from its configuration, with its secrets and what the cluster's catalogue knows of the backups there.
func (r *Runner) job(repository, do, id string) (worker.Job, error) {
	b := r.cfg().Backup
	conf, ok := b.Repositories[repository]
	if !ok {
		return worker.Job{}, fmt.Errorf("repository %q is not configured on this member "+
			"(hint: add it to config.toml; configured here: %s)",
			repository, strings.Join(slices.Sorted(maps.Keys(b.Repositories)), ", "))
	}
	j := worker.Job{Do: do, ID: id, Parallel: b.Parallel, Outage: outage, Cache: r.dir("cache", repository), Repository: worker.Repository{
		URL: conf.URL, Recipients: conf.Recipients, Upload: int64(conf.UploadLimit), Download: int64(conf.DownloadLimit),
	}, Manifests: map[string]string{}}
	if s, ok := r.updater.State(); ok {
		for id, b := range s.Backups {
			if b.Repository == repository && b.Of.Manifest != "" {
				j.Manifests[id] = b.Of.Manifest
			}
		}
	}
	if conf.EnvFile != "" {
		env, err := store.ReadEnv(conf.EnvFile)
		if err != nil {
			return j, fmt.Errorf("repository %q: %w (hint: %s)", repository, err, store.Hint(err))
		}
		j.Repository.Env = env
	}
	if conf.EncryptionKeyFile != "" {
		text, err := config.ReadKey(conf.EncryptionKeyFile)
		if _, ok := errors.AsType[*fs.PathError](err); ok {
			err = fmt.Errorf("%w (hint: the user that runs roundtable must be able to read this file; "+
				"no backup can be read without it)", err)
		}
		if err != nil {
			return j, fmt.Errorf("repository %q: encryption_key_file: %w", repository, err)
		}
		j.Repository.Key = text
	}
	return j, nil
}

// workerTries is the maximum number of attempts at a job. A worker that is killed repeatedly may need more memory than the machine has.
const workerTries = 3

// do runs a job. say receives its progress, scaled to a range of percents. A worker that is killed, for example for lack of memory, is restarted and
// resumes; but not once on has received a result, because it would receive it twice.
func (r *Runner) do(ctx context.Context, j worker.Job, say func(percent int, text string), from, to int, on func(worker.Line)) error {
	told, percent := false, from
	line := func(l worker.Line) {
		switch {
		case l.Progress != nil && say != nil:
			percent = from + l.Progress.Percent*(to-from)/100
			say(percent, progressText(j.Do, *l.Progress))
		case l.Say != "":
			r.log.Warn("a repository is tried again", "job", j.Do, "backup", j.ID, "text", l.Say)
			if say != nil {
				say(percent, l.Say)
			}
		case l.Warning != nil:
			r.log.Warn("a repository has a fault", "job", j.Do, "backup", j.ID, "code", l.Warning.Code, logkey.Err, l.Warning)
		case on != nil:
			told = true
			on(l)
		}
	}
	err := r.runJob(ctx, j, line)
	for try := 2; try <= workerTries && !told && ctx.Err() == nil; try++ {
		dead, ok := errors.AsType[*node.WorkerError](err)
		if !ok || dead.Signal == 0 {
			break
		}
		if j.Source != nil {
			again := *j.Source
			again.Fresh, j.Source = false, &again
		}
		r.log.Warn("a worker was killed, and goes on", "job", j.Do, "backup", j.ID, "try", try, logkey.Err, err)
		err = r.runJob(ctx, j, line)
	}
	if f, ok := errors.AsType[*worker.Failure](err); ok && errors.Is(err, backup.ErrNoRepository) {
		lost := *f // copied to replace its hint
		lost.Hint, err = lostHint, &lost
	}
	if err != nil {
		return fmt.Errorf("%s: %w", jobWords[j.Do], err)
	}
	return nil
}

// The hint for an operator if a repository is missing: no new one is ever created in its place.
const lostHint = "this repository existed before: is its disk mounted, and is the URL the same on all members? " +
	"If it is lost for good, remove its backups with `roundtable backup rm`; " +
	"the next backup then creates a new repository"

// jobWords describe completed jobs.
var jobWords = map[string]string{
	worker.DoBackup:   "upload the backup",
	worker.DoReadback: "read the backup back",
	worker.DoCommit:   "commit the backup",
	worker.DoRestore:  "download the backup",
	worker.DoVerify:   "verify the backup",
	worker.DoSweep:    "sweep",
	worker.DoList:     "list the repository",
	worker.DoInfo:     "look up the backup",
	worker.DoImage:    "make a local copy",
	worker.DoReady:    "test the repository",
	worker.DoProve:    "check new backups",
}

func progressText(task string, p backup.Progress) string {
	text := p.Text
	switch {
	case p.Total > 0 && task == worker.DoSweep:
		text = fmt.Sprintf("%s %d of %d objects", text, p.Done, p.Total)
	case p.Total > 0:
		text = strings.TrimSpace(text + " " + meter.FormatSize(p.Done) + " of " + meter.FormatSize(p.Total))
	}
	if p.Stored > 0 {
		text += ", stored " + meter.FormatSize(p.Stored)
	}
	return text
}

// ready checks that a backup could be stored, before anything is done to the node for it.
func (r *Runner) ready(ctx context.Context, t operations.BackupTask, say func(percent int, text string)) error {
	j, err := r.job(t.Repository, worker.DoReady, t.Backup)
	if err != nil {
		return err
	}
	j.Create, j.Source = !t.Known, &backup.Source{Meta: backup.Meta{ChainID: t.ChainID}}
	return r.do(ctx, j, say, 0, 0, nil)
}

// info reads a backup's description from the repository.
func (r *Runner) info(ctx context.Context, repository, id string) (info backup.Info, err error) {
	j, err := r.job(repository, worker.DoInfo, id)
	if err != nil {
		return info, err
	}
	err = r.do(ctx, j, nil, 0, 0, func(l worker.Line) {
		if l.Info != nil {
			info = *l.Info
		}
	})
	if err == nil && info.ID != id {
		err = fmt.Errorf("the repository does not list %s", id)
	}
	return info, err
}

// list returns all backups in a repository, and those whose manifest cannot be used; with names only the ids of all. If no backups are known, a missing
// repository counts as empty.
func (r *Runner) list(ctx context.Context, repository string, known, names bool, say func(percent int, text string)) (all []backup.Info, torn []*worker.Failure, err error) {
	j, err := r.job(repository, worker.DoList, "")
	if err != nil {
		return nil, nil, err
	}
	j.Names = names
	err = r.do(ctx, j, say, 0, 50, func(l worker.Line) {
		switch {
		case l.Info != nil:
			l.Info.Bases = nil // of no use here, and there may be hundreds of each
			all = append(all, *l.Info)
		case l.Damaged != nil:
			r.log.Warn("a manifest in a repository cannot be read", "repository", repository, "backup", l.Damaged.Backup, logkey.Err, l.Damaged)
			torn = append(torn, l.Damaged)
		}
	})
	switch {
	case err != nil && len(torn) > 0 && len(backup.Damages(err)) > 0: // the list is complete except for these
		return all, torn, nil
	case errors.Is(err, backup.ErrNoRepository) && !known:
		return nil, nil, nil
	}
	return all, torn, err
}

// tornText describes the unusable manifests for an operation's result.
func tornText(torn []*worker.Failure) (text string) {
	var damaged []string
	for _, f := range torn {
		if f.Code == worker.CodeExchanged {
			text += "; " + f.Error()
		} else {
			damaged = append(damaged, f.Backup)
		}
	}
	if len(damaged) > 0 {
		text += "; damaged, because their manifests cannot be read: " + strings.Join(damaged, ", ")
	}
	return text
}
