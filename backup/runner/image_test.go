package runner

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"roundtable/backup"
	"roundtable/backup/nodedata"
	"roundtable/backup/worker"
	"roundtable/cluster/operations"
	"roundtable/fsm"
	"roundtable/internal/fsutil"
	"roundtable/node"
	"roundtable/test/noderig"
)

// states records the node's state at the start of each job that reads its data.
func (r *rig) states() map[string]node.State {
	seen, work := map[string]node.State{}, r.runner.runJob
	r.runner.runJob = func(ctx context.Context, j worker.Job, on func(worker.Line)) error {
		if j.Source != nil && !j.Source.Ahead {
			seen[j.Do] = r.Supervisor.Status().State
		}
		return work(ctx, j, on)
	}
	return seen
}

// imageless fails if any part of an image is left.
func (r *rig) imageless(what string) {
	r.T.Helper()
	if fsutil.IsPresent(r.runner.paths.Data(nodedata.ImageFolder)) {
		left, _ := filepath.Glob(r.runner.paths.Data(nodedata.ImageFolder, "*", "*", "*"))
		r.T.Errorf("%s: left of an image: %q", what, left)
	}
}

// TestTheNodeIsUpBeforeItsDataIsStored: a data backup stops the node only to make the image. The node produces blocks and closes a stride of its log
// before anything is stored, and the restored data ends at the stop.
func TestTheNodeIsUpBeforeItsDataIsStored(t *testing.T) {
	t.Parallel()
	r := newBackupRig(t)
	r.Cfg.Node.Args = append(r.Cfg.Node.Args, "--blocks-log-stride", "4", "--max-retained-block-files", "2")
	r.Up()
	r.Produce()
	r.head(12)
	ctx, seen := t.Context(), r.states()
	first := task(1, fsm.KindBackup, fsm.CopiesData, dataID)
	if err := errors.Join(r.runner.Prepare(ctx, first, quiet), r.runner.Copy(ctx, first, quiet)); err != nil {
		t.Fatal(err)
	}
	if _, stored := seen[worker.DoBackup]; stored || seen[worker.DoImage] != node.StateStopped || r.Supervisor.Status().State != node.StateRunning {
		t.Errorf("%v, %s", seen, r.Supervisor.Status())
	}
	stop := r.head(0)
	strides := func() string {
		all, _ := filepath.Glob(r.runner.paths.Data("blocks", "blocks-*.log"))
		return strings.Join(all, " ")
	}
	before := strides()
	r.Produce()
	r.head(stop.HeadNum + 6)
	if now := strides(); now == before || len(strings.Fields(before)) != 2 || len(strings.Fields(now)) != 2 {
		t.Errorf("no stride was closed, or the oldest one is not gone: %q, then %q", before, now)
	}
	made := noderig.Must[fsm.BackupContents](t)(r.runner.Store(ctx, first, quiet))
	// The recorded head is the last one that the manager saw: the node may add a block while it is told to stop.
	atTheStop := made.Head == stop.HeadNum && made.HeadID == stop.HeadID || made.Head > 12 && made.Head < stop.HeadNum
	if seen[worker.DoBackup] != node.StateRunning || !atTheStop {
		t.Errorf("%v: %+v, stopped at #%d", seen, made, stop.HeadNum)
	}
	r.imageless("stored")
	r.restore(task(2, fsm.KindRestore, "", dataID))
	if got := r.head(0); got.HeadNum != stop.HeadNum || got.HeadID != stop.HeadID {
		t.Errorf("restored: #%d, it was stopped at #%d", got.HeadNum, stop.HeadNum)
	}
	r.Produce()
	r.head(stop.HeadNum + 2)
}

// TestWithoutAnImage: if no image can be made, the data is stored while the node is stopped, and the log gives the reason.
func TestWithoutAnImage(t *testing.T) {
	t.Parallel()
	r := producing(t)
	r.head(5)
	seen := r.states()
	work := r.runner.runJob
	for n, c := range []struct {
		why   string
		spoil func()
	}{
		{"not enough disk space", func() { r.runner.setFree(func(string) (uint64, error) { return 1 << 20, nil }) }},
		{"cross-device link", func() {
			r.runner.setFree(fsutil.Available)
			r.runner.runJob = func(ctx context.Context, j worker.Job, on func(worker.Line)) error {
				err := work(ctx, j, on)
				if j.Do == worker.DoImage {
					err = errors.Join(err, syscall.EXDEV)
				}
				return err
			}
		}},
	} {
		clear(seen)
		c.spoil()
		id := dataID + strings.Repeat("x", n)
		made := r.backUp(task(uint64(n+1), fsm.KindBackup, fsm.CopiesData, id))
		if seen[worker.DoBackup] != node.StateStopped || made.Files < 4 {
			t.Errorf("%s: %v, %+v", c.why, seen, made)
		}
		if !strings.Contains(r.Said(), c.why) {
			t.Errorf("%s: the log does not tell", c.why)
		}
		r.imageless(c.why)
		r.Produce()
		r.head(made.Head + 2)
	}
	r.restore(task(9, fsm.KindRestore, "", dataID))
}

// TestAnImageOfAnOperationThatEnds: the image is removed with its operation, and an image whose blocks were pruned never becomes a backup.
func TestAnImageOfAnOperationThatEnds(t *testing.T) {
	t.Parallel()
	r := producing(t)
	r.head(5)
	v, work := r.runner, r.runner.runJob
	ctx, cancel := context.WithCancelCause(t.Context())
	v.runJob = func(c context.Context, j worker.Job, on func(worker.Line)) error {
		err := work(c, j, on)
		if j.Do == worker.DoImage {
			cancel(operations.ErrOver)
			return context.Cause(ctx)
		}
		return err
	}
	first, second := task(1, fsm.KindBackup, fsm.CopiesData, dataID), task(2, fsm.KindBackup, fsm.CopiesData, "20260101-000002-more")
	if err := v.Copy(ctx, first, quiet); !errors.Is(err, operations.ErrOver) {
		t.Error(err)
	}
	if st := r.Supervisor.Status(); st.State != node.StateRunning || st.Starts != 2 ||
		!fsutil.IsPresent(v.paths.Data(nodedata.ImageFolder, dataID)) {
		t.Errorf("%s", st)
	}
	v.runJob = work
	if err := v.Copy(t.Context(), second, quiet); err != nil {
		t.Fatal(err)
	}

	// The node has pruned its log since: the link has holes in place of the blocks.
	log := noderig.Must[*os.File](t)(os.OpenFile(v.paths.Data("blocks", "blocks.log"), os.O_RDWR, 0))
	_, err := log.WriteAt([]byte{0x80}, 3)
	if err = errors.Join(err, log.Close()); err != nil {
		t.Fatal(err)
	}
	if _, err := v.Store(t.Context(), second, quiet); !errors.Is(err, backup.ErrChanged) {
		t.Error(err)
	}
	if err := v.Forget(t.Context(), func(id string) bool { return id == second.Backup }); err != nil ||
		fsutil.IsPresent(v.paths.Data(nodedata.ImageFolder, dataID)) ||
		!fsutil.IsPresent(v.paths.Data(nodedata.ImageFolder, second.Backup)) {
		t.Errorf("what is needed: %q, %v", nodedata.Subfolders(v.paths.Data(nodedata.ImageFolder)), err)
	}
	if err := v.Forget(t.Context(), nobody); err != nil {
		t.Error(err)
	}
	r.imageless("forgotten")
}
