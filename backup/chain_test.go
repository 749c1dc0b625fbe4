package backup_test

import (
	"errors"
	"testing"

	"roundtable/backup"
	"roundtable/backup/backuptest"
)

// TestAnotherChain: a repository with another chain's backups accepts none of this chain, even from a writer that names
// no bases.
func TestAnotherChain(t *testing.T) {
	store := &backuptest.Memory{}
	r := open(t, store, backup.Options{Create: true})
	dir := tiny(t)
	commitBackup(t, r, "one", backup.Source{Dir: dir, Meta: meta("a")})
	other := meta("a")
	other.ChainID = "beef"
	for _, bases := range [][]string{nil, {"one"}} {
		if _, err := r.Backup(t.Context(), "two", backup.Source{Dir: dir, Meta: other, Bases: bases}, nil); !errors.Is(err, backup.ErrChain) {
			t.Errorf("with bases %v: %v", bases, err)
		}
	}
	commitBackup(t, r, "three", backup.Source{Dir: dir, Meta: meta("b")})
}
