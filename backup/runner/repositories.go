package runner

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"roundtable/backup"
	"roundtable/backup/nodedata"
	"roundtable/backup/store"
	"roundtable/backup/worker"
	"roundtable/cluster/operations"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/child"
	"roundtable/internal/durable"
	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/internal/logkey"
	"roundtable/internal/proc"
	"roundtable/internal/textutil"
	"roundtable/node"
	"roundtable/node/local"
)

// repositories runs jobs on the configured repositories, each in a worker process.
type repositories struct {
	node         *local.Node
	cfg          func() *config.Config
	clusterState func() (*fsm.State, bool)
	paths        nodedata.Paths
	space        diskSpace
	runJob       jobFunc
	step         func(op string)
	log          *slog.Logger
	rules        *bucketRules
}

// jobFunc runs a job, and passes each line of its output to the callback.
type jobFunc func(ctx context.Context, j worker.Job, on func(worker.Line)) error

// runWorker is the jobFunc that uses a child process. It returns the error that the worker reported, or else its exit
// status.
func runWorker(ctx context.Context, j worker.Job, on func(worker.Line)) error {
	text, err := json.Marshal(j)
	if err != nil {
		return err
	}
	running, stop := context.WithCancel(ctx)
	defer stop()
	var reported, parseErr error
	err = child.Helper{
		Path: proc.OwnProgram, Args: []string{"worker"}, Stdin: bytes.NewReader(text), Nice: true,
		Stdout: func(text []byte) {
			l, err := worker.ReadLine(text)
			switch {
			case err != nil:
				parseErr = err
			case l.Failed != nil:
				reported = l.Failed
				stop() // it cannot exit while one of its threads waits for a file system that hangs
			default:
				on(l)
			}
		},
	}.Run(running)
	switch {
	case reported != nil && ctx.Err() != nil:
		return fmt.Errorf("%w: %w", context.Cause(ctx), reported)
	case reported != nil:
		return reported
	case err != nil:
		return err
	}
	return parseErr
}

// maxStoreOutage is how long a store may be unavailable before a transfer, which can take hours, is abandoned. The
// step's time limit still applies. A job does not wait out an outage while the node is stopped.
const maxStoreOutage = time.Hour

// job builds a job for a repository from its configuration, its secrets and the catalog's manifest checksums.
func (r *repositories) job(repository, do, id string) (worker.Job, error) {
	b := r.cfg().Backup
	conf, ok := b.Repositories[repository]
	if !ok {
		return worker.Job{}, hint.Withf(fmt.Errorf("repository %q is not configured on this member", repository),
			"add it to config.toml; configured here: %s", strings.Join(slices.Sorted(maps.Keys(b.Repositories)), ", "))
	}
	j := worker.Job{
		Do: do, ID: id, Parallel: b.Parallel, Outage: maxStoreOutage, Cache: r.paths.Journal("cache", repository),
		Repository: worker.Repository{
			URL: conf.URL, Recipients: conf.Recipients, Upload: int64(conf.UploadLimit), Download: int64(conf.DownloadLimit),
		},
		Manifests: map[string]string{},
	}
	if s, ok := r.clusterState(); ok {
		for id, b := range s.Backups {
			if b.Repository == repository && b.Of.Manifest != "" {
				j.Manifests[id] = b.Of.Manifest
			}
		}
	}
	if conf.EnvFile != "" {
		env, err := store.ReadEnv(conf.EnvFile)
		if err != nil {
			return j, hint.With(fmt.Errorf("repository %q: env_file: %w", repository, err), store.Hint(err))
		}
		j.Repository.Env = env
	}
	if conf.EncryptionKeyFile != "" {
		text, err := config.ReadKey(conf.EncryptionKeyFile)
		if _, ok := errors.AsType[*fs.PathError](err); ok {
			err = hint.With(err,
				"the user that runs roundtable must be able to read this file; no backup can be read without it")
		}
		if err != nil {
			return j, fmt.Errorf("repository %q: encryption_key_file: %w", repository, err)
		}
		j.Repository.Key = text
	}
	return j, nil
}

// maxWorkerAttempts limits the attempts at a job, since a worker that is killed repeatedly may need more memory than
// the machine has.
const maxWorkerAttempts = 3

