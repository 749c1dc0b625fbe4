package nodedata

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/chain/nodefiles"
	"roundtable/config"
	"roundtable/internal/fsutil"
	"roundtable/test/kit"
)

// recorder is a Mover that records its renames, syncs and journals. Paths in the record are relative to the home.
type recorder struct {
	*Mover
	t      *testing.T
	home   string
	record strings.Builder
}

func newRecorder(t *testing.T) *recorder {
	t.Helper()
	r := &recorder{t: t, home: nodefiles.Resolve(t.TempDir())}
	c := config.Default()
	c.Manager.Home, c.Node.DataDir, c.Node.ConfigDir = r.home, r.home+"/data", r.home+"/config"
	var err error
	r.Mover, err = Open(Options{
		Paths:  Paths{Config: func() *config.Config { return c }},
		Log:    slog.New(slog.DiscardHandler),
		Now:    func() time.Time { return time.Unix(1_800_000_000, 0) },
		Rename: func(from, to string) error { r.note("rename", from, to); return os.Rename(from, to) },
		Sync:   func(path string) error { r.note("sync", path); return nil },
		Step:   r.noteStep,
	})
	r.must(err)
	return r
}

func (r *recorder) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *recorder) note(words ...string) {
	r.record.WriteString(strings.ReplaceAll(strings.Join(words, " "), r.home+"/", "") + "\n")
}

// noteStep records a step, and the journal if the step wrote it.
func (r *recorder) noteStep(op string) {
	r.note("step", op)
	if text, err := os.ReadFile(r.home + "/backup/swap.json"); err == nil && !strings.HasPrefix(op, "move ") {
		var journal bytes.Buffer
		r.must(json.Compact(&journal, text))
		r.note("journal", journal.String())
	}
}

// put creates files in the data folder.
func (r *recorder) put(names ...string) {
	r.t.Helper()
	for _, name := range names {
		kit.WriteFile(r.t, filepath.Join(r.home, "data", name), name)
	}
}

// TestOrderOfChanges pins the renames, syncs and journals of a restore, its rollback, and a rescue. Safety after a
// power loss depends on their order, and a newer release must be able to continue from each of these journals.
func TestOrderOfChanges(t *testing.T) {
	for _, name := range []string{"plain", "linked"} {
		t.Run(name, func(t *testing.T) {
			r := newRecorder(t)
			r.put("blocks/blocks.log", "state-history/trace_history.log", "finalizers/safety.dat")
			if name == "linked" {
				r.must(os.Symlink(kit.Mkdir(t, r.home, "disk"), r.home+"/data/state"))
			}
			r.put("state/shared_memory.bin", "restore/x/blocks/blocks.log", "restore/x/state/shared_memory.bin")
			r.must(r.Replace(7, "x", r.home+"/data/restore/x", "", ""))
			r.must(r.MarkUp())
			r.must(r.PutBack())

			tx := r.Lock()
			r.must(tx.Rescue("a snapshot", "new.bin", []string{"state"}, SuffixDirty))
			r.put("state/shared_memory.bin") // left by a start that failed
			r.must(tx.SwitchSnapshot("old.bin", []string{"new.bin"}))
			r.must(tx.StartOver())
			r.must(tx.Settle())
			tx.Unlock()

			r.note(append([]string{"left"}, slices.Sorted(maps.Keys(kit.FileTree(t, r.home)))...)...)
			if got, want := r.record.String(), kit.ReadFile(t, "testdata/"+name+".txt"); got != want {
				t.Errorf("got:\n%s\nwant:\n%s", got, want)
			}
		})
	}
}

func TestDeleteSnapshotDeletesNothingElse(t *testing.T) {
	r := newRecorder(t)
	for name, deleted := range map[string]bool{
		"snapshots/snapshot-01.bin":     true,
		"snapshots/local/bootstrap.bin": true,
		"snapshots/bootstrap.bin":       false,
		"state/shared_memory.bin":       false,
		"blocks/blocks.log":             false,
	} {
		r.put(name)
		path := r.paths.Data(name)
		if err := r.DeleteSnapshot(path); (err == nil) != deleted || fsutil.IsPresent(path) == deleted {
			t.Errorf("%s: error %v, exists %v", name, err, fsutil.IsPresent(path))
		}
	}
}

func TestOpenRefusesADamagedJournal(t *testing.T) {
	r := newRecorder(t)
	path := kit.WriteFile(t, r.swapPath(), "{")
	if _, err := Open(Options{Paths: r.paths}); err == nil || !strings.Contains(err.Error(), path) ||
		!fsutil.IsPresent(path) {
		t.Errorf("error %v, the journal exists: %v", err, fsutil.IsPresent(path))
	}
}

// TestFinalizersStayInALinkedFolder, even if nodeos creates them there only after the swap has begun.
func TestFinalizersStayInALinkedFolder(t *testing.T) {
	r := newRecorder(t)
	r.paths.Config().Node.Args = []string{"--finalizers-dir", "state/finalizers"}
	r.put("restore/x/state/shared_memory.bin")
	r.must(os.Symlink(kit.Mkdir(t, r.home, "disk"), r.paths.Data("state")))
	r.must(r.Replace(7, "x", r.paths.Data("restore/x"), "", ""))
	r.put("state/finalizers/safety.dat")
	r.must(r.PutBack())
	if !fsutil.IsPresent(r.paths.Data("state/finalizers/safety.dat")) {
		t.Errorf("the rollback moved safety.dat: %q", kit.FileNames(t, r.home))
	}
}

