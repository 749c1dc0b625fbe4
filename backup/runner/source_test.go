package runner

import (
	"errors"
	"math"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"roundtable/fsm"
	"roundtable/internal/fsutil"
	"roundtable/node/nodeapi"
	"roundtable/test/noderig"
)

// On a disk with room for one state, the dirty one is deleted, but not for a snapshot with a damaged header.
func TestADirtyStateMakesRoomForAVerifiedSource(t *testing.T) {
	t.Parallel()
	r := newBackupRig(t)
	if err := r.OpenHome(); err != nil {
		t.Fatal(err)
	}
	var free atomic.Uint64
	free.Store(math.MaxInt64)
	r.runner.setFree(func(string) (uint64, error) { return free.Load(), nil })
	r.RunNode()
	if err := r.Supervisor.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	r.Produce()
	r.head(3)
	if err := r.runner.backups.makeSnapshot(t.Context()); err != nil {
		t.Fatal(err)
	}
	snapshot := r.runner.paths.LocalSnapshots()[0]
	r.head(snapshot.Num + 3)
	if text, err := PreviewRecovery(r.Cfg, time.Now()); err != nil || !strings.Contains(text, snapshot.Path) {
		t.Errorf("the preview: %q, %v", text, err)
	}
	overdue := time.Now().Add(2*r.Cfg.SnapshotInterval(time.Hour) + time.Minute)
	if _, err := PreviewRecovery(r.Cfg, overdue); err == nil {
		t.Error("the preview accepts an overdue snapshot")
	}
	whole := noderig.Must[[]byte](t)(os.ReadFile(snapshot.Path))
	if err := os.WriteFile(snapshot.Path, append([]byte{^whole[0]}, whole[1:]...), 0o600); err != nil {
		t.Fatal(err)
	}
	free.Store(0)
	pid := r.Supervisor.Status().PID
	r.Supervisor.Kill()
	r.Until("held back", func() bool { return strings.Contains(r.Supervisor.Status().Reason, "not enough space") })
	if !r.nodeContents().Memory {
		t.Fatal("the state is gone")
	}
	if err := os.WriteFile(snapshot.Path, whole, 0o600); err != nil {
		t.Fatal(err)
	}
	r.comesBack(pid)
}

// The state shares its folder with a stranger's file, and the strides have a folder inside that of the blocks.
func TestBackupsOfANodeWithOtherFolders(t *testing.T) {
	t.Parallel()
	r, blocks, state := newBackupRig(t), t.TempDir(), t.TempDir()
	r.Cfg.Node.Args = append(r.Cfg.Node.Args, "--blocks-dir", blocks, "--state-dir", state,
		"--blocks-log-stride", "3", "--blocks-retained-dir", "old")
	stranger := r.File("stranger", "text", state+"/")
	r.Up()
	defer r.End()
	r.Produce()
	r.head(8)
	data := r.backUp(task(1, fsm.KindBackup, fsm.CopiesData, "20260101-000000-data"))
	r.Produce()
	shot := r.backUp(task(2, fsm.KindBackup, fsm.CopiesSnapshot, "20260101-000001-shot"))
	at := r.head(shot.Head + 4).HeadNum
	restore := task(3, fsm.KindRestore, "", "20260101-000001-shot")
	r.restore(restore)
	if got := r.nodeContents().First; got != 1 {
		t.Errorf("the block log begins at %d, want 1: it fits the snapshot", got)
	}
	restore.Operation, restore.ReplaceHistory = 4, true
	r.restore(restore)
	if head, c := r.head(0).HeadNum, r.nodeContents(); head != shot.Head || c.First == 1 {
		t.Errorf("the snapshot of #%d is at #%d: %+v", shot.Head, head, c)
	}
	r.restore(task(5, fsm.KindRestore, "", "20260101-000000-data"))
	if head, c := r.head(0).HeadNum, r.nodeContents(); head < data.Head || head >= at || c.First != 1 {
		t.Errorf("the data of #%d is at #%d: %+v", data.Head, head, c)
	}
	if !fsutil.IsPresent(stranger) || fsutil.IsPresent(r.runner.paths.Data("blocks")) {
		t.Error("the stranger's file was moved, or the blocks went to the data folder")
	}
}

// The backup is a day newer than the node's only snapshot.
func TestAFreshBackupComesBeforeALongReplay(t *testing.T) {
	t.Parallel()
	r := newBackupRig(t)
	r.Up()
	r.Produce()
	head := r.head(r.head(0).HeadNum + 2).HeadNum
	made := noderig.Must[nodeapi.Snapshot](t)(r.Client.CreateSnapshot(t.Context()))
	boot := r.runner.paths.BootSnapshot()
	if err := errors.Join(os.MkdirAll(filepath.Dir(boot), 0o700), os.Rename(made.Path, boot)); err != nil {
		t.Fatal(err)
	}
	s := fsm.New()
	s.Backups = map[string]fsm.Backup{
		"b": {ID: "b", State: fsm.BackupDone, Repository: r.runner.Repositories()[0], Of: fsm.BackupContents{Head: head + 172_800}},
	}
	r.updater.cluster.Store(s)
	pid := r.Supervisor.Status().PID
	r.Supervisor.Kill()
	r.Until("asking for a restore", func() bool { _, restore := r.runner.Dirty(); return restore })
	failed := *s
	failed.Operations = []fsm.Operation{
		{Kind: fsm.KindRestore, Outcome: fsm.Failed, Ended: time.Now().UnixMilli(), Task: &fsm.Task{Member: "m1", Auto: true}},
	}
	r.updater.cluster.Store(&failed)
	if got := r.runner.starter.untilReplay(); got > 0 {
		t.Errorf("after a failed restore: got a wait of %s, want none", got)
	}
	r.runner.starter.replay()
	r.comesBack(pid)
}
