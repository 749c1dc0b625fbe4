package runner

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/backup/nodedata"
	"roundtable/chain/snapshotfile"
	"roundtable/test/kit"
)

// TestReclaim: when the disk runs out, all but the newest local chain snapshot and all former data go; what an operator may miss stays.
func TestReclaim(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	runner := r.filed()
	put := func(path string) string {
		t.Helper()
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, make([]byte, 1000), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	shot := func(folder string, num int) string {
		return put(filepath.Join(folder, fmt.Sprintf("snapshot-%08x%056d.bin", num, 0)))
	}
	local := runner.paths.LocalFolder()
	old, older, newest := shot(local, 20), shot(local, 10), shot(local, 30)
	operators := shot(filepath.Dir(local), 5)
	former := put(runner.paths.Data(nodedata.AsideFolder, "20260101T000000Z-7", "state", "shared_memory.bin"))
	blocks := put(runner.paths.Data(nodedata.AsideFolder, "20260101T000000Z-"+nodedata.SuffixBlocks, "blocks", "blocks.log"))
	foreign := put(runner.paths.Data(nodedata.AsideFolder, "mine", "file"))

	for _, f := range []func(string) (string, error){runner.ReclaimSnapshots, runner.ReclaimAside} {
		if text, err := f("/proc"); text != "" || err != nil {
			t.Errorf("on another disk: %q, %v", text, err)
		}
	}
	if text, err := runner.ReclaimSnapshots(r.Cfg.Node.DataDir); err != nil || !strings.HasPrefix(text, "old chain snapshots, ") {
		t.Errorf("%q, %v", text, err)
	}
	if text, err := runner.ReclaimAside(r.Cfg.Node.DataDir); err != nil || !strings.Contains(text, "20260101T000000Z-7") {
		t.Errorf("%q, %v", text, err)
	}
	for _, f := range []func(string) (string, error){runner.ReclaimSnapshots, runner.ReclaimAside} {
		if text, err := f(r.Cfg.Node.DataDir); text != "" || err != nil {
			t.Errorf("once more: %q, %v", text, err)
		}
	}
	for path, want := range map[string]bool{old: false, older: false, newest: true, operators: true, former: false, blocks: true, foreign: true} {
		if _, err := os.Stat(path); (err == nil) != want {
			t.Errorf("%s is there: %v", path, err == nil)
		}
	}
}

func TestSnapshotsFromBeforeUpgradesAgeOut(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		days  int
		local byte // the version of a newer snapshot; 0: there is none
		tight bool
		back  bool // v1 was rolled back to v0, which writes an older format
		lost  bool // the link to the running version is missing
		want  []string
	}{
		"an unknown version":            {days: 40, back: true, lost: true, want: []string{"v0", "v1"}},
		"rolled back":                   {days: 40, back: true, want: []string{"v0", "v1"}},
		"rolled back, a tight disk":     {days: 5, tight: true, back: true, want: []string{"v0", "v1"}},
		"rolled back, a newer snapshot": {days: 40, local: 5, back: true},
		"recent":                        {days: 5, local: 6, want: []string{"v0", "v1"}},
		"recent, a tight disk":          {days: 5, tight: true, want: []string{"v1"}},
		"old":                           {days: 40, local: 6},
		"old, another format":           {days: 40, local: 8, want: []string{"v1"}},
		"old, no other":                 {days: 40, want: []string{"v1"}},
	} {
		runner := newRig(t).filed()
		file := fmt.Sprintf("snapshot-%08x%056d.bin", 9, 0)
		versions := []byte{6, 6}
		current := filepath.Join(runner.paths.Config().Manager.Home, "current")
		if c.back {
			versions[0] = 5
			if err := errors.Join(os.Remove(current), os.Symlink("versions/v0", current)); err != nil {
				t.Fatal(err)
			}
		}
		if c.lost {
			if err := os.Remove(current); err != nil {
				t.Fatal(err)
			}
		}
		for i, tag := range []string{"v0", "v1"} {
			dir, at := filepath.Join(runner.paths.UpgradeFolder(), tag), time.Now().AddDate(0, 0, i-c.days)
			kit.WriteFile(t, filepath.Join(dir, file), snapshotOfVersion(versions[i]))
			if err := os.Chtimes(dir, at, at); err != nil {
				t.Fatal(err)
			}
		}
		if c.local != 0 {
			kit.WriteFile(t, filepath.Join(runner.paths.LocalFolder(), file), snapshotOfVersion(c.local))
		}
		if runner.data.ExpireUpgradeSnapshots(); c.tight {
			if _, err := runner.ReclaimSnapshots(runner.paths.LocalFolder()); err != nil {
				t.Fatal(err)
			}
		}
		if got := nodedata.Subfolders(runner.paths.UpgradeFolder()); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// snapshotOfVersion returns a chain snapshot that has only its header.
func snapshotOfVersion(version byte) string {
	header := append(binary.LittleEndian.AppendUint64(nil, 1), "eosio::chain::chain_snapshot_header\x00"...)
	header = append(header, version, 0, 0, 0)
	start := binary.LittleEndian.AppendUint64([]byte(snapshotfile.Magic+"\x01\x00\x00\x00"), uint64(len(header)))
	return string(start) + string(header) + strings.Repeat("\xff", 8)
}
