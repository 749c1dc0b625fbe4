package runner

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"roundtable/config"
	"roundtable/fsm"
	"roundtable/node"
	"roundtable/test/kit"
	"roundtable/test/noderig"
)

func (r *rig) makeLocalSnapshot() node.SnapshotFile {
	r.T.Helper()
	if err := r.runner.backups.makeSnapshot(r.T.Context()); err != nil {
		r.T.Fatal(err)
	}
	return r.runner.paths.LocalSnapshots()[0]
}

// deleteData deletes entries of the stopped node's data folder.
func (r *rig) deleteData(names ...string) {
	r.T.Helper()
	for _, name := range names {
		if err := os.RemoveAll(r.runner.paths.Data(name)); err != nil {
			r.T.Fatal(err)
		}
	}
}

// withShortLog is a producing node that has already dropped its first blocks.
func withShortLog(t *testing.T) *rig {
	t.Helper()
	r := newBackupRig(t)
	r.Template("blocks-log-stride = 2\nmax-retained-block-files = 1\nblocks-archive-dir = \"\"\n")
	r.begins()
	r.outrun(1)
	return r
}

// outrun produces until the block log no longer continues a block.
func (r *rig) outrun(block uint32) {
	r.T.Helper()
	r.Produce()
	kit.AwaitValue(r.T, noderig.Patience, "a log that begins later", r.nodeContents, func(c node.Contents) bool {
		return c.First > block+1
	})
}

func TestAShortLogIsSetAsideForAnOlderSnapshot(t *testing.T) {
	t.Parallel()
	r := withShortLog(t)
	r.awaitText("no chain snapshot", r.runner.RecoveryObstacle)
	snapshot := r.makeLocalSnapshot()
	r.outrun(snapshot.Num)
	if got := r.survey().recoveryBlocker(); got != "" {
		t.Errorf("got the obstacle %q, want none", got)
	}
	if got, err := PreviewRecovery(r.Cfg, time.Now()); !strings.Contains(got, "sets its block log aside") {
		t.Errorf("got the preview %q and the error %v, want the log to be set aside", got, err)
	}
	pid := r.Supervisor.Status().PID
	r.Supervisor.Kill()
	if got := r.comesBack(pid).HeadNum; got != snapshot.Num {
		t.Errorf("after a kill: got block %d, want %d", got, snapshot.Num)
	}
	r.outrun(snapshot.Num)
	r.End()
	r.deleteData("state")
	if got := r.begins().HeadNum; got != snapshot.Num {
		t.Errorf("after the loss of the state: got block %d, want %d", got, snapshot.Num)
	}
}

func TestDeletedDataComesBackFromTheNewestSnapshot(t *testing.T) {
	t.Parallel()
	var requests atomic.Int32
	var first string
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		requests.Add(1)
		http.ServeFile(w, req, first)
	}))
	t.Cleanup(provider.Close)
	r := fromSnapshot(t, func(r *rig) {
		first, r.Cfg.Bootstrap = r.Cfg.Bootstrap.Snapshot, config.Bootstrap{Snapshot: provider.URL + "/latest"}
	})
	own := r.makeLocalSnapshot()
	restart := func(situation string, wantDownload bool) {
		t.Helper()
		r.settled()
		r.End()
		r.deleteData("blocks", "state")
		requests.Store(0)
		if got, downloaded := r.begins().HeadNum, requests.Load() > 0; got != own.Num || downloaded != wantDownload {
			t.Errorf("%s: got block %d and download %t, want %d and %t", situation, got, downloaded, own.Num, wantDownload)
		}
	}
	restart("its own snapshot is recent", false)
	lastWeek := time.Now().AddDate(0, 0, -7)
	if err := os.Chtimes(own.Path, lastWeek, lastWeek); err != nil {
		t.Fatal(err)
	}
	restart("its own is old, and the provider's older", true)
	if err := os.Remove(first); err != nil {
		t.Fatal(err)
	}
	restart("the provider's is gone", true)
}

