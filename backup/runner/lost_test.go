package runner

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"roundtable/backup"
	"roundtable/backup/worker"
	"roundtable/cluster/operations"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/fsutil"
	"roundtable/node"
	"roundtable/test/noderig"
)

// TestALostRepository: if backups are known to exist, an empty folder, such as an unmounted disk, never becomes a new repository, and no backup is
// considered gone.
func TestALostRepository(t *testing.T) {
	t.Parallel()
	r := producing(t)
	r.head(5)
	ctx, v := t.Context(), r.runner
	r.backUp(task(1, fsm.KindBackup, fsm.CopiesData, "one"))
	elsewhere := filepath.Join(t.TempDir(), "unmounted")
	if err := os.Mkdir(elsewhere, 0o700); err != nil {
		t.Fatal(err)
	}
	next := *r.Cfg
	next.Backup.Repositories = map[string]config.Repository{"main": {URL: "file://" + elsewhere}}
	r.updater.Configure(&next)
	known := func(op uint64, kind, copies, id string) operations.BackupTask {
		t := task(op, kind, copies, id)
		t.Known = true
		return t
	}
	refused := func(what string, err error) {
		t.Helper()
		if !errors.Is(err, backup.ErrNoRepository) || !strings.Contains(err.Error(), "is its disk mounted") || !strings.Contains(err.Error(), "backup rm") || strings.Count(err.Error(), "hint") != 1 {
			t.Errorf("%s: %v", what, err)
		}
		if there := noderig.Must[[]os.DirEntry](t)(os.ReadDir(elsewhere)); len(there) > 0 {
			t.Fatalf("%s: a second repository was made: %v", what, there)
		}
	}
	r.Produce()
	refused("prepare", v.Prepare(ctx, known(2, fsm.KindBackup, fsm.CopiesData, "two"), quiet))
	v.setFree(func(string) (uint64, error) { return 0, nil }) // no image: the data is stored at once
	refused("copy", v.Copy(ctx, known(2, fsm.KindBackup, fsm.CopiesData, "two"), quiet))
	v.setFree(fsutil.Available)
	if err := v.Copy(ctx, known(2, fsm.KindBackup, fsm.CopiesData, "two"), quiet); err != nil {
		t.Error(err)
	}
	_, err := v.Store(ctx, known(2, fsm.KindBackup, fsm.CopiesData, "two"), quiet)
	refused("store", err)
	if st := r.Supervisor.Status(); st.State != node.StateRunning {
		t.Errorf("the node is not back: %s", st)
	}
	sweep := known(3, fsm.KindSweep, "", "")
	sweep.Drops = []string{"old"}
	swept := func() error {
		_, err := v.Sweep(ctx, sweep, func(string) operations.SweepAction { return operations.FateDrop }, func(_ context.Context, id string) error {
			t.Errorf("%s was dropped", id)
			return nil
		}, quiet)
		return err
	}
	refused("sweep", swept())
	work := v.runJob
	v.runJob = func(ctx context.Context, j worker.Job, on func(worker.Line)) error {
		if j.Do == worker.DoList { // the disk disappears after the list
			j.Repository.URL = r.Cfg.Backup.Repositories["main"].URL
		}
		return work(ctx, j, on)
	}
	refused("sweep behind a list", swept())
	v.runJob = work
	_, err = v.Scan(ctx, known(4, fsm.KindScan, "", ""), func(context.Context, fsm.Backup) error { return nil }, quiet)
	refused("scan", err)
	state := fsm.New()
	state.Backups = map[string]fsm.Backup{"one": {ID: "one", Repository: "main", Copies: fsm.CopiesSnapshot, State: fsm.BackupDone}}
	r.updater.cluster.Store(state)
	id, err := v.starter.latestSnapshotID(ctx)
	if err != nil {
		t.Fatal(err)
	}
	_, _, err = v.starter.bootstrapBackup(ctx, id, true)
	refused("latest", err)

	// No backups are known: the first one creates the repository.
	if _, err := v.Scan(ctx, task(5, fsm.KindScan, "", ""), func(context.Context, fsm.Backup) error { return nil }, quiet); err != nil {
		t.Error(err)
	}
	r.updater.cluster.Store(fsm.New())
	if id, err := v.starter.latestSnapshotID(ctx); id != "" || err != nil {
		t.Errorf("%q, %v", id, err)
	}
	if err := v.Prepare(ctx, task(6, fsm.KindBackup, fsm.CopiesData, "six"), quiet); err != nil {
		t.Error(err)
	}
}
