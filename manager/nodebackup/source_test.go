package nodebackup

import (
	"math"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"roundtable/fsm"
	"roundtable/test/noderig"
)

func TestRestoreIsSooner(t *testing.T) {
	const head, hour = 450_000_000, 7200
	for _, c := range []struct {
		local uint32
		size  int64
		want  bool
	}{
		{0, 11e9, true}, {head - 24*hour, 11e9, true}, {head - 2*hour, 11e9, false},
		{head + hour, 0, false}, {head - 24*hour, 3.8e12, false},
	} {
		if got := restoreIsSooner(fsm.Backup{Of: fsm.Stored{Head: head, Size: c.size}}, c.local); got != c.want {
			t.Errorf("%+v: %t", c, got)
		}
	}
}

// On a disk with room for one state, the dirty one is deleted, but not for a snapshot that is cut off.
func TestADirtyStateMakesRoomForAVerifiedSource(t *testing.T) {
	t.Parallel()
	r := newBackupRig(t)
	if err := r.OpenHome(); err != nil {
		t.Fatal(err)
	}
	var free atomic.Uint64
	free.Store(math.MaxInt64)
	r.runner.free = func(string) (uint64, error) { return free.Load(), nil }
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
	if _, err := PreviewRecovery(r.Cfg, time.Now().Add(5*time.Hour)); err == nil {
		t.Error("the preview accepts an overdue snapshot")
	}
	whole := noderig.Must[[]byte](t)(os.ReadFile(snapshot.Path))
	if err := os.Truncate(snapshot.Path, snapshot.Size-1); err != nil {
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
