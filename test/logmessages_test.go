package test

import (
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// TestReleasedLogMessages guards the log messages that the manual of a release named. Operators' filters and alerts
// match them, so they keep their wording even where the manual no longer lists them.
func TestReleasedLogMessages(t *testing.T) {
	released, err := os.ReadFile("testdata/released-log-messages.txt")
	if err != nil {
		t.Fatal(err)
	}
	var source strings.Builder
	err = filepath.WalkDir("..", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		code, err := os.ReadFile(path)
		source.Write(code)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(released)) {
		if message := strconv.Quote(strings.TrimSpace(line)); !strings.Contains(source.String(), message) {
			t.Errorf("the program no longer logs %s: restore that wording", message)
		}
	}
}
