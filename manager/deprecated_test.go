package manager

import (
	"os"
	"path/filepath"
	"testing"
)

func TestDeprecatedLayOut(t *testing.T) {
	home := t.TempDir()
	if err := LayOut(home); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(home, "current")); err != nil {
		t.Error(err)
	}
}
