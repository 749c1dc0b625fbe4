package runner

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"roundtable/backup"
	"roundtable/backup/nodedata"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/durable"
	"roundtable/internal/fsutil"
	"roundtable/internal/proc"
	"roundtable/node/local"
	"roundtable/test/kit"
	"roundtable/test/noderig"
)

// unit stands for a gigabyte of WAX. It is so large that the margin of the test's real disk does not matter.
const unit = 1 << 40

var waxSnapshot = backup.Info{Disk: 22 * unit, Meta: backup.Meta{Kind: fsm.CopiesSnapshot}}

// accountOf is the account of a node that is down and has no state. Sizes are in units.
func accountOf(t *testing.T, remembered, disk, memory int64) diskSpace {
	t.Helper()
	c := new(config.Config)
	c.Manager.Home, c.Node.DataDir, c.Node.ConfigDir = t.TempDir(), t.TempDir(), t.TempDir()
	d := diskSpace{
		node: new(local.Node), paths: nodedata.Paths{Config: func() *config.Config { return c }},
		free:   func(string) (uint64, error) { return uint64(disk * unit), nil },
		memory: func() (proc.Memory, error) { return proc.Memory{Available: memory * unit}, nil },
		log:    slog.New(slog.DiscardHandler),
	}
	if err := durable.Write(d.paths.Journal(stateSizeFile), fmt.Append(nil, remembered*unit)); err != nil {
		t.Fatal(err)
	}
	return d
}

