package drill

import (
	"os"
	"path/filepath"
	"testing"
)

func TestUnusedPathAvoidsTheFoldersOfEarlierDrills(t *testing.T) {
	path := filepath.Join(t.TempDir(), "handoff-roundtable-1.1")
	for _, want := range []string{path, path + "-2", path + "-3"} {
		got := unusedPath(path)
		if got != want {
			t.Fatalf("got %s, want %s", got, want)
		}
		if err := os.Mkdir(got, 0o700); err != nil {
			t.Fatal(err)
		}
	}
}
