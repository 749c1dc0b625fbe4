package node

import (
	"encoding/binary"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"roundtable/internal/durable"
)

func TestLayout(t *testing.T) {
	dir := t.TempDir()
	got := LayoutOf(dir, "/d", []string{"--blocks-dir", "b"}) // no config.ini
	if got.Blocks != "/d/b" || got.State != "/d/state" || got.Retained != "/d/b" || got.Archive != "" {
		t.Errorf("%+v", got)
	}
	if err := durable.Write(dir+"/config.ini", []byte("state-dir = /fast/state # x\nblocks-dir = other\nblocks-retained-dir = old\nblocks-archive-dir = /cold\n")); err != nil {
		t.Fatal(err)
	}
	got = LayoutOf(dir, "/d", []string{"--blocks-dir=/b", "-e", "--snapshots-dir"})
	want := Layout{Data: "/d", Blocks: "/b", Retained: "/b/old", Archive: "/cold", State: "/fast/state", Snapshots: "/d/snapshots", Finalizers: "/d/finalizers"}
	if got != want {
		t.Errorf("%+v", got)
	}
	if err := durable.Write(dir+"/config.ini", []byte("blocks-dir = \"blocks\" # as nodeos writes it\r\nstate-dir = \"/my disk/state\"\r\nsnapshots-dir = two words\n")); err != nil {
		t.Fatal(err)
	}
	if got = LayoutOf(dir, "/d", []string{"--snapshot", "/s.bin", "--finalizers=\"f f\""}); got.Blocks != "/d/blocks" || got.State != "/my disk/state" || got.Snapshots != "/d/snapshots" || got.Finalizers != "/d/f f" {
		t.Errorf("quoted: %+v", got)
	}
}

// put writes a file below the data directory.
func put(t *testing.T, l Layout, rel string, data []byte) {
	t.Helper()
	path := filepath.Join(l.Data, rel)
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, data, 0o600)); err != nil {
		t.Fatal(err)
	}
}

func logHeader(version, first uint32, tail ...byte) []byte {
	b := binary.LittleEndian.AppendUint32(nil, version)
	return append(append(binary.LittleEndian.AppendUint32(b, first), make([]byte, 40)...), tail...)
}

func TestContents(t *testing.T) {
	l := DefaultLayout(t.TempDir())
	c := must[Contents](t)(Holds(filepath.Join(l.Data, "none")))
	if !c.Empty() || c.Clean() || c.Replayable() {
		t.Errorf("%+v", c)
	}
	id := strings.Repeat("0", 7) + "a" + strings.Repeat("f", 56)
	put(t, l, "snapshots/snapshot-"+id+".bin", []byte("12345"))
	put(t, l, "snapshots/.pending-snapshot-"+id+".bin", nil)
	put(t, l, "snapshots/.incomplete-snapshot-"+id+".bin", nil)
	put(t, l, "snapshots/snapshot.bin", nil) // an operator's own file
	if c = must[Contents](t)(l.Holds()); !c.Empty() || len(c.Snapshots) != 1 || c.Snapshots[0].Num != 10 || c.Snapshots[0].Size != 5 || len(c.Leftovers) != 2 {
		t.Errorf("%+v", c)
	}

	put(t, l, "blocks/blocks.log", logHeader(3, 1))
	if c = must[Contents](t)(l.Holds()); !c.Log || c.Index || c.Replayable() || c.Last != 0 {
		t.Errorf("without an index: %+v", c)
	}
	put(t, l, "blocks/blocks.index", make([]byte, 80))
	if c = must[Contents](t)(l.Holds()); !c.Replayable() || c.First != 1 || c.Last != 10 || c.Empty() || c.Clean() {
		t.Errorf("%+v", c)
	}
	put(t, l, "state/shared_memory.bin", make([]byte, 100))
	put(t, l, "state/chain_head.dat", []byte("x"))
	if c = must[Contents](t)(l.Holds()); c.Clean() {
		t.Errorf("without fork_db.dat: %+v", c)
	}
	put(t, l, "blocks/reversible/fork_db.dat", []byte("x"))
	put(t, l, "finalizers/safety.dat", []byte("x"))
	if c = must[Contents](t)(l.Holds()); !c.Clean() || !c.Safety {
		t.Errorf("%+v", c)
	}

	// A log that starts later, one with earlier strides, a pruned one, an old one, and none at all.
	put(t, l, "blocks/blocks.log", logHeader(3, 101))
	if c = must[Contents](t)(l.Holds()); c.Replayable() || c.First != 101 || c.Last != 110 {
		t.Errorf("%+v", c)
	}
	for _, name := range []string{"blocks-51-100", "blocks-1-50"} {
		put(t, l, "blocks/"+name+".log", nil)
		put(t, l, "blocks/"+name+".index", nil)
	}
	put(t, l, "blocks/blocks-bad-tail-2026.log", nil)
	if c = must[Contents](t)(l.Holds()); !c.Replayable() || c.First != 1 || c.Last != 110 {
		t.Errorf("%+v", c)
	}
	_ = os.Remove(filepath.Join(l.Blocks, "blocks-51-100.log"))
	if c = must[Contents](t)(l.Holds()); c.Replayable() || c.First != 101 {
		t.Errorf("with a gap: %+v", c)
	}
	put(t, l, "blocks/blocks-51-100.log", nil)
	put(t, l, "blocks/blocks.index", nil) // the log has just been restarted
	if c = must[Contents](t)(l.Holds()); c.First != 1 || c.Last != 100 {
		t.Errorf("%+v", c)
	}
	put(t, l, "blocks/blocks.index", make([]byte, 80))
	files := must[[]DataFile](t)(l.Files())
	var names []string
	for _, f := range files {
		names = append(names, f.Name+" "+string(f.Kind))
	}
	if got := strings.Join(names, "\n"); got != `blocks/blocks-1-50.index immutable
blocks/blocks-1-50.log immutable
blocks/blocks-51-100.index immutable
blocks/blocks-51-100.log immutable
blocks/blocks.index appended
blocks/blocks.log appended
blocks/reversible/fork_db.dat changed
state/chain_head.dat changed
state/shared_memory.bin changed` {
		t.Error(got)
	}
	for _, name := range []string{"blocks-51-100", "blocks-1-50"} {
		_ = os.Remove(filepath.Join(l.Blocks, name+".log"))
	}
	put(t, l, "blocks/blocks.log", logHeader(1<<31|3, 1, 4, 0, 0, 0))
	if c = must[Contents](t)(l.Holds()); c.Replayable() || !c.Pruned || c.First != 7 || c.Last != 10 {
		t.Errorf("%+v", c)
	}
	if files = must[[]DataFile](t)(l.Files()); files[0].Kind != FileChanged {
		t.Error(files[0])
	}
	put(t, l, "blocks/blocks.log", logHeader(1, 77))
	if c = must[Contents](t)(l.Holds()); c.First != 1 {
		t.Errorf("%+v", c)
	}
	put(t, l, "blocks/blocks.log", []byte("no block log"))
	if c = must[Contents](t)(l.Holds()); c.Last != 0 || !c.Log {
		t.Errorf("%+v", c)
	}

	if dropped := must[[]string](t)(l.DropLeftovers()); len(dropped) != 2 {
		t.Error(dropped)
	}
	if c = must[Contents](t)(l.Holds()); len(c.Leftovers) != 0 || len(c.Snapshots) != 1 {
		t.Errorf("%+v", c)
	}
	put(t, l, "other", nil)
	if _, err := Holds(filepath.Join(l.Data, "other")); err == nil || errors.Is(err, fs.ErrNotExist) {
		t.Error("a file is no data directory", err)
	}
}

