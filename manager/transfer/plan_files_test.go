package transfer

import (
	"path/filepath"
	"testing"

	"roundtable/test/kit"
)

func TestImportKeepsEachKeyOfJoinedFiles(t *testing.T) {
	const first, second = "AGE-SECRET-KEY-1A\n", "AGE-SECRET-KEY-1B\n"
	file := kit.WriteFile(t, filepath.Join(t.TempDir(), "backup.key"), "\ufeff"+first+"\ufeff"+second)
	p := &Plan{hasBackups: func(string) bool { return true }}
	if got, err := p.withNeededKeys([]byte(first), file, "main"); err != nil || string(got) != first+second {
		t.Errorf("got %q and %v, want both keys", got, err)
	}
}
