package runner

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"roundtable/backup/nodedata"
	"roundtable/backup/worker"
	"roundtable/fsm"
	"roundtable/internal/child"
	"roundtable/internal/fsutil"
	"roundtable/node"
	"roundtable/test/noderig"
)

// backedUp is a rig whose node has a backup of its data and has since advanced to head.
func backedUp(t *testing.T) (r *rig, made fsm.BackupContents, head uint32) {
	t.Helper()
	r = producing(t)
	r.head(2)
	made = r.backUp(task(1, fsm.KindBackup, fsm.CopiesData, dataID))
	r.Produce()
	return r, made, r.head(made.Head + 2).HeadNum
}

// restored is a rig whose node was just restored by operation 2 and not settled; head is its block before that.
func restored(t *testing.T) (r *rig, made fsm.BackupContents, head uint32) {
	t.Helper()
	r, made, head = backedUp(t)
	restore := task(2, fsm.KindRestore, "", dataID)
	if err := errors.Join(r.runner.Fetch(t.Context(), restore, quiet), r.runner.Replace(t.Context(), restore, quiet)); err != nil {
		t.Fatal(err)
	}
	return r, made, head
}

// nobody reports that no backup is needed.
func nobody(string) bool { return false }

// slowly keeps the node starting for as long as the test needs.
func (r *rig) slowly(args ...string) {
	r.T.Helper()
	ctx, cancel := context.WithCancel(r.T.Context())
	cancel()
	_ = r.Supervisor.Start(ctx, append(args, "--sim-slow-start", "1h")...) // the request stands
	r.Until("starting", func() bool { return r.Supervisor.Status().State == node.StateStarting })
}

// forgetUp changes the journal so that the node was never up with its new data.
func (r *testRunner) forgetUp(t *testing.T) {
	t.Helper()
	r.editSwap(t, func(s *nodedata.Swap) { s.Up = false })
}

// TestForgetNeverStopsTheNode: data from an abandoned operation is kept if the node runs with it, left alone while the node starts, and removed if
// the node is down.
func TestForgetNeverStopsTheNode(t *testing.T) {
	t.Parallel()
	r, made, before := restored(t)
	v, starts := r.runner, r.Supervisor.Status().Starts
	v.forgetUp(t)
	if err := v.Forget(t.Context(), nobody); err != nil {
		t.Error(err)
	}
	if st := r.Supervisor.Status(); st.State != node.StateRunning || st.Starts != starts {
		t.Errorf("the node was touched: %s", st)
	}
	if s, ok := v.data.Unsettled(); ok {
		t.Errorf("it is not settled: %+v", s)
	}
	if info := r.head(0); info.HeadNum < made.Head || info.HeadNum >= before {
		t.Errorf("#%d, it was #%d and was backed up at #%d", info.HeadNum, before, made.Head)
	}
	if fsutil.IsPresent(v.paths.Data(nodedata.StagingFolder, dataID)) {
		t.Error("what was fetched is still there")
	}

	r.Produce()
	before = r.head(made.Head + 2).HeadNum
	again := task(3, fsm.KindRestore, "", dataID)
	if err := errors.Join(v.Fetch(t.Context(), again, quiet), v.Replace(t.Context(), again, quiet), r.Supervisor.Stop(t.Context())); err != nil {
		t.Fatal(err)
	}
	r.slowly()
	v.forgetUp(t)
	if err := v.Forget(t.Context(), nobody); err != nil {
		t.Error(err)
	}
	if s, ok := v.data.Unsettled(); !ok || s.State != nodedata.InPlace || r.Supervisor.Status().State != node.StateStarting ||
		!fsutil.IsPresent(v.paths.Data(nodedata.StagingFolder, dataID)) {
		t.Fatalf("a node that starts was touched: %+v, %s", s, r.Supervisor.Status())
	}
	if err := r.Supervisor.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := v.Forget(t.Context(), nobody); err != nil {
		t.Error(err)
	}
	if s, ok := v.data.Unsettled(); ok {
		t.Errorf("it is not settled: %+v", s)
	}
	r.Until("up", func() bool { return r.Supervisor.Status().State == node.StateRunning })
	if info := r.head(0); info.HeadNum < before-1 {
		t.Errorf("the former data is not back: #%d, it was #%d", info.HeadNum, before)
	}
}