func TestARestoreEndsWhenItsDataIsDeleted(t *testing.T) {
	r := newRecorder(t)
	staging := r.paths.Data(StagingFolder, "b")
	snapshot := filepath.Join(staging, "snapshot.bin")
	r.must(os.MkdirAll(staging, 0o700))
	kit.WriteFile(t, snapshot, "state")
	r.must(r.Replace(7, "b", staging, snapshot, ""))
	r.must(r.MarkUp())
	for _, want := range []bool{true, false} {
		m, err := Open(Options{Paths: r.paths, Log: r.log, Now: r.now, Rename: r.rename, Sync: r.sync, Step: r.step})
		r.must(err)
		if _, unsettled := m.Unsettled(); unsettled != want {
			t.Errorf("unsettled is %v, want %v", unsettled, want)
		}
		r.must(os.RemoveAll(r.paths.Data()))
	}
}

func TestABootstrapRecordsWhetherThereWasData(t *testing.T) {
	for file, want := range map[string]bool{"state/shared_memory.bin": true, "state/.keep": false} {
		r := newRecorder(t)
		r.put(file)
		r.must(r.Replace(0, "a chain snapshot", "", "snapshot.bin", ""))
		if swap, _ := r.Unsettled(); swap.HadData != want {
			t.Errorf("with %s: got HadData %t, want %t", file, swap.HadData, want)
		}
	}
}

func TestARestoreOutlastsAMissingMount(t *testing.T) {
	r := newRecorder(t)
	r.put("restore/b/snapshot.bin")
	r.must(r.Replace(7, "b", r.paths.Data("restore/b"), r.paths.Data("restore/b/snapshot.bin"), ""))
	r.must(r.MarkUp())
	r.must(os.RemoveAll(r.paths.Data()))
	m, err := Open(Options{
		Paths: r.paths, Log: r.log, Now: r.now, Rename: r.rename, Sync: r.sync, Step: r.step,
		MissingMount: func() string { return "/disk is not mounted" },
	})
	r.must(err)
	if _, unsettled := m.Unsettled(); !unsettled {
		t.Error("got a committed restore, want one that can still be rolled back")
	}
}

func TestARollbackWaitsForUnreadablePreviousData(t *testing.T) {
	r := newRecorder(t)
	r.put("blocks/blocks.log", "restore/x/blocks/blocks.log")
	r.must(r.Replace(7, "x", r.paths.Data("restore/x"), "", ""))
	aside := r.swap.Aside
	r.must(os.Rename(aside, aside+".away"))
	r.must(os.Symlink(aside, aside)) // a loop, so that every access fails
	if err := r.PutBack(); err == nil {
		t.Fatal("the rollback succeeded without the previous data, want an error")
	}
	r.must(os.Remove(aside))
	r.must(os.Rename(aside+".away", aside))
	r.must(r.Settle())
	if got, want := kit.ReadFile(t, r.paths.Data("blocks/blocks.log")), "blocks/blocks.log"; got != want {
		t.Errorf("got the block log %q, want %q", got, want)
	}
}

func TestAnUnreadableFolderOfStridesIsNotTakenForAnEmptyOne(t *testing.T) {
	r := newRecorder(t)
	r.put("restore/x/blocks/blocks.log")
	staging := r.paths.Data("restore/x")
	r.must(r.ArrangeStrides(staging))
	retained := filepath.Join(staging, retainedFolder)
	r.must(os.Symlink(retained, retained)) // a loop, so that every access fails
	if err := r.ArrangeStrides(staging); err == nil {
		t.Error("the strides were arranged without those in the unreadable folder, want an error")
	}
}

func TestARescuedStateReturnsWithItsForkDatabase(t *testing.T) {
	const forkDB = "blocks/reversible/fork_db.dat"
	r := newRecorder(t)
	r.put("state/shared_memory.bin", forkDB)
	tx := r.Lock()
	defer tx.Unlock()
	r.must(tx.Rescue("a snapshot", "old.bin", []string{"state"}, SuffixState))
	kit.WriteFile(t, r.paths.Data(forkDB), "of the start that failed")
	r.must(tx.Revert())
	if got := kit.ReadFile(t, r.paths.Data(forkDB)); got != forkDB {
		t.Errorf("got the fork database %q, want %q", got, forkDB)
	}
}

func TestTheSnapshotOfARescueIsKeptUntilItsEnd(t *testing.T) {
	r := newRecorder(t)
	older := fmt.Sprintf("snapshots/local/snapshot-%08x%056d.bin", 10, 0)
	r.put(older, fmt.Sprintf("snapshots/local/snapshot-%08x%056d.bin", 20, 0))
	tx := r.Lock()
	err := tx.Rescue("a snapshot", r.paths.Data(older), []string{"state"}, SuffixDirty)
	tx.Unlock()
	r.must(err)
	for _, want := range []bool{true, false} {
		_, err := r.ReclaimSnapshots(r.paths.Data())
		r.must(err)
		if got := fsutil.IsPresent(r.paths.Data(older)); got != want {
			t.Errorf("the older snapshot exists: got %t, want %t", got, want)
		}
		r.must(r.Settle())
	}
}
