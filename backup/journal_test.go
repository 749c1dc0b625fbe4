package backup

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"roundtable/test/kit"
)

// Opening a journal truncates it to its valid records, which would empty the target of a link.
func TestAJournalThatIsASymbolicLinkIsRefused(t *testing.T) {
	r := newRepository(nil, Options{Cache: t.TempDir()})
	target := kit.WriteFile(t, filepath.Join(t.TempDir(), "other"), "not a journal")
	if err := os.Symlink(target, r.journalPath("b1")); err != nil {
		t.Fatal(err)
	}
	if _, err := openCache(r.cache, r.journalPath("b1")); !errors.Is(err, syscall.ELOOP) {
		t.Errorf("got %v, want ELOOP", err)
	}
	j, _ := r.openJournal("b1")
	j.add(packRef{Number: 1}, nil)
	j.close()
	if got := kit.ReadFile(t, target); got != "not a journal" {
		t.Errorf("the link's target was changed to %q", got)
	}
}
