package runner

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"roundtable/test/kit"
)

func TestAFailedSnapshotGetsAnotherChance(t *testing.T) {
	path, now := kit.WriteFile(t, filepath.Join(t.TempDir(), "snapshot.bin"), "bad"), time.Now()
	var failed failedFiles
	for _, delay := range []time.Duration{time.Hour, 2 * time.Hour} {
		failed.add(now, []string{path})
		if before, after := failed.has(now.Add(delay-time.Second), path), failed.has(now.Add(delay), path); !before || after {
			t.Errorf("got skipped %t before and %t after %s, want true and false", before, after, delay)
		}
	}
	if err := os.Chtimes(path, now, now.Add(time.Minute)); err != nil || failed.has(now, path) {
		t.Errorf("a replaced file is still skipped (error %v)", err)
	}
}