func TestANodeWithoutStateOrSnapshotAsksForARestore(t *testing.T) {
	t.Parallel()
	r := withShortLog(t)
	made := task(1, fsm.KindBackup, fsm.CopiesSnapshot, shotID)
	restore := restoreOf(2, made, r.backUp(made), true)
	if err := r.Supervisor.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	r.deleteData("state", "snapshots")
	r.OrderStart()
	r.awaitText("it has blocks but no state", func() string { return r.Supervisor.Status().Reason })

	s, record := fsm.New(), restore.Record
	record.State, record.Repository = fsm.BackupDone, made.Repository
	s.Cluster.ChainID, s.Backups = record.Of.ChainID, map[string]fsm.Backup{shotID: record}
	r.updater.cluster.Store(s)
	kit.Await(t, noderig.Patience, "the request for a restore", func() error {
		if _, wanted := r.runner.Dirty(); !wanted {
			return errors.New(r.Supervisor.Status().Reason)
		}
		return nil
	})
	r.restore(restore)
	if got := r.head(0).HeadNum; got < record.Of.Head {
		t.Errorf("got block %d, want at least %d", got, record.Of.Head)
	}
}

func TestBootstrapKeepsTheLogOfANodeThatLostItsState(t *testing.T) {
	t.Parallel()
	r := producing(t)
	snapshot := r.snapshotElsewhere()
	r.End()
	r.deleteData("state")
	r.Cfg.Bootstrap.Snapshot = snapshot
	r.begins()
	if got := r.nodeContents().First; got != 1 {
		t.Errorf("got a log from block %d, want it from block 1", got)
	}
}

func TestASnapshotOfAnotherChainIsSkipped(t *testing.T) {
	t.Parallel()
	r := producing(t)
	own := r.head(2).ChainID
	r.makeLocalSnapshot()
	for chain, want := range map[string]bool{own: true, strings.Repeat("ab", 32): false} {
		s := fsm.New()
		s.Cluster.ChainID = chain
		r.updater.cluster.Store(s)
		if got := r.runner.Restorable(); got != want {
			t.Errorf("in a cluster of chain %s: got restorable %t, want %t", chain, got, want)
		}
		if got := r.runner.HasSnapshot(); got != want {
			t.Errorf("in a cluster of chain %s: got a snapshot: %t, want %t", chain, got, want)
		}
	}
}

func TestASnapshotOfAnotherChainIsSetAsideWithoutARecord(t *testing.T) {
	t.Parallel()
	r := producing(t)
	r.head(2)
	r.makeLocalSnapshot()
	paths := r.runner.paths
	kit.WriteFile(t, filepath.Join(paths.LocalFolder(), "chain"), "")
	name := fmt.Sprintf("snapshot-%08x%056d.bin", 50, 0)
	newer := kit.WriteFile(t, filepath.Join(paths.Layout().Snapshots, name), "newer")
	if err := r.runner.data.KeepSnapshot(newer, strings.Repeat("ab", 32)); err != nil {
		t.Fatal(err)
	}
	if got := paths.LocalSnapshots(); len(got) != 1 || filepath.Base(got[0].Path) != name {
		t.Errorf("got %v, want only %s", got, name)
	}
}

func TestAReplacedGenesisComesBeforeTheOldSnapshots(t *testing.T) {
	t.Parallel()
	r := producing(t)
	oldChain := r.head(2).ChainID
	own := r.makeLocalSnapshot()
	r.End()
	r.deleteData("blocks", "state")
	if got := r.begins().HeadNum; got != own.Num {
		t.Errorf("with the same genesis: got block %d, want %d", got, own.Num)
	}
	r.settled()
	r.End()
	r.deleteData("blocks", "state")
	genesis := string(noderig.Must[[]byte](t)(os.ReadFile(r.Cfg.Manager.Home + "/genesis.json")))
	r.File("genesis.json", regexp.MustCompile(`"20\d\d-`).ReplaceAllString(genesis, `"2012-`), r.Cfg.Manager.Home)
	if got := r.begins().ChainID; got == oldChain {
		t.Errorf("with another genesis: got the old chain %s, want a new one", got)
	}
}

func TestAnOldSnapshotIsAnObstacle(t *testing.T) {
	t.Parallel()
	r := producing(t)
	r.head(2)
	r.makeLocalSnapshot()
	v := r.survey()
	const day = 172_800
	for _, c := range []struct {
		first, last uint32
		want        bool
	}{{day / 2, day, false}, {9 * day, 10 * day, true}, {1, 10 * day, false}, {1, 100 * day, true}} {
		v.logs.blocks.First, v.logs.blocks.Last = c.first, c.last
		if got := v.recoveryBlocker(); (got != "") != c.want {
			t.Errorf("with blocks %d to %d: got the obstacle %q, want one: %t", c.first, c.last, got, c.want)
		}
	}
}
