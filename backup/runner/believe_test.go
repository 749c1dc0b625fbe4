package runner

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/backup"
	"roundtable/backup/backuptest"
	"roundtable/backup/nodedata"
	"roundtable/cluster/operations"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/node"
	"roundtable/test/noderig"
)

// forged puts a backup of a folder into the rig's repository, as whoever can write there may, in the place of one that is there.
func (r *rig) forged(id, dir string, meta backup.Meta) {
	r.T.Helper()
	at := strings.TrimPrefix(r.Cfg.Backup.Repositories["main"].URL, "file://")
	for _, name := range []string{"manifests/", "packs/", "tables/"} {
		if err := os.RemoveAll(filepath.Join(at, name+id)); err != nil {
			r.T.Fatal(err)
		}
	}
	ctx := r.T.Context()
	e := noderig.Must[*backup.Repository](r.T)(backup.Open(ctx, backuptest.Folder(at), backup.Options{Create: true}))
	// The engine would compare the chain with that of the other backups.
	manifests := filepath.Join(at, "manifests")
	hidden := filepath.Join(r.T.TempDir(), "manifests")
	if err := errors.Join(os.MkdirAll(manifests, 0o700), os.Rename(manifests, hidden)); err != nil {
		r.T.Fatal(err)
	}
	if _, err := e.Backup(ctx, id, backup.Source{Dir: dir, Meta: meta}, nil); err != nil {
		r.T.Fatal(err)
	}
	if err := os.Rename(hidden, manifests); err != nil {
		r.T.Fatal(err)
	}
	if _, err := e.Commit(ctx, id); err != nil {
		r.T.Fatal(err)
	}
}

// contents is a folder with what a backup holds.
func (r *rig) contents(restore operations.BackupTask) string {
	r.T.Helper()
	if err := r.runner.Fetch(r.T.Context(), restore, quiet); err != nil {
		r.T.Fatal(err)
	}
	dir := filepath.Join(r.T.TempDir(), "contents")
	if err := errors.Join(os.Rename(r.runner.paths.Data(nodedata.StagingFolder, restore.Backup), dir), backup.Settle(dir)); err != nil {
		r.T.Fatal(err)
	}
	return dir
}

// TestAnExchangedBackup: the cluster's catalogue has the checksum of each manifest, and a backup that has another one by now is neither verified, restored,
// started with, nor referred to.
func TestAnExchangedBackup(t *testing.T) {
	t.Parallel()
	r := producing(t)
	r.head(5)
	ctx, v := t.Context(), r.runner
	of := r.backUp(task(1, fsm.KindBackup, fsm.CopiesData, dataID))
	s := fsm.New()
	s.Cluster.ChainID = of.ChainID
	s.Backups = map[string]fsm.Backup{dataID: {ID: dataID, Repository: "main", Copies: fsm.CopiesData, State: fsm.BackupDone, Of: of}}
	r.updater.cluster.Store(s)
	verify, restore := task(2, fsm.KindVerify, "", dataID), task(3, fsm.KindRestore, "", dataID)
	if _, err := v.Check(ctx, verify, quiet); err != nil {
		t.Fatal(err)
	}
	other := r.contents(task(5, fsm.KindRestore, "", dataID))
	r.File("state/code_cache.bin", "forged", other, "/")
	r.forged(dataID, other, backup.Meta{Kind: fsm.CopiesData, ChainID: of.ChainID, Member: "m1", Head: of.Head, Created: time.Now().UnixMilli()})
	starts := r.Supervisor.Status().Starts
	for name, use := range map[string]func() error{
		"verify":  func() error { _, err := v.Check(ctx, verify, quiet); return err },
		"restore": func() error { return v.Fetch(ctx, restore, quiet) },
		"bootstrap": func() error {
			_, _, err := v.starter.bootstrapBackup(ctx, dataID, false)
			return wrapDamaged(err)
		},
	} {
		if err := use(); !errors.Is(err, backup.ErrExchanged) || !errors.Is(err, operations.ErrDamaged) || !strings.Contains(err.Error(), "hint: somebody else has write access") {
			t.Errorf("%s: %v", name, err)
		}
	}
	if st := r.Supervisor.Status(); st.State != node.StateRunning || st.Starts != starts {
		t.Errorf("the node was touched: %s", st)
	}
	next := task(4, fsm.KindBackup, fsm.CopiesData, "next")
	next.Bases, next.Known = []string{dataID}, true
	r.backUp(next)
	info := noderig.Must[backup.Info](t)(v.backups.repos.info(ctx, "main", "next"))
	if len(info.Bases) != 0 || !strings.Contains(r.Said(), "code=exchanged") {
		t.Errorf("the next one refers to %q", info.Bases)
	}
}

