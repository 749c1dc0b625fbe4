package nodebackup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"roundtable/backup"
	"roundtable/backup/worker"
	"roundtable/cluster/control/operations"
	"roundtable/fsm"
	"roundtable/logkey"
	"roundtable/meter"
	"roundtable/node"
)

// Check reads all of a backup. With t.Trial it also restores it into a scratch folder and starts a nodeos on it. The member's own node is not
// touched, so no hook runs.
func (r *Runner) Check(ctx context.Context, t operations.BackupTask, say func(percent int, text string)) (string, error) {
	j, err := r.load(t)
	if err != nil {
		return "", err
	}
	if err := r.save(j, "check"); err != nil { // Forget removes the leftovers
		return "", err
	}
	what, err := r.check(ctx, t, say)
	return what, damaged(err)
}

func (r *Runner) check(ctx context.Context, t operations.BackupTask, say func(percent int, text string)) (string, error) {
	if t.Trial {
		return r.try(ctx, t, say)
	}
	job, err := r.job(t.Repository, worker.DoVerify, t.Backup)
	if err != nil {
		return "", err
	}
	if err := r.do(ctx, job, say, 0, 100, nil); err != nil {
		return "", err
	}
	return fmt.Sprintf("all %s are intact", meter.FormatSize(t.Record.Of.Data)), nil
}