func TestRoomForWork(t *testing.T) {
	t.Parallel()
	trial := func(d diskSpace) error { return d.check(d.trialWork(waxSnapshot, d.paths.Journal("scratch"))) }
	restore := func(d diskSpace) error { return d.checkRestore(waxSnapshot, d.paths.Data("restore", "id")) }
	snapshot := func(last int64) func(diskSpace) error {
		return func(d diskSpace) error { return d.checkSnapshot(last * unit) }
	}
	const noDisk, noMemory = "not enough disk space", "not enough memory"
	for name, c := range map[string]struct {
		check               func(diskSpace) error
		state, disk, memory int64
		want                string
	}{
		"a trial":                         {trial, 95, 118, 200, ""},
		"a trial leaves a margin":         {trial, 95, 117, 200, noDisk},
		"a trial of an unknown state":     {trial, 0, 116, 200, noDisk},
		"a trial of large rows":           {trial, 25, 48, 200, ""},
		"a trial beside a node":           {trial, 95, 500, 120, noMemory},
		"a repair":                        {restore, 95, 117, 0, ""},
		"a repair known not to fit":       {restore, 95, 116, 200, noDisk},
		"a repair estimated not to fit":   {restore, 0, 50, 200, ""},
		"a repair after a larger chain":   {restore, 900, 50, 200, ""},
		"a repair that cannot fit at all": {restore, 0, 30, 200, noDisk},
		"a snapshot":                      {snapshot(22), 95, 25, 200, ""},
		"a snapshot of a grown state":     {snapshot(1), 95, 21, 200, noDisk},
		"a snapshot of large rows":        {snapshot(90), 95, 89, 200, noDisk},
		"a first snapshot":                {snapshot(0), 95, 40, 200, noDisk},
	} {
		got, err := "", c.check(accountOf(t, c.state, c.disk, c.memory))
		if err != nil {
			got, _, _ = strings.Cut(err.Error(), ":")
		}
		if got != c.want {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}

func TestATmpfsIsMemory(t *testing.T) {
	t.Parallel()
	d := accountOf(t, 95, 500, 110)
	d.paths.Config().Node.Args = []string{"--database-map-mode", "mapped_private"}
	data := backup.Info{Disk: 120 * unit}
	if err := d.check(d.trialWork(data, "/dev/shm/scratch")); !strings.Contains(fmt.Sprint(err), "not enough memory") {
		t.Errorf("got %v, want a lack of memory", err)
	}
	if got := d.trialMode("/dev/shm/scratch"); got != modeMapped {
		t.Errorf("the trial's mode: got %s, want %s", got, modeMapped)
	}
}

func TestRestoredDataAddsUpOnAnotherDisk(t *testing.T) {
	t.Parallel()
	d := accountOf(t, 0, 0, 0)
	d.paths.Config().Node.Args = []string{"--state-dir", "/dev/none/state", "--blocks-dir", "/dev/none/blocks"}
	for _, name := range []string{"state", "blocks"} {
		dir := d.paths.Data("restore", name)
		if err := errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(dir+"/file", []byte("data"), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	both := uint64(nodedata.SizeOf(d.paths.Data("restore")))
	for free, want := range map[uint64]error{both: nil, both - 1: errNoRoom} {
		d.free = func(string) (uint64, error) { return free, nil }
		if got := d.checkPlacement(d.paths.Data("restore")); !errors.Is(got, want) {
			t.Errorf("with %d of %d bytes: got %v, want %v", free, both, got, want)
		}
	}
}

func TestWhereEachModeHoldsTheState(t *testing.T) {
	t.Parallel()
	for mode, want := range map[mapMode][2]int64{modeMapped: {0, 95}, modePrivate: {94, 1}, "heap": {94, 0}} {
		s := stateSize{reported: 95, file: 1, mode: mode, running: true}
		if got := [2]int64{s.unwritten(), s.cached()}; got != want {
			t.Errorf("%s: unwritten and cached: got %v, want %v", mode, got, want)
		}
	}
}

func TestGuardedWorkEndsWhenTheDiskFills(t *testing.T) {
	t.Parallel()
	d := accountOf(t, 95, 0, 500)
	var free atomic.Uint64
	free.Store(500 * unit)
	d.free = func(string) (uint64, error) { return free.Load(), nil }
	ctx, cancel := context.WithTimeout(t.Context(), noderig.Patience)
	defer cancel()
	err := d.guarded(ctx, d.trialWork(waxSnapshot, t.TempDir()), func(ctx context.Context) error {
		free.Store(0)
		<-ctx.Done()
		return ctx.Err()
	})
	if !errors.Is(err, errNoRoom) || free.Load() != 0 {
		t.Errorf("got %v, want work that began and was ended for lack of space", err)
	}
}

func TestABackupsSnapshotIsALocalOne(t *testing.T) {
	t.Parallel()
	r := newBackupRig(t)
	r.Cfg.Node.SnapshotKeep = 2
	r.Up()
	r.Produce()
	backUp := func(n uint64) uint32 {
		r.head(r.head(0).HeadNum + 1)
		return r.backUp(task(n, fsm.KindBackup, fsm.CopiesSnapshot, fmt.Sprint("shot-", n))).Head
	}
	backUp(1)
	second, third := backUp(2), backUp(3)
	if got := r.runner.paths.LocalSnapshots(); len(got) != 2 || got[0].Num != third || got[1].Num != second {
		t.Errorf("got %+v, want the snapshots of #%d and #%d", got, third, second)
	}
	until := func(what string, holds func() bool) {
		t.Helper()
		kit.Await(t, noderig.Patience, what, func() error {
			if !holds() {
				return fmt.Errorf("got %+v", r.runner.LocalSnapshots())
			}
			return nil
		})
	}
	space := r.runner.backups.space
	until("the state's size is recorded", func() bool { return space.rememberedSize() > 0 })

	r.runner.setFree(func(dir string) (uint64, error) {
		disk, err := fsutil.SpaceOf(dir)
		return uint64(space.reserve(dir)) + disk.Total/marginDivisor, err
	})
	err := r.runner.Snapshot(t.Context(), task(4, fsm.KindBackup, fsm.CopiesSnapshot, "refused"), quiet)
	if !errors.Is(err, errNoRoom) {
		t.Errorf("a backup without room: got %v, want %v", err, errNoRoom)
	}
	if got := len(r.runner.paths.LocalSnapshots()); got != 2 {
		t.Errorf("got %d local snapshots, want 2: deleting one does not make enough room", got)
	}
	if err := r.runner.Forget(t.Context(), func(string) bool { return false }); err != nil {
		t.Fatal(err)
	}
	until("a problem before the next is due", func() bool { return r.runner.LocalSnapshots().Problem != "" })
	r.runner.setFree(fsutil.Available)
	until("the problem's end", func() bool { return r.runner.LocalSnapshots().Problem == "" })

	never := *r.Cfg
	never.Node.SnapshotEvery = 0
	r.updater.Configure(&never)
	backUp(5)
	if got := r.runner.paths.LocalSnapshots()[0].Num; got != third {
		t.Errorf("with snapshot_every = 0: the newest is #%d, want still #%d", got, third)
	}
}
