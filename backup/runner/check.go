package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"roundtable/backup"
	"roundtable/backup/nodedata"
	"roundtable/backup/worker"
	"roundtable/cluster/operations"
	"roundtable/fsm"
	"roundtable/internal/hint"
	"roundtable/internal/stuck"
	"roundtable/internal/textutil"
	"roundtable/node"
	"roundtable/node/trial"
)

// check implements Runner.Check.
func (b *backups) check(ctx context.Context, t operations.BackupTask, report progressFunc) (string, error) {
	j, err := b.load(t)
	if err != nil {
		return "", err
	}
	if err := b.save(j, "check"); err != nil { // so that Forget can clean up later
		return "", err
	}
	b.repos.rules.request(t.Repository)
	summary, err := b.verify(ctx, t, report)
	return summary, wrapDamaged(err)
}

func (b *backups) verify(ctx context.Context, t operations.BackupTask, report progressFunc) (string, error) {
	if t.Trial {
		return b.trial(ctx, t, report)
	}
	job, err := b.repos.job(t.Repository, worker.DoVerify, t.Backup)
	if err != nil {
		return "", err
	}
	if err := b.repos.run(ctx, job, report, 0, 100, nil); err != nil {
		return "", err
	}
	return fmt.Sprintf("all %s are intact", textutil.FormatSize(t.Record.Of.Data)), nil
}

// trial test-restores a backup into a scratch folder and starts a nodeos on it.
func (b *backups) trial(ctx context.Context, t operations.BackupTask, report progressFunc) (summary string, err error) {
	dir := b.trialFolder(t.Backup)
	data := filepath.Join(dir, "data")
	if err := os.RemoveAll(dir); err != nil { // an earlier nodeos may have modified it
		return "", err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	if err := os.MkdirAll(data, 0o700); err != nil {
		return "", err
	}
	info, err := b.repos.info(ctx, t.Repository, t.Backup)
	if err != nil {
		return "", err
	}
	err = b.space.guarded(ctx, b.space.trialWork(info, b.cfg().Backup.Scratch), func(ctx context.Context) (err error) {
		summary, err = b.runTrial(ctx, t, info, report)
		return err
	})
	return summary, err
}

// runTrial is the part of a test restore that uses disk space and memory.
func (b *backups) runTrial(
	ctx context.Context, t operations.BackupTask, info backup.Info, report progressFunc,
) (string, error) {
	dir := b.trialFolder(t.Backup)
	data := filepath.Join(dir, "data")
	job, err := b.repos.job(t.Repository, worker.DoRestore, t.Backup)
	if err != nil {
		return "", err
	}
	job.Folder, job.Reserve = data, b.space.reserve(data)
	if err := b.repos.run(ctx, job, report, 0, 70, nil); err != nil {
		return "", err
	}
	snapshot, err := fetchedSnapshot(data, info.Meta.Kind)
	if err != nil {
		return "", err
	}
	report(70, "starting a trial node")
	program, err := b.chosenProgram()
	if err != nil {
		return "", err
	}
	program.Args, _ = splitOneOffs(program.Args) // the backup is all that the trial node starts from
	limit := b.cfg().Backup.TrialLimit.D()
	size := nodedata.SizeOf(dir)
	bounded, cancel := stuck.WithHangTimeout(ctx, limit, context.DeadlineExceeded, func() time.Duration {
		before := size
		size = nodedata.SizeOf(dir)
		if size > before { // the node is building its state
			return 0
		}
		return limit
	})
	defer cancel()
	got, err := trial.Run(bounded, trial.Config{
		Program: program, Dir: dir, Snapshot: snapshot, StateMB: b.stateMB(data), Log: b.log,
		Settings: []node.Setting{{Key: "database-map-mode", Value: string(b.space.trialMode(dir))}},
	})
	switch {
	case err != nil && bounded.Err() != nil && ctx.Err() == nil:
		return "", hint.With(fmt.Errorf("the trial node did not start within %s: %w", b.cfg().Backup.TrialLimit, err),
			"raise backup.trial_limit")
	case err != nil:
		return "", err
	case got.ChainID != info.Meta.ChainID:
		return "", fmt.Errorf("the trial node is on chain %s, but the backup's manifest says %s",
			got.ChainID, info.Meta.ChainID)
	}
	return fmt.Sprintf("all %s are intact; nodeos %s started from the backup at block #%d",
		textutil.FormatSize(info.Data), got.Version, got.HeadNum), nil
}

func (b *backups) trialFolder(id string) string {
	return filepath.Join(b.cfg().Backup.Scratch, "roundtable-trial-"+id)
}

// stateMB returns the state database size that the restored data needs. On error the configured size applies, and
// nodeos reports a state that it cannot open.
func (b *backups) stateMB(data string) int {
	sizeMB, _ := strconv.Atoi(b.space.setting("chain-state-db-size-mb")) // 0 means nodeos' default
	if info, err := os.Stat(filepath.Join(data, "state", "shared_memory.bin")); err == nil {
		sizeMB = max(sizeMB, int(info.Size()>>20))
	}
	return sizeMB
}

// sweep implements Runner.Sweep.
func (b *backups) sweep(
	ctx context.Context, t operations.BackupTask, fate func(id string) operations.SweepAction,
	dropped func(ctx context.Context, id string) error, report progressFunc,
) (string, error) {
	all, _, err := b.repos.list(ctx, t.Repository, t.Known, true, report)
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
		case operations.FateUnknown: // left alone
		}
	}
	job, err := b.repos.job(t.Repository, worker.DoSweep, "")
	if err != nil {
		return "", err
	}
	job.Keep = &keep
	var swept backup.Swept
	err = b.repos.run(ctx, job, report, 50, 100, func(l worker.Line) {
		if l.Swept != nil {
			swept = *l.Swept
		}
	})
	if errors.Is(err, backup.ErrNoRepository) && !t.Known { // nothing was ever stored there
		swept.Gone = keep.Drop
		err = nil
	}
	if err != nil {
		return "", err
	}
	// The catalog already knows that these are gone.
	swept.Gone = slices.DeleteFunc(swept.Gone, func(id string) bool { return slices.Contains(t.Dropped, id) })
	for _, id := range swept.Gone {
		if err := dropped(ctx, id); err != nil {
			return "", err
		}
	}
	if t.Measured != nil {
		t.Measured(swept.Remaining)
	}
	summary := fmt.Sprintf("removed %d backups and %d objects of data, freeing %s",
		len(swept.Gone), swept.Packs, textutil.FormatSize(swept.Bytes))
	if swept.Failed > 0 {
		summary += fmt.Sprintf("; %d objects could not be removed, and the next sweep will retry: %s",
			swept.Failed, swept.Problem)
	}
	return summary, nil
}

