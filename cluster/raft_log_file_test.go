package cluster

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"roundtable/fsm"
)

// Each page is cut off, zeroed and overwritten in turn. Damage to a free page is harmless, so not every start fails.
func TestADamagedLogIsExplained(t *testing.T) {
	dir := raftFolder(t, true, slices.Repeat([]fsm.Command{alarm(strings.Repeat("x", 300))}, 30)...)
	path, page := filepath.Join(dir, raftFile), os.Getpagesize()
	sound, err := os.ReadFile(path)
	check(t, err)
	fill := func(from, to int, with byte) []byte {
		return slices.Concat(sound[:from], bytes.Repeat([]byte{with}, to-from), sound[to:])
	}
	for name, damage := range map[string]func(at int) []byte{
		"cut off":                      func(at int) []byte { return sound[:at] },
		"zeroed":                       func(at int) []byte { return fill(at, at+page, 0) },
		"overwritten after the header": func(at int) []byte { return fill(at+16, at+page, 0x5a) },
		"one sector zeroed":            func(at int) []byte { return fill(at+512, at+1024, 0) },
	} {
		refused := 0
		for at := 0; at < len(sound); at += page {
			check(t, os.Remove(path)) // a new file, since a panic in bbolt may keep its lock
			check(t, os.WriteFile(path, damage(at), 0o600))
			var explained *ConfigError
			switch err := MayStart(dir, false, []string{"peer:1"}); {
			case err == nil:
				continue
			case !errors.As(err, &explained) || !strings.Contains(explained.Message, "damaged"):
				t.Errorf("%s at byte %d: %v", name, at, err)
			}
			refused++
			if after, _ := os.ReadFile(path); !bytes.Equal(after, damage(at)) {
				t.Errorf("%s at byte %d: the file was changed", name, at)
			}
		}
		if refused == 0 {
			t.Errorf("%s: never noticed", name)
		}
	}
}

func TestLostSnapshotsAreExplained(t *testing.T) {
	for name, lose := range map[string]func(state string) error{
		"deleted": func(state string) error { return os.RemoveAll(filepath.Dir(state)) },
		"damaged": func(state string) error { return os.WriteFile(state, []byte("{}"), 0o600) },
	} {
		dir := raftFolder(t, true)
		db, err := openLog(dir, true)
		check(t, err)
		check(t, errors.Join(db.DeleteRange(1, 3), db.Close())) // the snapshot has these entries
		check(t, MayStart(dir, false, []string{"peer:1"}))

		states, err := filepath.Glob(filepath.Join(dir, "snapshots", "*", "state.bin"))
		check(t, err)
		check(t, lose(states[0]))
		if err := MayStart(dir, false, []string{"peer:1"}); err == nil || !strings.Contains(err.Error(), "is damaged") {
			t.Errorf("%s: got %v, want the advice for a damaged log", name, err)
		}
	}
}

func TestTheSizeOfALinkedRaftFolder(t *testing.T) {
	dir := t.TempDir()
	link := filepath.Join(t.TempDir(), "raft")
	check(t, os.WriteFile(filepath.Join(dir, raftFile), make([]byte, 5000), 0o600))
	check(t, os.Symlink(dir, link))
	if got := folderSize(link); got != 5000 {
		t.Errorf("got %d bytes, want 5000", got)
	}
}
