package runner

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/backup"
	"roundtable/backup/nodedata"
	"roundtable/cluster/operations"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/node"
	"roundtable/node/local"
	"roundtable/node/nodeapi"
	"roundtable/test/kit"
	"roundtable/test/noderig"
)

// repository configures a repository in a folder.
func (r *rig) repository(name, folder string) {
	r.T.Helper()
	if err := os.MkdirAll(folder, 0o700); err != nil {
		r.T.Fatal(err)
	}
	r.Cfg.Backup.Repositories = map[string]config.Repository{name: {URL: "file://" + folder}}
	r.Cfg.Backup.Repository = name
}

// task is a member's part of an operation.
func task(op uint64, kind, copies, id string) operations.BackupTask {
	return operations.BackupTask{Operation: op, Kind: kind, Cluster: "t", Task: fsm.Task{Member: "m1", Repository: "main", Copies: copies, Backup: id, Limit: 3_600_000}}
}

// head lets the node produce until its head is past a block.
func (r *rig) head(past uint32) (info nodeapi.Info) {
	r.T.Helper()
	kit.Await(r.T, noderig.Patience, fmt.Sprintf("a head past block %d", past), func() (err error) {
		if info, err = r.Client.Info(r.T.Context()); err == nil && info.HeadNum <= past {
			err = fmt.Errorf("the head is %d", info.HeadNum)
		}
		return err
	})
	return info
}

func (r *rig) backUp(t operations.BackupTask) fsm.BackupContents {
	r.T.Helper()
	ctx := r.T.Context()
	var err error
	if t.Copies == fsm.CopiesData {
		if err = r.runner.Prepare(ctx, t, quiet); err == nil {
			err = r.runner.Copy(ctx, t, quiet)
		}
	} else {
		err = r.runner.Snapshot(ctx, t, quiet)
	}
	if err != nil {
		r.T.Fatal(err)
	}
	s, err := r.runner.Store(ctx, t, quiet)
	if err != nil {
		r.T.Fatal(err)
	}
	return s
}

func (r *rig) restore(t operations.BackupTask) {
	r.T.Helper()
	ctx := r.T.Context()
	if err := r.runner.Fetch(ctx, t, quiet); err != nil {
		r.T.Fatal(err)
	}
	if err := r.runner.Replace(ctx, t, quiet); err != nil {
		r.T.Fatal(err)
	}
	if err := r.runner.Settle(ctx, t, false); err != nil {
		r.T.Fatal(err)
	}
}

func producing(t *testing.T) *rig {
	r := newBackupRig(t)
	r.Up()
	r.Produce()
	return r
}

// TestBackupsAndRestores makes both kinds of backup of a producing node and restores each.
func TestBackupsAndRestores(t *testing.T) {
	t.Parallel()
	r := producing(t)
	r.head(5)
	data := r.backUp(task(1, fsm.KindBackup, fsm.CopiesData, "20260101-000000-data"))
	if data.Head <= 5 || data.First != 1 || data.Files < 4 || data.Stored == 0 || len(data.Manifest) != 64 || data.LIB == 0 || len(data.ChainID) != 64 {
		t.Errorf("%+v", data)
	}
	r.Produce()
	r.head(data.Head)
	shot := r.backUp(task(2, fsm.KindBackup, fsm.CopiesSnapshot, "20260101-000001-shot"))
	if shot.Head <= data.Head || shot.First != 0 || shot.Files != 1 {
		t.Errorf("%+v", shot)
	}
	if left, _ := filepath.Glob(r.runner.paths.Data("snapshots", "*.bin")); len(left) != 0 {
		t.Errorf("left: %q", left)
	}
	if local := r.runner.paths.LocalSnapshots(); len(local) != 1 || local[0].Num != shot.Head {
		t.Errorf("local snapshots: got %+v, want that of the backup, #%d", local, shot.Head)
	}
	again, err := r.runner.Store(t.Context(), task(2, fsm.KindBackup, fsm.CopiesSnapshot, "20260101-000001-shot"), quiet)
	if err != nil || again != shot {
		t.Errorf("stored again: %+v, %v", again, err)
	}
	r.File("safety.dat", "votes", r.Cfg.Node.DataDir, "/finalizers")
	at := r.head(shot.Head + 2).HeadNum

	restore := task(3, fsm.KindRestore, "", "20260101-000000-data")
	r.restore(restore)
	if info := r.head(0); info.HeadNum < data.Head || info.HeadNum >= at {
		t.Errorf("restored: #%d, it was #%d and was backed up at #%d", info.HeadNum, at, data.Head)
	}
	r.restore(task(4, fsm.KindRestore, "", "20260101-000001-shot"))
	if info := r.head(0); info.HeadNum < shot.Head || info.HeadNum >= at {
		t.Errorf("restored: #%d, it was #%d and was backed up at #%d", info.HeadNum, at, shot.Head)
	}
	if text, err := os.ReadFile(r.runner.paths.Data("finalizers", "safety.dat")); err != nil || string(text) != "votes" {
		t.Errorf("finalizers: %q, %v", text, err)
	}
	r.Produce()
	r.head(shot.Head + 2)
	if err := r.runner.Forget(t.Context(), func(string) bool { return false }); err != nil {
		t.Error(err)
	}
	for _, pattern := range []string{r.runner.paths.Data(nodedata.StagingFolder, "*"), r.runner.paths.Journal(operationsFolder, "*"), r.runner.paths.Journal("swap.json")} {
		if left, _ := filepath.Glob(pattern); len(left) != 0 {
			t.Errorf("left: %q", left)
		}
	}
	if left, _ := filepath.Glob(r.runner.paths.Data(nodedata.AsideFolder, "*", "*")); len(left) != 4 {
		t.Errorf("aside: %q", left)
	}
	next := *r.Cfg
	next.Backup.KeepOld = 0
	r.updater.Configure(&next)
	r.runner.data.PruneExpired(t.Context())
	blockFile := regexp.MustCompile(`^blocks(-\d+-\d+)?\.(log|index)$`)
	for _, path := range filesIn(r.runner.paths.Data(nodedata.AsideFolder)) { // the node began anew, without their first blocks
		if !blockFile.MatchString(filepath.Base(path)) {
			t.Errorf("%s is still aside", path)
		}
	}
	if kept := r.runner.Kept(); kept.Folders != 2 || kept.What != "blocks" {
		t.Errorf("kept: %+v", kept)
	}
}

