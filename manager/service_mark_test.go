package manager

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"roundtable/internal/durable"
)

func TestAFailedWriteOfTheSyncMarkIsRepeated(t *testing.T) {
	var logged strings.Builder
	w := &serviceWatcher{
		manager:  &manager{log: slog.New(slog.NewTextHandler(&logged, nil))},
		markFile: filepath.Join(t.TempDir(), syncMarkFile),
		chain:    "abc",
	}
	if err := os.Mkdir(w.markFile, 0o700); err != nil { // a file cannot replace a folder
		t.Fatal(err)
	}
	w.saveMark()
	w.saveMark()
	if warnings := strings.Count(logged.String(), "level=WARN"); warnings != 1 {
		t.Errorf("got %d warnings, want 1", warnings)
	}
	if err := os.Remove(w.markFile); err != nil {
		t.Fatal(err)
	}
	w.saveMark()
	if mark, _, err := durable.Load[syncMark](w.markFile); err != nil || mark.Chain != w.chain {
		t.Errorf("got %+v, %v, want the mark of chain %s", mark, err, w.chain)
	}
}
