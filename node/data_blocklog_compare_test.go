package node

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// TestJoinNeverCutsMuch: an index that is far too short is no reason to cut the log down to it.
func TestJoinNeverCutsMuch(t *testing.T) {
	for name, tc := range map[string]struct{ blocks, size, torn int }{
		"a whole log":         {maxTailBlocks + 10, 20, 0},
		"a long log, cut off": {10, maxBlockSize / 4, 3},
	} {
		log, index := logHeader(3, 1), []byte(nil)
		for range tc.blocks {
			at := uint64(len(log))
			log = binary.LittleEndian.AppendUint64(append(log, make([]byte, tc.size)...), at)
			index = binary.LittleEndian.AppendUint64(index, at)
		}
		l := DefaultLayout(t.TempDir())
		put(t, l, "blocks/blocks.log", log[:len(log)-tc.torn])
		put(t, l, "blocks/blocks.index", index[:16])
		change, err := l.JoinBlockLog()
		if size := must[os.FileInfo](t)(os.Stat(l.log())).Size(); err != nil || size != int64(len(log)-tc.torn) {
			t.Errorf("%s: %q, %v", name, change, err)
		}
	}
}

// TestReplaySparesOtherFiles: nodeos would empty the state directory.
func TestReplaySparesOtherFiles(t *testing.T) {
	l := DefaultLayout(t.TempDir())
	put(t, l, "state/shared_memory.bin", nil)
	if args, err := l.protectForeignFiles([]string{replayFlag}); err != nil ||
		!slices.Equal(args, []string{replayFlag}) {
		t.Errorf("the state alone: %q, %v", args, err)
	}
	put(t, l, "state/traces/trace_1-2.log", nil)
	if _, err := l.protectForeignFiles([]string{hardReplayFlag}); err == nil {
		t.Error("a hard replay may delete the traces")
	}
	args, err := l.protectForeignFiles([]string{"-e", replayFlag})
	left, _ := filepath.Glob(filepath.Join(l.State, "*"))
	if err != nil || !slices.Equal(args, []string{"-e"}) || len(left) != 1 || filepath.Base(left[0]) != "traces" {
		t.Errorf("%q, %v; left: %q", args, err, left)
	}
}

// TestCleanStopOfLeap, which writes no chain_head.dat.
func TestCleanStopOfLeap(t *testing.T) {
	for header, clean := range map[string]bool{"EOSIODB3\x00": true, "EOSIODB3\x01": false, "CHAINB01\x00": false} {
		l := DefaultLayout(t.TempDir())
		put(t, l, "state/shared_memory.bin", []byte(header))
		put(t, l, "blocks/reversible/fork_db.dat", []byte("x"))
		if c := must[Contents](t)(l.Holds()); c.Clean() != clean {
			t.Errorf("%q: clean is %v", header, c.Clean())
		}
	}
}

func TestExitsThatOtherDataCures(t *testing.T) {
	for line, want := range map[string]Cause{
		"Unsupported version of chain snapshot: 8. Supported version must be between 2 and 6 inclusive.": CauseBadSnapshot,
		"unable to find index for eosio::chain::database_header_object in read only database":            CauseCorruptState,
	} {
		if cause, detail, _ := classify(254, 0, []string{line}); cause != want || detail != line {
			t.Errorf("%s: %s, %s", line, cause, detail)
		}
	}
}

func TestOptionsForOneStartInATemplate(t *testing.T) {
	for _, line := range []string{"snapshot = s.bin", "genesis-json = g.json", "delete-all-blocks = true"} {
		if _, err := Build(Settings{Template: line, HTTP: "127.0.0.1:8888"}); !IsConfigError(err) {
			t.Errorf("%s: %v", line, err)
		}
	}
}

func TestAnUnreadableLogIsNotSuperseded(t *testing.T) {
	log := filepath.Join(t.TempDir(), "blocks.log")
	if err := os.Symlink("/proc/self/mem", log); err != nil { // reading its start gives EIO
		t.Fatal(err)
	}
	if now, soon := DefaultLayout(t.TempDir()).Supersedes(log); now || soon {
		t.Errorf("got now: %t and soon: %t, want neither", now, soon)
	}
}