// try restores a backup into a scratch folder and starts a nodeos on it.
func (r *Runner) try(ctx context.Context, t operations.BackupTask, say func(percent int, text string)) (what string, err error) {
	dir := r.trialFolder(t.Backup)
	data := filepath.Join(dir, "data")
	if err := os.RemoveAll(dir); err != nil { // a nodeos may have changed it
		return "", err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	if err := os.MkdirAll(data, 0o700); err != nil {
		return "", err
	}
	info, err := r.info(ctx, t.Repository, t.Backup)
	if err != nil {
		return "", err
	}
	if err := r.room(data, info.Disk, 0); err != nil {
		return "", err
	}
	job, err := r.job(t.Repository, worker.DoRestore, t.Backup)
	if err != nil {
		return "", err
	}
	job.Folder, job.Reserve = data, r.reserve(data)
	if err := r.do(ctx, job, say, 0, 70, nil); err != nil {
		return "", err
	}
	snapshot, err := fetchedSnapshot(data, info.Meta.Kind)
	if err != nil {
		return "", err
	}
	say(70, "starting a trial node")
	program, err := r.updater.Chosen()
	if err != nil {
		return "", err
	}
	if snapshot != "" {
		program.Args, _ = splitOneOffs(program.Args) // nodeos refuses a genesis beside it
	}
	bounded, cancel := context.WithTimeout(ctx, r.cfg().Backup.TrialLimit.D())
	defer cancel()
	got, err := node.Trial(bounded, node.TrialConfig{Program: program, Dir: dir, Snapshot: snapshot, StateMB: r.stateMB(data), Log: r.log})
	switch {
	case err != nil && bounded.Err() != nil && ctx.Err() == nil:
		return "", fmt.Errorf("the trial node did not start within %s (hint: raise backup.trial_limit): %w",
			r.cfg().Backup.TrialLimit, err)
	case err != nil:
		return "", err
	case got.ChainID != info.Meta.ChainID:
		return "", fmt.Errorf("the trial node is on chain %s, but the backup's manifest says %s",
			got.ChainID, info.Meta.ChainID)
	}
	return fmt.Sprintf("all %s are intact; nodeos %s started from the backup at block #%d",
		meter.FormatSize(info.Data), got.Version, got.HeadNum), nil
}

// trialFolder is the scratch folder for a backup's trial.
func (r *Runner) trialFolder(id string) string {
	return filepath.Join(r.cfg().Backup.Scratch, "roundtable-trial-"+id)
}

// stateMB is the state database size that the restored data needs.
func (r *Runner) stateMB(data string) int {
	least := 0
	if text, err := os.ReadFile(filepath.Join(r.cfg().Node.ConfigDir, "config.ini")); err == nil {
		all, _ := node.ParseINI(string(text))
		for _, s := range all {
			if n, err := strconv.Atoi(s.Value); err == nil && s.Key == "chain-state-db-size-mb" {
				least = n
			}
		}
	}
	if info, err := os.Stat(filepath.Join(data, "state", "shared_memory.bin")); err == nil {
		least = max(least, int(info.Size()>>20))
	}
	return least
}

// Sweep removes condemned backups and unreferenced data.
func (r *Runner) Sweep(ctx context.Context, t operations.BackupTask, fate func(id string) operations.Fate, dropped func(ctx context.Context, id string) error, say func(percent int, text string)) (string, error) {
	all, _, err := r.list(ctx, t.Repository, t.Known, true, say)
	if err != nil {
		return "", err
	}
	ids := slices.Concat(t.Bases, t.Drops, t.Dropped)
	for _, i := range all {
		ids = append(ids, i.ID)
	}
	slices.Sort(ids)
	var keep backup.Keep
	for _, id := range slices.Compact(ids) {
		switch fate(id) {
		case operations.FateKeep:
			keep.Keep = append(keep.Keep, id)
		case operations.FateDrop:
			keep.Drop = append(keep.Drop, id)
		case operations.FateUnknown: // it stays
		}
	}
	job, err := r.job(t.Repository, worker.DoSweep, "")
	if err != nil {
		return "", err
	}
	job.Keep = &keep
	var swept backup.Swept
	err = r.do(ctx, job, say, 50, 100, func(l worker.Line) {
		if l.Swept != nil {
			swept = *l.Swept
		}
	})
	if errors.Is(err, backup.ErrNoRepository) && !t.Known { // nothing was ever stored there
		swept.Gone, err = keep.Drop, nil
	}
	if err != nil {
		return "", err
	}
	swept.Gone = slices.DeleteFunc(swept.Gone, func(id string) bool { return slices.Contains(t.Dropped, id) }) // already in the catalogue
	for _, id := range swept.Gone {
		if err := dropped(ctx, id); err != nil {
			return "", err
		}
	}
	what := fmt.Sprintf("removed %d backups and %d packs, freeing %s",
		len(swept.Gone), swept.Packs, meter.FormatSize(swept.Bytes))
	if swept.Failed > 0 {
		what += fmt.Sprintf("; %d objects could not be removed, and the next sweep will retry: %s",
			swept.Failed, swept.Problem)
	}
	return what, nil
}

// Scan tells of the backups in the repository.
func (r *Runner) Scan(ctx context.Context, t operations.BackupTask, found func(context.Context, fsm.Backup) error, say func(percent int, text string)) (string, error) {
	all, torn, err := r.list(ctx, t.Repository, t.Known, false, say)
	if err != nil {
		return "", err
	}
	for _, i := range wantedFirst(all) {
		if err := found(ctx, foundBackup(i, t.Repository)); err != nil {
			return "", err
		}
	}
	return fmt.Sprintf("the repository holds %d backups", len(all)) + tornText(torn), nil
}

// Prove looks into backups that the catalogue does not know, and replaces each by what its manifest says.
func (r *Runner) Prove(ctx context.Context, list []fsm.Backup, say func(percent int, text string)) ([]error, error) {
	job, err := r.job(list[0].Repository, worker.DoProve, "")
	if err != nil {
		return nil, err
	}
	at, refused := map[string]int{}, make([]error, len(list))
	for i, b := range list {
		job.IDs = append(job.IDs, b.ID)
		at[b.ID] = i
		refused[i] = fmt.Errorf("%w: the repository does not list it", operations.ErrUnproved)
	}
	err = r.do(ctx, job, say, 50, 100, func(l worker.Line) {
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

// foundBackup is a backup of a repository as the catalogue has it.
func foundBackup(i backup.Info, repository string) fsm.Backup {
	return fsm.Backup{
		ID: i.ID, Copies: i.Meta.Kind, Repository: repository, State: fsm.BackupDone, Of: storedOf(i), Member: i.Meta.Member, Created: i.Meta.Created, Ended: i.Meta.Created,
	}
}

// wantedFirst orders backups for a catalogue that may not have room for all: the newest of each kind, then the others, newest first.
func wantedFirst(all []backup.Info) []backup.Info {
	slices.SortFunc(all, func(a, b backup.Info) int {
		return cmp.Or(cmp.Compare(b.Meta.Created, a.Meta.Created), cmp.Compare(b.ID, a.ID))
	})
	var newest, others []backup.Info
	kinds := map[string]bool{}
	for _, i := range all {
		if kinds[i.Meta.Kind] {
			others = append(others, i)
			continue
		}
		kinds[i.Meta.Kind] = true
		newest = append(newest, i)
	}
	return append(newest, others...)
}

// Forget removes the leftovers of completed operations. It never stops the node.
func (r *Runner) Forget(ctx context.Context, needed func(backup string) bool) error {
	var failed error
	if s, ok := r.unsettled(); ok && s.Operation != 0 && !needed(s.Backup) && r.node.Changing.TryLock() {
		failed = r.settleLeft(ctx, s)
		r.node.Changing.Unlock()
	}
	left, unsettled := r.unsettled()
	for _, id := range names(r.dir(operationsFolder)) {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if needed(id) || unsettled && left.Operation != 0 && left.Backup == id { // the next operation uses it
			continue
		}
		kinds, _ := filepath.Glob(r.dir(operationsFolder, id, "*.json"))
		for _, path := range kinds {
			j, err := readJournal(path)
			if err != nil {
				r.log.Warn("what an operation left here is not known", logkey.Err, err)
				continue
			}
			r.release(ctx, j)
			r.dropFile(j)
			if j.Hooked {
				r.after(ctx, j, outcomeFailed)
			}
			if j.Volume != "" && r.cfg().Backup.VolumeDriver == "" {
				continue // release has logged it
			}
			if j.Volume != "" || j.Image != "" || j.File != "" {
				failed = errors.Join(failed, fmt.Errorf("some leftovers of %s %d could not be removed",
					j.Kind, j.Operation))
				continue
			}
			failed = errors.Join(failed, os.Remove(path))
		}
		failed = errors.Join(failed, os.RemoveAll(r.data(sideFolder, id)), os.RemoveAll(r.trialFolder(id)))
		_ = os.Remove(r.dir(operationsFolder, id)) // only if empty
	}
	return failed
}

// settleLeft ends an abandoned swap if that does not require stopping the node: the new data is kept if the node is or was up with it; if the node is
// down, the former data returns. Otherwise it is left for the next call. A chain snapshot is settled only while the node runs: after a kill, the
// next start needs it again (launchArgs). The caller holds Changing.
func (r *Runner) settleLeft(ctx context.Context, s swap) error {
	switch st := r.node.Supervisor.Status(); {
	case s.Up && (s.Snapshot == "" || s.State != swapIn), s.State == swapIn && st.State == node.StateRunning:
		return r.settle()
	case !s.Up && (st.State == node.StateFailed || st.State == node.StateStopped):
		err := r.settleOther(ctx, s) // the node is down: this only prevents a start meanwhile
		r.node.OrderStart()
		return err
	default:
		r.log.Info("the node is not up with its new data yet: whether that is kept is seen later", "backup", s.Backup,
			"state", st.State)
		return nil
	}
}

// names lists the subfolders of a folder.
func names(dir string) (list []string) {
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		if e.IsDir() {
			list = append(list, e.Name())
		}
	}
	return list
}