// run runs a job and reports its progress, scaled to the range from..to. A worker that is killed, for example by the
// OOM killer, is restarted and resumes, unless it has already delivered a result: the callback would get that twice.
func (r *repositories) run(
	ctx context.Context, j worker.Job, report progressFunc, from, to int, on func(worker.Line),
) error {
	delivered := false
	percent := from
	line := func(l worker.Line) {
		switch {
		case l.Progress != nil && report != nil:
			percent = from + l.Progress.Percent*(to-from)/100
			report(percent, progressText(j.Do, *l.Progress))
		case l.Say != "":
			r.log.Warn("a repository is tried again", "job", j.Do, "backup", j.ID, "text", l.Say)
			if report != nil {
				report(percent, l.Say)
			}
		case l.Warning != nil:
			r.log.Warn("a repository has a problem", "job", j.Do, "backup", j.ID, "code", l.Warning.Code, logkey.Err, l.Warning)
		case on != nil:
			delivered = true
			on(l)
		}
	}
	err := r.runJob(ctx, j, line)
	for try := 2; try <= maxWorkerAttempts && !delivered && ctx.Err() == nil; try++ {
		dead, ok := errors.AsType[*child.HelperError](err)
		if !ok || dead.Signal == 0 {
			break
		}
		if j.Source != nil {
			resumed := *j.Source
			resumed.Fresh, j.Source = false, &resumed
		}
		r.log.Warn("a worker was killed, and goes on", logkey.Text, "restarting the worker",
			"job", j.Do, "backup", j.ID, "try", try, logkey.Err, err)
		err = r.runJob(ctx, j, line)
	}
	if f, ok := errors.AsType[*worker.Failure](err); ok && errors.Is(err, backup.ErrNoRepository) {
		lost := *f // copied to replace its hint
		lost.Hint, err = lostRepositoryHint, &lost
	}
	if err != nil {
		return fmt.Errorf("%s: %w", jobDescriptions[j.Do], err)
	}
	return nil
}

// lostRepositoryHint is the hint for a missing repository, which is never recreated automatically.
const lostRepositoryHint = "this repository existed before: is its disk mounted, " +
	"and is the URL the same on all members? " +
	"For a new URL, copy the repository there, or add the URL under a new name. " +
	"If it is lost for good, remove its backups with `roundtable backup rm`; " +
	"the next backup then creates a new repository"

// jobDescriptions name the jobs in error messages.
var jobDescriptions = map[string]string{
	worker.DoBackup:  "upload the backup",
	worker.DoFinish:  "read the backup back and commit it",
	worker.DoRestore: "download the backup",
	worker.DoVerify:  "verify the backup",
	worker.DoSweep:   "sweep",
	worker.DoList:    "list the repository",
	worker.DoInfo:    "look up the backup",
	worker.DoImage:   "make a local copy",
	worker.DoReady:   "test the repository",
	worker.DoProve:   "check new backups",

	worker.DoFindRecords: "list the records",
	worker.DoPutRecord:   "store the record",
}

func progressText(task string, p backup.Progress) string {
	text := p.Text
	switch {
	case p.Total > 0 && task == worker.DoSweep:
		text = fmt.Sprintf("%s %d of %d objects", text, p.Done, p.Total)
	case p.Total > 0:
		text = strings.TrimSpace(text + " " + textutil.FormatSize(p.Done) + " of " + textutil.FormatSize(p.Total))
	}
	if p.Stored > 0 {
		text += ", stored " + textutil.FormatSize(p.Stored)
	}
	return text
}

// checkReady checks that the repository can store a backup, before the node is touched.
func (r *repositories) checkReady(ctx context.Context, t operations.BackupTask, report progressFunc) error {
	r.rules.request(t.Repository)
	j, err := r.job(t.Repository, worker.DoReady, t.Backup)
	if err != nil {
		return err
	}
	j.Create = !t.Known
	j.Source = &backup.Source{Meta: backup.Meta{ChainID: t.ChainID}}
	return r.run(ctx, j, report, 0, 0, nil)
}

// info reads a backup's description from the repository.
func (r *repositories) info(ctx context.Context, repository, id string) (info backup.Info, err error) {
	j, err := r.job(repository, worker.DoInfo, id)
	if err != nil {
		return info, err
	}
	err = r.run(ctx, j, nil, 0, 0, func(l worker.Line) {
		if l.Info != nil {
			info = *l.Info
		}
	})
	if err == nil && info.ID != id {
		err = fmt.Errorf("the repository does not list %s", id)
	}
	return info, err
}

// list returns a repository's backups and its unusable manifests. If idsOnly is true, it returns only IDs. A missing
// repository is treated as empty, unless it is known to hold backups.
func (r *repositories) list(
	ctx context.Context, repository string, known, idsOnly bool, report progressFunc,
) (all []backup.Info, unreadable []*worker.Failure, err error) {
	j, err := r.job(repository, worker.DoList, "")
	if err != nil {
		return nil, nil, err
	}
	j.Names = idsOnly
	err = r.run(ctx, j, report, 0, 50, func(l worker.Line) {
		switch {
		case l.Info != nil:
			l.Info.Bases = nil // not needed here, and each backup may have hundreds
			all = append(all, *l.Info)
		case l.Damaged != nil:
			r.log.Warn("a manifest in a repository cannot be read", "repository", repository, "backup", l.Damaged.Backup,
				logkey.Err, l.Damaged)
			unreadable = append(unreadable, l.Damaged)
		}
	})
	switch {
	case err != nil && len(unreadable) > 0 && len(backup.Damages(err)) > 0: // the list is complete except for these
		return all, unreadable, nil
	case errors.Is(err, backup.ErrNoRepository) && !known:
		return nil, nil, nil
	}
	return all, unreadable, err
}

