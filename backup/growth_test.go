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