// TestWhatAScanBelieves: a chain snapshot must be there, and be one that nodeos loads, of the chain and block that it is said to be of.
func TestWhatAScanBelieves(t *testing.T) {
	t.Parallel()
	r := producing(t)
	r.head(5)
	of := r.backUp(task(1, fsm.KindBackup, fsm.CopiesSnapshot, shotID))
	good := r.contents(task(2, fsm.KindRestore, "", shotID))
	seven := t.TempDir()
	r.File("snapshots/snapshot-"+of.HeadID+".bin", "7 bytes", seven, "/")
	meta := func(change func(*backup.Meta)) backup.Meta {
		m := backup.Meta{Kind: fsm.CopiesSnapshot, ChainID: of.ChainID, Member: "m1", Head: of.Head, HeadID: of.HeadID, Created: 1}
		change(&m)
		return m
	}
	other := strings.Repeat("ab", 32)
	r.forged("copied", good, meta(func(*backup.Meta) {}))
	r.forged("seven-bytes", seven, meta(func(*backup.Meta) {}))
	r.forged("misnamed", good, meta(func(m *backup.Meta) { m.HeadID = other }))
	r.forged("another-chain", good, meta(func(m *backup.Meta) { m.ChainID = other }))
	prove := func(id string) (fsm.Backup, error) {
		list := []fsm.Backup{{ID: id, Repository: "main"}}
		refused, err := r.runner.Prove(t.Context(), list, nil)
		if err != nil {
			t.Fatal(err)
		}
		return list[0], refused[0]
	}
	for id, want := range map[string]string{
		shotID: "", "copied": "", "seven-bytes": "nodeos would not load", "misnamed": "does not match the manifest", "another-chain": "does not belong to chain abab",
	} {
		b, err := prove(id)
		if want == "" && (err != nil || b.Of.Head != of.Head || b.Of.Manifest == "") || want != "" && (!errors.Is(err, operations.ErrUnproved) || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: %+v, %v", id, b, err)
		}
	}
	if err := os.RemoveAll(filepath.Join(strings.TrimPrefix(r.Cfg.Backup.Repositories["main"].URL, "file://"), "packs", shotID)); err != nil {
		t.Fatal(err)
	}
	if _, err := prove(shotID); !errors.Is(err, operations.ErrUnproved) {
		t.Errorf("without its packs: %v", err)
	}
}

// TestTheCatalogueKnowsTheLatest: what somebody has put into the repository is not the latest chain snapshot of a cluster that has made some.
func TestTheCatalogueKnowsTheLatest(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.repository("main", t.TempDir())
	v := r.filed()
	dir, chain := t.TempDir(), strings.Repeat("c1", 32)
	r.File("snapshots/snapshot.bin", "forged", dir, "/")
	r.forged("forged", dir, backup.Meta{Kind: fsm.CopiesSnapshot, ChainID: chain, Head: 999})
	s := fsm.New()
	s.Cluster.ChainID = chain
	r.updater.cluster.Store(s)
	if id, err := v.starter.latestSnapshotID(t.Context()); id != "" || err != nil {
		t.Errorf("of a cluster that has made none: %q, %v", id, err)
	}
	of := fsm.BackupContents{ChainID: chain, Head: 10, Manifest: chain}
	s.Backups = map[string]fsm.Backup{
		"a": {ID: "a", Repository: "main", Copies: fsm.CopiesSnapshot, State: fsm.BackupDone, Of: of},
		"b": {ID: "b", Repository: "main", Copies: fsm.CopiesData, State: fsm.BackupDone, Of: of},
	}
	if id, err := v.starter.latestSnapshotID(t.Context()); id != "a" || err != nil {
		t.Errorf("%q, %v", id, err)
	}
}

// TestTheRepositoryIsTriedFirst: a backup that could not be stored costs the node nothing.
func TestTheRepositoryIsTriedFirst(t *testing.T) {
	t.Parallel()
	r := producing(t)
	r.head(5)
	next := *r.Cfg
	next.Backup.Repositories = map[string]config.Repository{"main": {URL: "file:///nowhere/at/all"}}
	r.updater.Configure(&next)
	var steps []string
	r.runner.step = func(op string) { steps = append(steps, op) }
	for copies, begin := range map[string]func(context.Context, operations.BackupTask, func(int, string)) error{fsm.CopiesSnapshot: r.runner.Snapshot, fsm.CopiesData: r.runner.Prepare} {
		if err := begin(t.Context(), task(1, fsm.KindBackup, copies, "x-"+copies), quiet); err == nil || !strings.Contains(err.Error(), "does not exist") || len(steps) > 0 {
			t.Errorf("%s: %v, after %q", copies, err, slices.Clone(steps))
		}
	}
}
