package runner

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"roundtable/backup/nodedata"
	"roundtable/chain/nodefiles"
	"roundtable/cluster/operations"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/node"
	"roundtable/node/nodeapi"
	"roundtable/test/kit"
	"roundtable/test/noderig"
)

const stateHistory = "plugin = eosio::state_history_plugin\ntrace-history = true\nchain-state-history = true\n"

// withHistory is a producing node whose state history begins after block 1, so that no replay can rebuild its state.
// early is a chain snapshot from before the state history; the node does not know of it.
func withHistory(t *testing.T) (r *rig, early string) {
	t.Helper()
	r = producing(t)
	early = r.snapshotElsewhere()
	r.head(r.head(0).HeadNum + 3)
	r.End()
	r.Template(stateHistory)
	r.grow(r.begins().HeadNum)
	if h := r.runner.paths.History(); h.Kinds != nodefiles.StateHistory || h.AllowsReplay() {
		t.Fatalf("got the history %+v, want a state history that begins after block 1", h)
	}
	return r, early
}

// grow lets the node produce some blocks after one.
func (r *rig) grow(past uint32) {
	r.T.Helper()
	r.Produce()
	r.head(past + 3)
}

// snapshotElsewhere makes a chain snapshot, and moves it out of the node's sight.
func (r *rig) snapshotElsewhere() string {
	r.T.Helper()
	r.head(2)
	s := noderig.Must[nodeapi.Snapshot](r.T)(r.Client.CreateSnapshot(r.T.Context()))
	path := filepath.Join(r.T.TempDir(), filepath.Base(s.Path))
	r.copyFile(s.Path, path)
	if err := os.Remove(s.Path); err != nil {
		r.T.Fatal(err)
	}
	r.head(s.HeadNum + 3)
	return path
}

func (r *rig) copyFile(from, to string) {
	r.T.Helper()
	r.File(filepath.Base(to), string(noderig.Must[[]byte](r.T)(os.ReadFile(from))), filepath.Dir(to)+"/")
}

// waitsForSnapshot waits until the member reports that its node does.
func (r *rig) waitsForSnapshot() (h nodefiles.HistoryReport) {
	r.T.Helper()
	kit.Await(r.T, noderig.Patience, "the report that the node waits", func() error {
		if h = r.runner.History(); !h.Waits() {
			return fmt.Errorf("the report is %+v, and the node is %s", h, r.Supervisor.Status().State)
		}
		return nil
	})
	return h
}

// expectHistory checks that the node's logs reach at least as far as they did, and that none has been set aside.
func (r *rig) expectHistory(before nodefiles.History) {
	r.T.Helper()
	if got := r.runner.paths.History(); got.Kinds != before.Kinds || got.Fit.From != before.Fit.From || got.Fit.To < before.Fit.To {
		r.T.Errorf("got the history %+v, want at least %+v", got, before)
	}
	if got := r.logsAside(); len(got) > 0 {
		r.T.Errorf("got %q set aside, want no log", got)
	}
}

func (r *rig) logsAside() []string {
	return noderig.Must[[]string](r.T)(filepath.Glob(r.runner.paths.Data(nodedata.AsideFolder, "*", "*", "*.log")))
}

// restoreOf is the restore of a backup, with its record in the catalogue.
func restoreOf(op uint64, made operations.BackupTask, of fsm.BackupContents, auto bool) operations.BackupTask {
	t := task(op, fsm.KindRestore, "", made.Backup)
	t.Auto, t.Record = auto, fsm.Backup{ID: made.Backup, Copies: made.Copies, Of: of}
	return t
}

func TestANodeWithHistoryWaitsForASnapshotThatFits(t *testing.T) {
	t.Parallel()
	r, early := withHistory(t)
	fitting := r.snapshotElsewhere()
	folder := r.runner.paths.Layout().Snapshots
	r.copyFile(early, filepath.Join(folder, filepath.Base(early)))
	before, pid := r.runner.paths.History(), r.Supervisor.Status().PID
	r.Supervisor.Kill()
	if got := r.waitsForSnapshot(); got.Folder != folder || got.Fit.From != before.Fit.From {
		t.Errorf("got the report %+v, want the folder %s and the range of %+v", got, folder, before)
	}
	if said := r.Said(); strings.Contains(said, "--replay-blockchain\"") || strings.Contains(said, "made anew") {
		t.Errorf("got a rebuild that cannot fit, want the node to wait:\n%s", said)
	}
	r.expectHistory(before)

	r.copyFile(fitting, filepath.Join(folder, "today.bin"))
	r.OrderStart() // instead of waiting for the next attempt
	r.grow(r.comesBack(pid).HeadNum)
	r.expectHistory(before)
}

func TestARejectedBlockLogStaysUntilItIsMended(t *testing.T) {
	t.Parallel()
	r, _ := withHistory(t)
	fitting := r.snapshotElsewhere()
	r.copyFile(fitting, filepath.Join(r.runner.paths.Layout().Snapshots, filepath.Base(fitting)))
	pid := r.Supervisor.Status().PID
	if err := r.Supervisor.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	before := r.runner.paths.History()
	index := noderig.Must[[]byte](t)(os.ReadFile(r.runner.paths.Data("blocks", "blocks.index")))
	r.File("blocks/blocks.index", string(bytes.Repeat([]byte{0xff}, len(index))), r.Cfg.Node.DataDir+"/")
	r.OrderStart()
	if got := r.waitsForSnapshot(); !got.Rejected {
		t.Errorf("got the report %+v, want a rejected block log", got)
	}
	r.expectHistory(before)

	r.File("blocks/blocks.index", string(index), r.Cfg.Node.DataDir+"/")
	r.File("state/chain_head.dat", "damaged", r.Cfg.Node.DataDir+"/") // so that it needs the snapshot that has failed
	r.OrderStart()
	r.comesBack(pid)
	r.expectHistory(before)
}