// TestANodeThatCameBack is not restored at its member's own request.
func TestANodeThatCameBack(t *testing.T) {
	t.Parallel()
	r, made, before := backedUp(t)
	ctx, v := t.Context(), r.runner
	auto := task(2, fsm.KindRestore, "", dataID)
	auto.Auto = true
	if err := v.Fetch(ctx, auto, quiet); err != nil {
		t.Fatal(err)
	}
	starts := r.Supervisor.Status().Starts
	untouched := func(what string) {
		t.Helper()
		ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
		defer cancel()
		blocks := noderig.Must[os.FileInfo](t)(os.Stat(v.paths.Data("blocks")))
		if err := v.Replace(ctx, auto, quiet); !errors.Is(err, errNodeRecovered) {
			t.Errorf("%s: %v", what, err)
		}
		if now := noderig.Must[os.FileInfo](t)(os.Stat(v.paths.Data("blocks"))); !os.SameFile(now, blocks) || r.Supervisor.Status().Starts != starts {
			t.Errorf("%s: it was touched: %s", what, r.Supervisor.Status())
		}
	}
	untouched("it runs")
	if err := r.Supervisor.Stop(ctx); err != nil {
		t.Fatal(err)
	}
	r.slowly("--replay-blockchain")
	starts++
	untouched("it is being replayed")
	if err := r.Supervisor.Stop(ctx); err != nil {
		t.Fatal(err)
	}
	if err := v.Replace(ctx, auto, quiet); err != nil { // the node is down
		t.Fatal(err)
	}
	if err := v.Replace(ctx, auto, quiet); err != nil { // the node runs with the backup
		t.Error(err)
	}
	if info := r.head(0); info.HeadNum < made.Head || info.HeadNum >= before {
		t.Errorf("#%d, it was #%d and was backed up at #%d", info.HeadNum, before, made.Head)
	}
}

// TestTheSameRestoreTwice: a second restore of the same member uses its own fetched data, whenever the first one is settled.
func TestTheSameRestoreTwice(t *testing.T) {
	t.Parallel()
	r, made, _ := restored(t)
	ctx, v := t.Context(), r.runner
	if err := v.Settle(ctx, task(2, fsm.KindRestore, "", dataID), false); err != nil {
		t.Fatal(err)
	}
	r.Produce()
	before := r.head(made.Head + 2).HeadNum
	second := task(3, fsm.KindRestore, "", dataID)
	if err := v.Fetch(ctx, second, quiet); err != nil {
		t.Fatal(err)
	}
	if err := v.Forget(ctx, func(id string) bool { return id == dataID }); err != nil {
		t.Error(err)
	}
	if err := v.Replace(ctx, second, quiet); err != nil {
		t.Fatal(err)
	}
	if info := r.head(0); info.HeadNum < made.Head || info.HeadNum >= before {
		t.Errorf("#%d, it was #%d and was backed up at #%d", info.HeadNum, before, made.Head)
	}
	if err := v.Settle(ctx, second, false); err != nil {
		t.Fatal(err)
	}
	if err := v.Forget(ctx, nobody); err != nil {
		t.Error(err)
	}
	if left := nodedata.Subfolders(v.paths.Data(nodedata.StagingFolder)); len(left) != 0 {
		t.Errorf("left: %q", left)
	}
}

// TestKilledWorkers are restarted a limited number of times.
func TestKilledWorkers(t *testing.T) {
	t.Parallel()
	r := producing(t)
	r.head(5)
	v, work := r.runner, r.runner.runJob
	runs, kills := 0, maxWorkerAttempts-1
	v.runJob = func(ctx context.Context, j worker.Job, on func(worker.Line)) error {
		if runs++; runs <= kills {
			return &child.HelperError{Text: "killed", Code: -1, Signal: syscall.SIGKILL}
		}
		return work(ctx, j, on)
	}
	r.backUp(task(1, fsm.KindBackup, fsm.CopiesSnapshot, "one"))
	runs, kills = 0, 100
	if err := v.Fetch(t.Context(), task(2, fsm.KindRestore, "", "one"), quiet); err == nil ||
		runs != maxWorkerAttempts {
		t.Errorf("%v after %d tries", err, runs)
	}
}