// TestSweepAndScan: condemned backups are removed, and backups missing from another catalogue are found.
func TestSweepAndScan(t *testing.T) {
	t.Parallel()
	r := producing(t)
	ctx := t.Context()
	sweep := task(9, fsm.KindSweep, "", "")
	var gone []string
	fates := map[string]operations.SweepAction{}
	swept := func() string {
		t.Helper()
		gone = nil
		what, err := r.runner.Sweep(ctx, sweep, func(id string) operations.SweepAction { return fates[id] }, func(_ context.Context, id string) error {
			gone = append(gone, id)
			return nil
		}, quiet)
		if err != nil {
			t.Fatal(err)
		}
		return what
	}
	said := ""
	scanned := func() (ids []string) {
		t.Helper()
		var err error
		if said, err = r.runner.Scan(ctx, task(10, fsm.KindScan, "", ""), func(_ context.Context, b fsm.Backup) error {
			if b.State != fsm.BackupDone || b.Repository != "main" || b.Member != "m1" || b.Created == 0 || b.Of.Head == 0 || b.Of.Manifest == "" {
				t.Errorf("found %+v", b)
			}
			ids = append(ids, b.ID)
			return nil
		}, quiet); err != nil {
			t.Fatal(err)
		}
		slices.Sort(ids)
		return ids
	}
	sweep.Drops, fates["never"] = []string{"never"}, operations.FateDrop
	if swept(); !slices.Equal(gone, []string{"never"}) {
		t.Errorf("of a repository that never was there is gone %q", gone)
	}
	if ids := scanned(); len(ids) != 0 {
		t.Errorf("found %q", ids)
	}
	r.head(5)
	r.backUp(task(1, fsm.KindBackup, fsm.CopiesData, "one"))
	r.backUp(task(2, fsm.KindBackup, fsm.CopiesData, "two"))
	unfinished := task(3, fsm.KindBackup, fsm.CopiesData, "half")
	if err := r.runner.Copy(ctx, unfinished, quiet); err != nil {
		t.Fatal(err)
	}
	if ids := scanned(); !slices.Equal(ids, []string{"one", "two"}) {
		t.Errorf("found %q", ids)
	}
	// Unknown backups stay; failed ones are removed although no list shows them.
	fates["one"], fates["half"], sweep.Drops = operations.FateKeep, operations.FateDrop, []string{"never", "half"}
	if what := swept(); !slices.Equal(gone, []string{"half", "never"}) || !strings.Contains(what, "removed 2 backups") {
		t.Errorf("%s: %q", what, gone)
	}
	// An unreadable manifest does not hide other backups. The data it needs is unknown, so nothing is removed until that backup is given up.
	torn := filepath.Join(strings.TrimPrefix(r.Cfg.Backup.Repositories["main"].URL, "file://"), "manifests", "one")
	if err := errors.Join(os.Chmod(torn, 0o600), os.Truncate(torn, 100)); err != nil {
		t.Fatal(err)
	}
	if ids := scanned(); !slices.Equal(ids, []string{"two"}) || !strings.HasSuffix(said, "; damaged, because their manifests cannot be read: one") {
		t.Errorf("found %q: %s", ids, said)
	}
	if what, err := r.runner.Sweep(ctx, sweep, func(id string) operations.SweepAction { return fates[id] }, func(_ context.Context, id string) error {
		t.Errorf("%s is gone", id)
		return nil
	}, quiet); err == nil || !strings.Contains(err.Error(), "remove backup one") {
		t.Errorf("%q, %v", what, err)
	}
	if !strings.Contains(r.Said(), "a manifest in a repository cannot be read") {
		t.Error("the log does not tell")
	}
	fates["one"] = operations.FateDrop
	if what := swept(); !slices.Contains(gone, "one") || strings.Contains(what, "damaged") {
		t.Errorf("%s: gone: %q", what, gone)
	}
	if ids := scanned(); !slices.Equal(ids, []string{"two"}) {
		t.Errorf("found %q", ids)
	}
	if _, err := r.runner.Check(ctx, task(4, fsm.KindVerify, "", "two"), quiet); err != nil {
		t.Errorf("what stays is not whole: %v", err)
	}
	// The first backup, which the catalogue has forgotten, also leaves nothing behind once its data is unreferenced.
	fates["two"], sweep.Drops, sweep.Dropped = operations.FateDrop, nil, []string{"one"}
	if what := swept(); !slices.Equal(gone, []string{"two"}) {
		t.Errorf("%s: gone: %q", what, gone)
	}
	for _, kind := range []string{"packs", "tables", "manifests", "summaries"} {
		if err := filepath.WalkDir(filepath.Join(strings.TrimPrefix(r.Cfg.Backup.Repositories["main"].URL, "file://"), kind), func(path string, e fs.DirEntry, err error) error {
			if err == nil && !e.IsDir() {
				t.Errorf("%s is left", path)
			}
			return err
		}); err != nil && !errors.Is(err, fs.ErrNotExist) {
			t.Error(err)
		}
	}
}