// scan implements Runner.Scan.
func (b *backups) scan(
	ctx context.Context, t operations.BackupTask, found func(context.Context, fsm.Backup) error, report progressFunc,
) (string, error) {
	all, unreadable, err := b.repos.list(ctx, t.Repository, t.Known, false, report)
	if err != nil {
		return "", err
	}
	for _, i := range byPriority(all) {
		if err := found(ctx, foundBackup(i, t.Repository)); err != nil {
			return "", err
		}
	}
	return fmt.Sprintf("the repository holds %d backups", len(all)) + unreadableText(unreadable), nil
}

// byPriority puts the newest backup of each kind first, in case the catalog fills up. The rest follow, newest first.
func byPriority(all []backup.Info) []backup.Info {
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

// expired implements Runner.Expired.
func (b *backups) expired(repository string, list []fsm.Backup, at time.Time) []string {
	conf, ok := b.cfg().Backup.Repositories[repository]
	if !ok {
		return nil // another member may have it configured
	}
	p := backup.Policy{
		Last: conf.KeepLast, Daily: conf.KeepDaily, Weekly: conf.KeepWeekly, Monthly: conf.KeepMonthly,
		Within: conf.KeepWithin.D(), Bytes: int64(conf.KeepBytes),
	}
	var kept []backup.Kept
	for _, item := range list {
		if item.Repository == repository && item.State == fsm.BackupDone {
			kept = append(kept, backup.Kept{
				ID: item.ID, Kind: item.Copies, Created: item.Created, Stored: max(item.Of.Stored, item.Of.Needs),
				Pinned: item.Pinned || item.Expires != 0,
			})
		}
	}
	return p.Expired(kept, at)
}
