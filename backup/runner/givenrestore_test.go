package runner

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"roundtable/backup/nodedata"
	"roundtable/cluster/operations"
	"roundtable/fsm"
	"roundtable/test/kit"
)

// givenTask is the restore of a snapshot in a file.
func (r *rig) givenTask(op uint64, path string) operations.BackupTask {
	r.T.Helper()
	t := operations.BackupTask{
		Operation: op, Kind: fsm.KindRestore, Task: fsm.Task{Given: true, KeepHistory: true, Backup: fmt.Sprint("g", op)},
	}
	if err := r.runner.RestoreStore().KeepSource(t.Backup, path, ""); err != nil {
		r.T.Fatal(err)
	}
	return t
}

func (r *rig) restoreGiven(t operations.BackupTask) error {
	ctx := r.T.Context()
	if err := r.runner.Fetch(ctx, t, quiet); err != nil {
		return err
	}
	err := r.runner.Replace(ctx, t, quiet)
	return errors.Join(err, r.runner.Settle(ctx, t, err != nil), r.runner.Forget(ctx, func(string) bool { return false }))
}

func TestAGivenSnapshotShortensAHistoryOnlyWithConsent(t *testing.T) {
	t.Parallel()
	r, early := withHistory(t)
	fitting := r.snapshotElsewhere()
	before, pid := r.runner.paths.History(), r.Supervisor.Status().PID
	err := r.restoreGiven(r.givenTask(1, early))
	if _, mismatch := errors.AsType[*mismatchError](err); !mismatch || r.Supervisor.Status().PID != pid {
		t.Fatalf("got %v and the process %d, want a misfit and still %d", err, r.Supervisor.Status().PID, pid)
	}
	if err := r.restoreGiven(r.givenTask(2, fitting)); err != nil {
		t.Fatal(err)
	}
	r.expectHistory(before)
	accepted := r.givenTask(3, early)
	accepted.KeepHistory = false
	if err := r.restoreGiven(accepted); err != nil || len(r.logsAside()) == 0 {
		t.Errorf("got %v and %q aside, want no error and the logs", err, r.logsAside())
	}
}

func TestAGivenSnapshotThatHidesItsChainIsRolledBack(t *testing.T) {
	t.Parallel()
	r := producing(t)
	path := r.snapshotElsewhere()
	kit.WriteFile(t, path, strings.Replace(kit.ReadFile(t, path), "global_property_object", "global_property_xxxxxx", 1))
	restore := r.givenTask(1, path)
	restore.ChainID = strings.Repeat("ab", 32)
	const want = "the snapshot belongs to another chain"
	if err := r.restoreGiven(restore); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
	r.head(2)
	if got := filesIn(r.runner.paths.Data(nodedata.AsideFolder)); len(got) > 0 {
		t.Errorf("got %q aside, want nothing", got)
	}
}

func TestAStateReturnsWithItsForkDatabase(t *testing.T) {
	const forkDB = "blocks/reversible/fork_db.dat"
	d := newDataFolder(t)
	d.put("state/shared_memory.bin", "state")
	d.put(forkDB, "former")
	d.must(errors.Join(d.data.ReplaceState(7, "g7", "", "given.bin"), os.Remove(d.paths.Data(forkDB)), d.data.PutBack()))
	if got := kit.ReadFile(t, d.paths.Data(forkDB)); got != "former" {
		t.Errorf("got %q, want the former fork database", got)
	}
}

func TestOnlyALogThatTheNodeWouldDiscardExpires(t *testing.T) {
	const split = "--blocks-log-stride=10 --max-retained-block-files="
	for args, wantKept := range map[string]bool{
		"":                                  true,
		"--block-log-retain-blocks=100":     false,
		"--block-log-retain-blocks=5":       true, // the log is from before that setting
		split + `1 --blocks-archive-dir=""`: false,
		split + `0 --blocks-archive-dir=""`: true,
		split + "1":                         true, // old strides are archived
	} {
		for _, suffix := range []string{nodedata.SuffixBlocks, "7"} {
			d := newDataFolder(t, strings.Fields(args)...)
			stride := d.putLog("blocks/blocks-21-30", "a", 21, 30)
			d.putLog("blocks/blocks", "a", 31, 35)
			tx := d.data.Lock()
			err := errors.Join(tx.Rescue("a snapshot", "snapshot.bin", nil, suffix), tx.Settle())
			tx.Unlock()
			d.must(err)
			d.data.PruneExpired(t.Context())
			warns, young := d.Kept().Folders > 0, d.has(stride)
			d.putLog("blocks/blocks", "a", 33, 40) // the node has caught up
			if d.expire(); warns != wantKept || !young || d.has(stride) != wantKept {
				t.Errorf("%q, %s: got a warning: %v, kept at first: %v, and after a day: %v; want %v, true and %[6]v",
					args, suffix, warns, young, d.has(stride), wantKept)
			}
		}
	}
}
