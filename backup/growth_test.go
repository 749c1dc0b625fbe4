package backup_test

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"roundtable/backup"
	"roundtable/backup/backuptest"
)

// TestGrowth makes nightly backups of a state in which the same thirtieth always changes, plus a little of the rest.
// Neither the repository nor the data that a restore reads grows beyond twice the state's size.
func TestGrowth(t *testing.T) {
	const page, pages = 16 << 10, 1024
	dir := t.TempDir()
	path := filepath.Join(dir, "state/shared_memory.bin")
	write(t, path, noise(1, pages*page))
	s := &backuptest.Memory{}
	r := open(t, s, backup.Options{Create: true, PackBytes: 512 << 10})
	random := rand.New(rand.NewPCG(1, 2))
	var kept, dropped []string
	for night := range 100 {
		for i := range pages / 30 {
			overwrite(t, path, int64(i*30*page), noise(random.Uint64(), page))
		}
		for range 2 {
			overwrite(t, path, random.Int64N(pages)*page, noise(random.Uint64(), page))
		}
		id := fmt.Sprintf("night-%03d", night)
		src := backup.Source{Dir: dir, Meta: meta("a"), Bases: kept}
		src.Meta.Created = int64(night + 1)
		commitBackup(t, r, id, src)
		if kept = append([]string{id}, kept...); len(kept) > 3 {
			kept, dropped = kept[:3], append(dropped, kept[3])
			if _, err := r.Sweep(t.Context(), backup.Keep{Keep: kept, Drop: dropped}, nil); err != nil {
				t.Fatal(err)
			}
		}
	}
	stored, read := 0, atomic.Int64{}
	for _, name := range s.Names() {
		stored += len(s.Body(name))
	}
	s.Hook(func(operation, name string) error {
		if operation == "get" && strings.HasPrefix(name, "packs/") {
			read.Add(int64(len(s.Body(name))))
		}
		return nil
	})
	equal(t, tree(t, dir), restored(t, r, kept[0]))
	if stored > 2*pages*page || read.Load() > 2*pages*page {
		t.Errorf("of %d MiB: %d MiB are stored, a restore reads %d MiB", pages*page>>20, stored>>20, read.Load()>>20)
	}
	t.Logf("of %d MiB: %d MiB are stored, a restore reads %d MiB", pages*page>>20, stored>>20, read.Load()>>20)
}

// A file that only grows has a piece in every earlier backup, and a manifest may refer to only so many of them.
func TestABackupRefersToNoMoreBackupsThanAManifestMay(t *testing.T) {
	const page, pages = 16 << 10, backup.MaxOrigins + 1
	pieces := map[int64][]byte{}
	for i := range int64(pages) {
		pieces[i*page] = noise(uint64(i), 512)
	}
	dir := t.TempDir()
	path := filepath.Join(dir, "state/shared_memory.bin")
	sparse(t, path, pages*page, pieces)
	r := open(t, &backuptest.Memory{}, backup.Options{Create: true, PackBytes: 1})
	src := backup.Source{Dir: dir, Meta: meta("a")}
	if _, err := r.Backup(t.Context(), "last", src, nil); err != nil {
		t.Fatal(err)
	}
	if err := r.Scatter(t.Context(), "last"); err != nil {
		t.Fatal(err)
	}
	appendTo(t, path, noise(pages, page))
	src.Bases = []string{"last"}
	info := commitBackup(t, r, "next", src)
	if got := len(info.Bases); got == 0 || got > backup.MaxOrigins {
		t.Errorf("got a backup that refers to %d others, want 1 to %d", got, backup.MaxOrigins)
	}
}
