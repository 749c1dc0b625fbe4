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

// TestAnotherChainBehindUnusableBackups: a backup that is damaged, gone or names no chain does not answer for the rest.
func TestAnotherChainBehindUnusableBackups(t *testing.T) {
	store := &backuptest.Memory{}
	r := open(t, store, backup.Options{Create: true})
	dir := tiny(t)
	nameless := meta("a")
	nameless.ChainID = ""
	for _, id := range []string{"a", "y"} {
		commitBackup(t, r, id+"-nameless", backup.Source{Dir: dir, Meta: nameless})
		if err := store.Put(t.Context(), "manifests/"+id+"-damaged", []byte("rot")); err != nil {
			t.Fatal(err)
		}
	}
	commitBackup(t, r, "m", backup.Source{Dir: dir, Meta: meta("a")})
	other := meta("a")
	other.ChainID = "beef"
	if err := r.Ready(t.Context(), other.ChainID); !errors.Is(err, backup.ErrChain) {
		t.Errorf("Ready: got %v, want ErrChain", err)
	}
	for id, bases := range map[string][]string{"none": nil, "damaged": {"a-damaged"}, "gone": {"gone"}} {
		_, err := r.Backup(t.Context(), "new-"+id, backup.Source{Dir: dir, Meta: other, Bases: bases}, nil)
		if !errors.Is(err, backup.ErrChain) {
			t.Errorf("with bases %v: got %v, want ErrChain", bases, err)
		}
	}
}