// FuzzReadLogHead: any blocks.log gives a consistent result.
func FuzzReadLogHead(f *testing.F) {
	f.Add(logHeader(3, 1), 10)
	f.Add(logHeader(1<<31|3, 1, 4, 0, 0, 0), 10)
	f.Add([]byte("no block log"), 0)
	f.Add(logHeader(3, 1<<32-1), 10)
	f.Add(logHeader(3, 0), 10)
	f.Fuzz(func(t *testing.T, log []byte, blocks int) {
		l := DefaultLayout(t.TempDir())
		put(t, l, "blocks/blocks.log", log)
		put(t, l, "blocks/blocks.index", make([]byte, 8*min(max(blocks, 0), 1000)))
		h, err := readLogHead(l.log())
		if n := h.last - h.first + 1; (h.last == 0) != (h.first == 0) || h.last < h.first || h.last != 0 && n > 1000 || err != nil && h != (logHead{}) {
			t.Errorf("%+v %v", h, err)
		}
	})
}

// TestOccupied: a process that writes to the blocks or holds nodeos' lock is detected; one that only reads, such as a backup, is not.
func TestOccupied(t *testing.T) {
	l := DefaultLayout(t.TempDir())
	put(t, l, "state/shared_memory.bin", nil)
	put(t, l, "blocks/blocks.log", nil)
	for role, file := range map[string]string{"": "", "reader": l.log(), "holder": l.log(), "locker": l.stateFile()} {
		t.Run(role, func(t *testing.T) {
			if role == "" {
				if err := l.checkUnused(); err != nil {
					t.Error(err)
				}
				return
			}
			other, end := occupy(t, role, file, nil)
			pid, held := lockHolderPID(l.stateFile())
			if held != (role == "locker") || held && pid != other {
				t.Error(pid, held)
			}
			if err := l.checkUnused(); errors.Is(err, ErrInUse) == (role == "reader") {
				t.Error(err)
			}
			end()
			if _, held := lockHolderPID(l.stateFile()); held {
				t.Error("the lock goes with its process")
			}
		})
	}
}

func TestABackupFindsRetainedBlocksBesideALinkedFolder(t *testing.T) {
	disk := Layout{Data: t.TempDir()}
	for _, name := range []string{
		"blocks/blocks.log", "blocks/blocks.index", "retained/blocks-1-100.log", "retained/blocks-1-100.index",
	} {
		put(t, disk, name, []byte("blocks"))
	}
	data := t.TempDir()
	if err := os.Symlink(filepath.Join(disk.Data, "blocks"), filepath.Join(data, "blocks")); err != nil {
		t.Fatal(err)
	}
	all := must[[]DataFile](t)(LayoutOf(data, data, []string{"--blocks-retained-dir=../retained"}).Files())
	if !slices.ContainsFunc(all, func(f DataFile) bool { return f.Name == "retained/blocks-1-100.log" }) {
		t.Errorf("got %+v, want the retained blocks among them", all)
	}
}