// unreadableText describes the unusable manifests for an operation's result.
func unreadableText(unreadable []*worker.Failure) (text string) {
	var damaged []string
	for _, f := range unreadable {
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

func wrapDamaged(err error) error {
	if _, ok := errors.AsType[*backup.Damage](err); ok {
		return fmt.Errorf("%w: %w", operations.ErrDamaged, err)
	}
	return err
}

// fetch downloads a backup into staging, next to the node's data. If chain is "", any chain is accepted.
func (r *repositories) fetch(
	ctx context.Context, repository, id, chain, staging string, report progressFunc,
) (backup.Info, error) {
	report(0, "looking up the backup")
	info, err := r.info(ctx, repository, id)
	if err != nil {
		return info, err
	}
	if chain != "" && info.Meta.ChainID != chain {
		return info, hint.With(fmt.Errorf("%w: backup %s has chain id %s, but this cluster has %s",
			backup.ErrChain, id, info.Meta.ChainID, chain),
			"`roundtable backup list` shows the backups of this chain")
	}
	if err := durable.MkdirAll(r.cfg().Node.DataDir); err != nil {
		return info, err
	}
	if err := r.space.checkRestore(info, staging); err != nil {
		return info, err
	}
	text := fmt.Sprintf("%s of block #%d", info.Meta.Kind, info.Meta.Head)
	view, _ := r.node.Monitor.View()
	if view.Version != "" && info.Meta.NodeVersion != "" && view.Version != info.Meta.NodeVersion {
		text += fmt.Sprintf(", made by nodeos %s (this node runs %s)", info.Meta.NodeVersion, view.Version)
		r.log.Warn("a backup of another version of nodeos is restored", "backup", id,
			"made_by", info.Meta.NodeVersion, "here", view.Version)
	}
	report(1, text)
	if err := os.MkdirAll(staging, 0o755); err != nil { // the mode nodeos gives its own folders
		return info, err
	}
	job, err := r.job(repository, worker.DoRestore, id)
	if err != nil {
		return info, err
	}
	job.Folder, job.Reserve = staging, r.space.reserve(r.cfg().Node.DataDir)
	restore := func() error { return r.run(ctx, job, report, 1, 100, nil) }
	err = restore()
	if errors.Is(err, backup.ErrFolder) { // the folder holds something else
		if err = os.RemoveAll(staging); err == nil {
			err = errors.Join(os.MkdirAll(staging, 0o755), restore())
		}
	}
	if err != nil {
		return info, err
	}
	r.step("restored")
	return info, r.space.checkPlacement(staging)
}

// fetchedSnapshot finds the chain snapshot in fetched data. It returns "" for a data backup.
func fetchedSnapshot(staging, kind string) (string, error) {
	if kind != fsm.CopiesSnapshot {
		if c, err := node.Holds(staging); err != nil {
			return "", err
		} else if c.Empty() {
			return "", errors.New("the backup contains no chain data")
		}
		return "", nil
	}
	found := fsutil.Glob(staging, "*/*.bin")
	if len(found) != 1 {
		return "", fmt.Errorf("the backup contains %d chain snapshots instead of one", len(found))
	}
	return found[0], nil
}

func (r *repositories) prove(ctx context.Context, list []fsm.Backup, report progressFunc) ([]error, error) {
	job, err := r.job(list[0].Repository, worker.DoProve, "")
	if err != nil {
		return nil, err
	}
	at := map[string]int{}
	refused := make([]error, len(list))
	for i, b := range list {
		job.IDs = append(job.IDs, b.ID)
		at[b.ID] = i
		refused[i] = fmt.Errorf("%w: the repository does not list it", operations.ErrUnproved)
	}
	err = r.run(ctx, job, report, 50, 100, func(l worker.Line) {
		switch {
		case l.Info != nil:
			i := at[l.Info.ID]
			list[i], refused[i] = foundBackup(*l.Info, list[i].Repository), nil
		case l.Damaged != nil:
			refused[at[l.Damaged.Backup]] = fmt.Errorf("%w: %w", operations.ErrUnproved, l.Damaged)
		}
	})
	return refused, err
}

// foundBackup converts a backup found in a repository to a catalog entry.
func foundBackup(i backup.Info, repository string) fsm.Backup {
	return fsm.Backup{
		ID: i.ID, Copies: i.Meta.Kind, Repository: repository, State: fsm.BackupDone, Of: storedOf(i), Member: i.Meta.Member,
		Created: i.Meta.Created, Ended: i.Meta.Created,
	}
}
