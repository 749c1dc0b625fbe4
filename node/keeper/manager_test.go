package keeper

import (
	"os"
	"path/filepath"
	"testing"
)

func TestTheProgramIsFoundThroughAnyEntryOfPath(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	link := filepath.Join(dir, "roundtable")
	if err := os.Symlink(self, link); err != nil {
		t.Fatal(err)
	}
	t.Chdir(dir)
	defer func(name string) { os.Args[0] = name }(os.Args[0])
	os.Args[0] = "roundtable"
	for path, want := range map[string]string{"/nowhere:" + dir: link, "/nowhere:": link, ".": link, "/nowhere": self} {
		t.Setenv("PATH", path)
		if got, err := installedProgram(); got != want || err != nil {
			t.Errorf("PATH=%s: got %q, %v; want %q", path, got, err, want)
		}
	}
}