func TestRestoresOfANodeWithHistory(t *testing.T) {
	t.Parallel()
	r, _ := withHistory(t)
	data := task(1, fsm.KindBackup, fsm.CopiesData, "20260101-000000-data")
	ofData := r.backUp(data)
	r.grow(ofData.Head)
	shot := task(2, fsm.KindBackup, fsm.CopiesSnapshot, "20260101-000001-shot")
	ofShot := r.backUp(shot)
	r.grow(ofShot.Head)
	before := r.runner.paths.History()

	r.restore(restoreOf(3, shot, ofShot, false))
	r.expectHistory(before)

	if err := r.Supervisor.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	auto := restoreOf(4, data, ofData, true)
	if _, refused := errors.AsType[*mismatchError](r.runner.Fetch(t.Context(), auto, quiet)); !refused {
		t.Error("got the download of a data backup for an automatic restore, want a refusal")
	}
	if err := r.runner.Fetch(t.Context(), restoreOf(4, data, ofData, false), quiet); err != nil {
		t.Fatal(err)
	}
	if _, refused := errors.AsType[*mismatchError](r.runner.Replace(t.Context(), auto, quiet)); !refused {
		t.Error("got an automatic restore of a data backup, want a refusal")
	}
	unwarned := restoreOf(4, data, ofData, false)
	unwarned.KeepHistory = true
	if _, refused := errors.AsType[*mismatchError](r.runner.Replace(t.Context(), unwarned, quiet)); !refused {
		t.Error("got the restore of a data backup without consent, want a refusal")
	}
	r.expectHistory(before)

	forked := restoreOf(5, shot, ofShot, false)
	forked.ReplaceHistory = true // by the member, because of its report
	forked.KeepHistory = true
	if err := r.runner.Fetch(t.Context(), forked, quiet); err != nil {
		t.Fatal(err)
	}
	if err := r.runner.Replace(t.Context(), forked, quiet); err == nil || !strings.Contains(err.Error(), "another fork") {
		t.Errorf("got %v, want a forked node to keep its logs without consent", err)
	}
	r.expectHistory(before)

	whole := restoreOf(5, shot, ofShot, false)
	whole.ReplaceHistory = true
	r.restore(whole)
	if got := r.logsAside(); len(got) < 3 {
		t.Errorf("got %q set aside, want the block log and the state history", got)
	}
}

func TestBootstrapOfANodeWithHistory(t *testing.T) {
	t.Parallel()
	r, early := withHistory(t)
	fitting := r.snapshotElsewhere()
	r.End()
	before := r.runner.paths.History()

	r.deleteData("state")
	nameless := filepath.Join(t.TempDir(), "today.bin") // the stand-in's snapshots do not tell their block: nodeos judges
	r.copyFile(early, nameless)
	r.Cfg.Bootstrap = config.Bootstrap{Snapshot: nameless}
	if err := r.OpenHome(); err != nil {
		t.Fatal(err)
	}
	r.RunNode()
	if got := r.waitsForSnapshot(); !got.Bootstrap {
		t.Errorf("got the report %+v, want it to blame the bootstrap", got)
	}
	r.expectHistory(before)

	next := *r.Cfg
	next.Bootstrap.Snapshot = fitting
	r.updater.Configure(&next)
	r.grow(r.comesBack(0).HeadNum)
	r.expectHistory(before)
}

func TestATornStateHistoryIsRebuilt(t *testing.T) {
	t.Parallel()
	r, _ := withHistory(t)
	fitting := r.snapshotElsewhere()
	log := r.runner.paths.Data("state-history", "trace_history.log")
	size := noderig.Must[os.FileInfo](t)(os.Stat(log)).Size()
	r.grow(r.head(0).HeadNum)
	beyond := r.snapshotElsewhere()
	r.End()
	before := r.runner.paths.History()
	for _, file := range []string{fitting, beyond} {
		r.copyFile(file, filepath.Join(r.runner.paths.Layout().Snapshots, filepath.Base(file)))
	}
	if err := os.Truncate(log, size+12); err != nil {
		t.Fatal(err)
	}
	r.begins()
	pid := r.Supervisor.Status().PID
	r.Produce()
	r.comesBack(pid)
	if got := r.Supervisor.Status().LastExit; got.Cause != node.CauseTornHistory {
		t.Errorf("got the exit %s, want %s", got, node.CauseTornHistory)
	}
	r.grow(before.Fit.To)
	r.expectHistory(before)
}

func TestOnlyAnOperatorTakesANodeOffItsFork(t *testing.T) {
	t.Parallel()
	r, _ := withHistory(t)
	other := r.beside(t) // it makes other blocks from the same genesis
	other.Up()
	other.grow(r.runner.paths.History().Fit.From)
	shot := task(1, fsm.KindBackup, fsm.CopiesSnapshot, "20260101-000000-fork")
	of := other.backUp(shot)
	r.head(of.Head + 3)
	if err := r.Supervisor.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	before := r.runner.paths.History()

	auto := restoreOf(2, shot, of, true)
	if err := errors.Join(r.runner.Fetch(t.Context(), auto, quiet), r.runner.Replace(t.Context(), auto, quiet)); err == nil {
		t.Error("got an automatic restore of another fork, want an error")
	}
	if err := r.runner.Settle(t.Context(), auto, true); err != nil {
		t.Fatal(err)
	}
	r.expectHistory(before)

	r.restore(restoreOf(3, shot, of, false))
	if got := r.head(0); got.HeadID != of.HeadID {
		t.Errorf("got the head %s, want the snapshot's block %s", got.HeadID, of.HeadID)
	}
}