// TestVolumes: the node is up again before anything is stored, and the driver's image is released even if the backup fails.
func TestVolumes(t *testing.T) {
	t.Parallel()
	r := newBackupRig(t)
	images := t.TempDir()
	r.Cfg.Backup.VolumeDriver = r.File("driver", "#!/bin/sh\nset -e\ncase $1 in\n"+
		"take) [ ! -e "+images+"/fails ]; [ ! -e "+images+"/$2 ]; cp -a \"$3\" "+images+"/$2; echo "+images+"/$2;;\n"+
		"release) rm -rf "+images+"/$2;;\nlist) ls "+images+";;\nesac\n")
	r.Up()
	r.Produce()
	r.head(5)
	ctx := t.Context()
	first, second := task(1, fsm.KindBackup, fsm.CopiesData, dataID), task(2, fsm.KindBackup, fsm.CopiesData, "20260101-000002-more")
	if err := r.runner.Copy(ctx, first, quiet); err != nil {
		t.Fatal(err)
	}
	if st := r.Supervisor.Status(); st.State != node.StateRunning || st.Starts != 2 {
		t.Errorf("%s", st)
	}
	r.Produce()
	made := noderig.Must[fsm.BackupContents](t)(r.runner.Store(ctx, first, quiet))
	r.head(made.Head + 3)
	if left := nodedata.Subfolders(images); len(left) != 0 {
		t.Errorf("left: %q", left)
	}
	// A state on another volume, behind a link, is not in the image.
	layout := r.Supervisor.Layout()
	if err := r.Supervisor.Stop(ctx); err != nil {
		t.Fatal(err)
	}
	elsewhere := filepath.Join(t.TempDir(), "state")
	if out, err := exec.CommandContext(ctx, "mv", layout.State, elsewhere).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if err := errors.Join(os.Symlink(elsewhere, layout.State), r.runner.backups.start(ctx)); err != nil {
		t.Fatal(err)
	}
	linked := task(4, fsm.KindBackup, fsm.CopiesData, "20260101-000004-link")
	if err := r.runner.Copy(ctx, linked, quiet); err == nil || !strings.Contains(err.Error(), "links to "+elsewhere) {
		t.Errorf("%v", err)
	}
	if err := r.runner.Forget(ctx, nobody); err != nil || len(nodedata.Subfolders(images)) != 0 {
		t.Errorf("left: %q, %v", nodedata.Subfolders(images), err)
	}
	if err := errors.Join(r.Supervisor.Stop(ctx), os.Remove(layout.State)); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.CommandContext(ctx, "mv", elsewhere, layout.State).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if err := r.runner.backups.start(ctx); err != nil {
		t.Fatal(err)
	}
	starts := r.Supervisor.Status().Starts
	// A failing driver stores nothing; the node is back, and Forget releases whatever the driver created.
	r.File("fails", "", images, "/")
	if err := r.runner.Copy(ctx, second, quiet); !errors.Is(err, node.ErrVolume) {
		t.Errorf("%v", err)
	}
	if st := r.Supervisor.Status(); st.State != node.StateRunning || st.Starts != starts+1 {
		t.Errorf("%s", st)
	}
	if err := os.Mkdir(filepath.Join(images, second.Backup), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(filepath.Join(images, "fails")); err != nil {
		t.Fatal(err)
	}
	if err := r.runner.Forget(ctx, func(id string) bool { return id == second.Backup }); err != nil || len(nodedata.Subfolders(images)) != 1 {
		t.Errorf("what is needed: %q, %v", nodedata.Subfolders(images), err)
	}
	// Without a driver the image stays, and so does its record.
	next := *r.Cfg
	next.Backup.VolumeDriver = ""
	r.updater.Configure(&next)
	for range 2 {
		if err := r.runner.Forget(ctx, func(string) bool { return false }); err != nil || len(nodedata.Subfolders(images)) != 1 {
			t.Errorf("left: %q, %v", nodedata.Subfolders(images), err)
		}
	}
	if said := strings.Count(r.Said(), "no driver that could release it"); said != 1 {
		t.Errorf("it was said %d times", said)
	}
	r.updater.Configure(r.Cfg)
	if err := r.runner.Forget(ctx, func(string) bool { return false }); err != nil || len(nodedata.Subfolders(images)) != 0 {
		t.Errorf("left: %q, %v", nodedata.Subfolders(images), err)
	}
	if left := nodedata.Subfolders(r.runner.paths.Journal(operationsFolder)); len(left) != 0 {
		t.Errorf("left: %q", left)
	}
	r.restore(task(3, fsm.KindRestore, "", dataID))
	if got := r.head(0); got.HeadNum < made.Head {
		t.Errorf("%+v", got)
	}
}

// TestExpired applies the rules of the requested repository.
func TestExpired(t *testing.T) {
	c := config.Default()
	c.Manager.Home = t.TempDir()
	v := noderig.Must[*Runner](t)(Open(new(local.Node), fixed{c: c}, nil, time.Now, slog.New(slog.DiscardHandler)))
	c.Backup.Repositories = map[string]config.Repository{"main": {KeepLast: 1}, "all": {}}
	var list []fsm.Backup
	for i, id := range []string{"a", "b", "for a time", "c"} {
		expires := int64(0)
		if id == "for a time" {
			expires = 1000
		}
		list = append(list, fsm.Backup{ID: id, Repository: "main", Copies: fsm.CopiesData, State: fsm.BackupDone, Created: int64(i + 1), Pinned: id == "b", Expires: expires},
			fsm.Backup{ID: "other " + id, Repository: "all", Copies: fsm.CopiesData, State: fsm.BackupDone, Created: int64(i + 1)})
	}
	for repository, want := range map[string][]string{"main": {"a"}, "all": nil, "elsewhere": nil} {
		if got := v.Expired(repository, list, time.UnixMilli(10)); !slices.Equal(got, want) {
			t.Errorf("%s: %q", repository, got)
		}
	}
}

func TestKeepBytesCountsWhatASnapshotShares(t *testing.T) {
	c := config.Default()
	c.Manager.Home = t.TempDir()
	v := noderig.Must[*Runner](t)(Open(new(local.Node), fixed{c: c}, nil, time.Now, slog.New(slog.DiscardHandler)))
	c.Backup.Repositories = map[string]config.Repository{"main": {KeepLast: 9, KeepBytes: 250}}
	var list []fsm.Backup
	for i, id := range []string{"a", "b", "c"} {
		list = append(list, fsm.Backup{
			ID: id, Repository: "main", Copies: fsm.CopiesSnapshot, State: fsm.BackupDone, Created: int64(i + 1),
			Of: fsm.BackupContents{Stored: 10, Needs: 100},
		})
	}
	if got, want := v.Expired("main", list, time.UnixMilli(10)), []string{"a"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestWantedFirst: where there is not room for all, the newest of each kind comes in, and then what is newest.
func TestWantedFirst(t *testing.T) {
	var all []backup.Info
	for i, kind := range []string{fsm.CopiesSnapshot, fsm.CopiesData, fsm.CopiesData, fsm.CopiesSnapshot, fsm.CopiesSnapshot, fsm.CopiesSnapshot} {
		all = append(all, backup.Info{ID: fmt.Sprint(i), Meta: backup.Meta{Kind: kind, Created: int64(i)}})
	}
	var ids []string
	for _, i := range byPriority(all) {
		ids = append(ids, i.ID)
	}
	if want := []string{"5", "2", "4", "3", "1", "0"}; !slices.Equal(ids, want) {
		t.Errorf("%q, want %q", ids, want)
	}
}