// TestForgetAndABootstrap: a bootstrap does not use what an operation on the same backup left.
func TestForgetAndABootstrap(t *testing.T) {
	t.Parallel()
	r := producing(t)
	r.head(5)
	ctx, v := t.Context(), r.runner
	r.backUp(task(1, fsm.KindBackup, fsm.CopiesData, dataID))
	if err := v.Fetch(ctx, task(2, fsm.KindRestore, "", dataID), quiet); err != nil { // the operation has failed since
		t.Fatal(err)
	}
	work := v.runJob
	v.runJob = func(ctx context.Context, j worker.Job, on func(worker.Line)) error {
		err := work(ctx, j, on)
		if j.Do == worker.DoRestore {
			err = errors.Join(err, v.Forget(ctx, nobody))
		}
		return err
	}
	r.updater.cluster.Store(fsm.New())
	side, _, err := v.starter.bootstrapBackup(ctx, dataID, false)
	if err != nil {
		t.Fatal(err)
	}
	if c, err := node.Holds(side); err != nil || !c.Clean() {
		t.Errorf("%+v, %v", c, err)
	}
	if left, _ := filepath.Glob(v.paths.Data(nodedata.StagingFolder, "*")); len(left) != 1 || left[0] != side {
		t.Errorf("left: %q", left)
	}
}

// TestNoReplayBesideARestore: a node that waits for a restore does not replay during it.
func TestNoReplayBesideARestore(t *testing.T) {
	s := fsm.New()
	s.Operations = append(s.Operations, fsm.Operation{Kind: fsm.KindRestore, Outcome: fsm.Running, Task: &fsm.Task{Member: "m1"}})
	if !restoring(s, "m1") || restoring(s, "m2") {
		t.Error("whose node is restored is not seen")
	}
	s.Operations[0].Outcome = fsm.Failed
	if restoring(s, "m1") {
		t.Error("it has ended")
	}
}

// startingOver is a rig whose node was killed after the restore of a chain snapshot, and whose next start was interrupted once the unusable data
// was cleared away. Started as it is, nodeos would have no state.
func startingOver(t *testing.T) (r *rig, made fsm.BackupContents) {
	t.Helper()
	r = producing(t)
	r.head(2)
	made = r.backUp(task(1, fsm.KindBackup, fsm.CopiesSnapshot, dataID))
	r.restore(task(2, fsm.KindRestore, "", dataID))
	if err := errors.Join(r.Supervisor.Stop(t.Context()), os.Remove(r.runner.paths.Data("state", "chain_head.dat"))); err != nil { // as after a kill
		t.Fatal(err)
	}
	if _, err := r.runner.starter.launchArgs(); err != nil || r.nodeContents().Memory {
		t.Fatalf("%v, %+v", err, r.nodeContents())
	}
	return r, made
}

// TestARollbackNeverReturnsToAnEmptyFolder: a second restore begins while the node starts over, and is rolled back.
func TestARollbackNeverReturnsToAnEmptyFolder(t *testing.T) {
	t.Parallel()
	r, made := startingOver(t)
	ctx, v, again := t.Context(), r.runner, task(3, fsm.KindRestore, "", dataID)
	if err := errors.Join(v.Fetch(ctx, again, quiet), v.Replace(ctx, again, quiet), v.Settle(ctx, again, true)); err != nil {
		t.Fatal(err)
	}
	if got := r.head(0); got.ChainID != made.ChainID || got.HeadNum < made.Head {
		t.Errorf("block #%d of chain %s, the node was at #%d of %s", got.HeadNum, got.ChainID, made.Head, made.ChainID)
	}
}

func TestForgetKeepsTheSnapshotThatANodeNeeds(t *testing.T) {
	t.Parallel()
	r, made := startingOver(t)
	ctx, v := t.Context(), r.runner
	if err := errors.Join(v.Forget(ctx, nobody), r.Supervisor.Start(ctx)); err != nil {
		t.Fatal(err)
	}
	if got := r.head(0); got.ChainID != made.ChainID || got.HeadNum < made.Head {
		t.Errorf("block #%d of chain %s, restored was #%d of %s", got.HeadNum, got.ChainID, made.Head, made.ChainID)
	}
	if err := v.Forget(ctx, nobody); err != nil {
		t.Error(err)
	}
	if s, ok := v.data.Unsettled(); ok {
		t.Errorf("it is not settled: %+v", s)
	}
}
