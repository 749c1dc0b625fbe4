package disk

import (
	"maps"
	"path/filepath"
	"testing"

	"roundtable/durable"
	"roundtable/test/files"
)

func TestACutLosesWhatWasNotSynced(t *testing.T) {
	if err := Check(); err != nil {
		t.Skip(err)
	}
	dir := files.Mkdir(t, t.TempDir(), "home")
	files.Write(t, filepath.Join(dir, "old"), "from before the mount")
	d := Mount(t, dir)
	files.Write(t, filepath.Join(dir, "cached"), "never synced")
	d.must(durable.Write(filepath.Join(dir, "synced"), []byte("synced")))
	d.Cut()
	d.Restore()
	got := files.Tree(t, dir)
	maps.DeleteFunc(got, func(_, text string) bool { return text == "" })
	if want := map[string]string{"old": "from before the mount", "synced": "synced"}; !maps.Equal(got, want) {
		t.Errorf("got the files %q, want %q", got, want)
	}
}
