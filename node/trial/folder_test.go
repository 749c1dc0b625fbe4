package trial

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/test/kit"
)

// noexecDir returns a folder on a file system that is mounted noexec.
func noexecDir(t *testing.T) string {
	dir := t.TempDir()
	if err := unix.Mount("none", dir, "tmpfs", unix.MS_NOEXEC, ""); err != nil {
		t.Skip("only root can mount")
	}
	t.Cleanup(func() { _ = unix.Unmount(dir, unix.MNT_DETACH) })
	return dir
}

func TestATrialAvoidsNoexec(t *testing.T) {
	home, tmp := t.TempDir(), noexecDir(t)
	t.Setenv("TMPDIR", tmp)
	for name, c := range map[string]struct {
		places []string
		want   string
	}{
		"the home":            {Places(home), home},
		"beside a new home":   {Places(filepath.Join(home, "new")), home},
		"nothing allows code": {[]string{filepath.Join(home, "missing"), tmp}, tmp},
	} {
		dir, err := MakeDir(c.places...)
		if err != nil || filepath.Dir(dir) != c.want {
			t.Errorf("%s: got %q, %v, want a folder in %s", name, dir, err, c.want)
		}
		if note := PlaceNote(dir); strings.Contains(note, tmp+" is mounted noexec") != (c.want == tmp) {
			t.Errorf("%s: got the note %q, want one only for %s", name, note, tmp)
		}
	}
}

func TestOnlyAbandonedTrialsAreRemoved(t *testing.T) {
	place := kit.Mkdir(t, filepath.Join(t.TempDir(), "disk[1]")) // a name, not a pattern
	longAgo := time.Now().Add(-2 * trialDirAbandonedAfter)
	stays := map[string]bool{trialDirPrefix + "killed": false, trialDirPrefix + "running": true, "other": true}
	for name := range stays {
		dir := filepath.Join(place, name)
		err := os.Mkdir(dir, 0o700)
		if err == nil && name != trialDirPrefix+"running" {
			err = os.Chtimes(dir, longAgo, longAgo)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if _, err := MakeDir(place); err != nil {
		t.Fatal(err)
	}
	for name, want := range stays {
		if _, err := os.Stat(filepath.Join(place, name)); (err == nil) != want {
			t.Errorf("%s: got %v, want it to exist: %t", name, err, want)
		}
	}
}
