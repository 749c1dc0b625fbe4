package fakes

import (
	"maps"
	"path/filepath"
	"testing"

	"roundtable/internal/durable"
	"roundtable/test/kit"
)

func TestACutLosesWhatWasNotSynced(t *testing.T) {
	if err := CheckDiskSupport(); err != nil {
		t.Skip(err)
	}
	dir := kit.Mkdir(t, t.TempDir(), "home")
	kit.WriteFile(t, filepath.Join(dir, "old"), "from before the mount")
	d := MountDisk(t, dir)
	kit.WriteFile(t, filepath.Join(dir, "cached"), "never synced")
	d.must(durable.Write(filepath.Join(dir, "synced"), []byte("synced")))
	d.Cut()
	d.Restore()
	got := kit.FileTree(t, dir)
	maps.DeleteFunc(got, func(_, text string) bool { return text == "" })
	if want := map[string]string{"old": "from before the mount", "synced": "synced"}; !maps.Equal(got, want) {
		t.Errorf("got the files %q, want %q", got, want)
	}
}
