package backup_test

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"roundtable/backup"
	"roundtable/backup/backuptest"
)

// rows returns data of which a half compresses away.
func rows(seed uint64, size int) []byte {
	const rowSize = 64
	b := noise(seed, size)
	for row := range slices.Chunk(b, rowSize) {
		clear(row[len(row)/2:])
	}
	return b
}

// withRowsAdded shifts all but the first bytes.
func withRowsAdded(content []byte) []byte {
	return slices.Concat(content[:100], noise(99, 333), content[100:])
}

// snapshotSource returns a folder with one file, which has a name of its own as a chain snapshot has.
func snapshotSource(t *testing.T, content []byte, bases ...string) backup.Source {
	t.Helper()
	dir := t.TempDir()
	write(t, filepath.Join(dir, fmt.Sprintf("snapshot-%d.bin", len(content))), content)
	return backup.Source{Dir: dir, Meta: meta("a"), Bases: bases, CutByContent: true}
}

func TestASnapshotStoresOnlyWhatChanged(t *testing.T) {
	plainAndEncrypted(t, func(t *testing.T, o backup.Options) {
		o.PackBytes = 1 << 20
		s := &backuptest.Memory{}
		r := open(t, s, o)
		content := slices.Concat(rows(1, 6<<20), make([]byte, 1<<20), rows(2, 6<<20))
		one := commitBackup(t, r, "one", snapshotSource(t, content))
		next := snapshotSource(t, slices.Delete(withRowsAdded(content), 9<<20, 9<<20+77), "one")
		next.Meta.Member = "another"
		two := commitBackup(t, r, "two", next)
		if two.Stored > one.Stored/10 {
			t.Errorf("the second snapshot stored %d bytes, want at most a tenth of the first's %d", two.Stored, one.Stored)
		}
		if two.Needs < one.Stored*9/10 || two.Needs > one.Stored+two.Stored {
			t.Errorf("the second snapshot needs %d bytes, want about the first's %d", two.Needs, one.Stored)
		}
		sweep(t, r, backup.Keep{Keep: []string{"two"}, Drop: []string{"one"}})
		r.SetPass(50)
		if err := r.Verify(t.Context(), "two", nil); err != nil {
			t.Fatal(err)
		}
		equal(t, tree(t, next.Dir), restored(t, r, "two"))
	})
}

func TestAScatteredChangeKeepsNoOldPack(t *testing.T) {
	r := open(t, &backuptest.Memory{}, backup.Options{Create: true})
	content := rows(1, 4<<20)
	commitBackup(t, r, "one", snapshotSource(t, content))
	next := snapshotSource(t, slices.Concat(content[:1<<20], rows(2, 3<<20)), "one")
	var last backup.Progress
	if _, err := r.Backup(t.Context(), "two", next, func(p backup.Progress) { last = p }); err != nil {
		t.Fatal(err)
	}
	if last.Total > int64(len(content)) {
		t.Errorf("the progress counts %d bytes of %d", last.Total, len(content))
	}
	if two := commitBackup(t, r, "two", next); len(two.Bases) > 0 {
		t.Errorf("a restore reads a pack of %v, for a quarter of it", two.Bases)
	}
	equal(t, tree(t, next.Dir), restored(t, r, "two"))
}

func TestBothWaysOfCuttingShareARepository(t *testing.T) {
	r := open(t, &backuptest.Memory{}, backup.Options{Create: true})
	var bases []string
	src := snapshotSource(t, rows(1, 2<<20))
	write(t, filepath.Join(src.Dir, "folder/empty"), nil)
	write(t, filepath.Join(src.Dir, "folder/one byte"), []byte{0})
	for i, isCut := range []bool{false, true, false, true} {
		id := fmt.Sprint("backup-", i)
		src.CutByContent = isCut
		src.Bases = bases
		commitBackup(t, r, id, src)
		equal(t, tree(t, src.Dir), restored(t, r, id))
		bases = slices.Insert(bases, 0, id)
	}
}

func TestASnapshotStoresALostPackAgain(t *testing.T) {
	s := &backuptest.Memory{}
	r := open(t, s, backup.Options{Create: true, PackBytes: 300 << 10})
	content := rows(1, 2<<20)
	commitBackup(t, r, "one", snapshotSource(t, content))
	s.Set("packs/one/00000002", nil)
	next := snapshotSource(t, withRowsAdded(content), "one")
	commitBackup(t, r, "two", next)
	equal(t, tree(t, next.Dir), restored(t, r, "two"))
}

func TestARestoreOfASnapshotResumes(t *testing.T) {
	r := open(t, &backuptest.Memory{}, backup.Options{Create: true, PackBytes: 300 << 10})
	src := snapshotSource(t, rows(1, 2<<20))
	commitBackup(t, r, "one", src)
	dir := restored(t, r, "one")
	overwrite(t, filepath.Join(dir, "snapshot-2097152.bin"), 1<<20+5, noise(2, 200<<10))
	if _, err := r.Restore(t.Context(), "one", dir, nil); err != nil {
		t.Fatal(err)
	}
	equal(t, tree(t, src.Dir), dir)
}

func TestSegmentsThatDoNotAddUpAreDamage(t *testing.T) {
	r := open(t, &backuptest.Memory{}, backup.Options{Create: true})
	src := snapshotSource(t, rows(1, 1<<20))
	write(t, filepath.Join(src.Dir, "tail"), rows(2, 1<<20))
	if _, err := r.Backup(t.Context(), "one", src, nil); err != nil {
		t.Fatal(err)
	}
	if err := r.CommitWithAByteMoved(t.Context(), "one"); err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(t.TempDir(), "restored")
	_, restoreErr := r.Restore(t.Context(), "one", dir, nil)
	for _, err := range []error{restoreErr, r.Verify(t.Context(), "one", nil)} {
		if _, ok := errors.AsType[*backup.Damage](err); !ok {
			t.Errorf("got %v, want damage", err)
		}
	}
	if written, _ := os.ReadDir(dir); len(written) > 0 {
		t.Errorf("the restore wrote %v", written)
	}
}

func TestProveFindsTheChainOfASnapshotThatIsCutByContent(t *testing.T) {
	section := func(name string, rows []byte) []byte {
		body := slices.Concat(make([]byte, 8), []byte("eosio::chain::"+name+"\x00"), rows)
		return append(binary.LittleEndian.AppendUint64(nil, uint64(len(body))), body...)
	}
	content := slices.Concat([]byte("\x50\x05\x51\x30\x01\x00\x00\x00"),
		section("chain_snapshot_header", []byte{8, 0, 0, 0}),
		section("account_object", rows(1, 1<<20)),
		section("global_property_object", append(rows(2, 400<<10), strings.Repeat("\xab", 32)...)))
	for chain, want := range map[string]error{"ab": nil, "cd": backup.ErrChain} {
		r := open(t, &backuptest.Memory{}, backup.Options{Create: true})
		src := snapshotSource(t, content)
		src.Meta = backup.Meta{Kind: "snapshot", ChainID: strings.Repeat(chain, 32)}
		commitBackup(t, r, "one", src)
		got := errors.New("no verdict")
		if err := r.Prove(t.Context(), []string{"one"}, func(_ string, _ backup.Info, err error) { got = err }); err != nil {
			t.Fatal(err)
		}
		if !errors.Is(got, want) {
			t.Errorf("chain %s: got %v, want %v", chain, got, want)
		}
	}
}
