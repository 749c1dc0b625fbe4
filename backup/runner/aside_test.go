package runner

import (
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/backup/nodedata"
	"roundtable/internal/fsutil"
	"roundtable/node"
	"roundtable/node/local"
	"roundtable/node/update"
	"roundtable/test/noderig"
)

// dataFolder is a runner that works on files alone.
type dataFolder struct {
	*testRunner
	t *testing.T
}

func newDataFolder(t *testing.T, args ...string) dataFolder {
	t.Helper()
	c := noderig.Config(t.TempDir(), "/bin/true", "127.0.0.1:1", "127.0.0.1:2")
	c.Node.Args, c.Node.ConfigTemplate = args, ""
	o := update.Options{Alarm: func(_, _, _ string) {}, Log: slog.New(slog.DiscardHandler)}
	return dataFolder{noderig.Must[parts](t)(openParts(c, new(local.Node), o)).runner, t}
}

func (d dataFolder) must(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

func (d dataFolder) put(name, text string) {
	d.t.Helper()
	d.must(errors.Join(os.MkdirAll(filepath.Dir(d.paths.Data(name)), 0o755), os.WriteFile(d.paths.Data(name), []byte(text), 0o600)))
}

// putLog writes name.log and name.index with blocks of a chain, and returns the log.
func (d dataFolder) putLog(name, chain string, first, last uint32) string {
	d.t.Helper()
	le := binary.LittleEndian
	log, index := le.AppendUint32(le.AppendUint32(nil, 3), first), []byte(nil)
	for num := first; num <= last; num++ {
		at := uint64(len(log))
		log, index = le.AppendUint64(fmt.Appendf(log, "block %d of %s", num, chain), at), le.AppendUint64(index, at)
	}
	d.put(name+".log", string(log))
	d.put(name+".index", string(index))
	return string(log)
}

// has reports whether any file in the data folder, or one that is linked there, has a content.
func (d dataFolder) has(text string) bool {
	return slices.ContainsFunc(filesIn(filepath.Dir(d.paths.Data())), func(path string) bool {
		content, _ := os.ReadFile(path)
		return string(content) == text
	})
}

// expire runs everything that deletes former data, a day later and on a full disk.
func (d dataFolder) expire() {
	d.t.Helper()
	d.now = func() time.Time { return time.Now().Add(25 * time.Hour) }
	d.data.PruneExpired(d.t.Context())
	_, err := d.ReclaimAside(d.paths.Data())
	d.must(err)
}

// restoreSnapshot does to the files what the restore of a chain snapshot does.
func (d dataFolder) restoreSnapshot() {
	d.t.Helper()
	d.must(errors.Join(d.data.Replace(7, "snapshot", "", "snapshot.bin", ""), d.data.Settle()))
}

var failedFirstStart = node.Exit{Cause: node.CauseOtherBuild, Code: 254, Detail: "state database version pre-dates versioning"}

// TestStateHistoryOutlivesARestore, and so does everything else that no backup holds, wherever it is.
func TestStateHistoryOutlivesARestore(t *testing.T) {
	t.Parallel()
	for name, what := range map[string]string{
		"state-history/trace_history.log":                    "state history",
		"state-history/archive/chain_state_history-1-10.log": "state history",
		"blocks/ship/trace_history.log":                      "state history",
		"blocks/traces/trace_0000000000-0000010000.log":      "traces",
		"blocks/archive/blocks-1-1000.log":                   "blocks",
		"blocks/blocks-1-1000.log":                           "blocks",
		"blocks/blocks.log":                                  "blocks",
		"blocks/notes.txt":                                   "unknown files",
		"blocks/copy/shared_memory.bin":                      "unknown files",
	} {
		for _, linked := range []bool{false, true} {
			t.Run(fmt.Sprint(name, " linked=", linked), func(t *testing.T) {
				t.Parallel()
				d := newDataFolder(t)
				if top, _, _ := strings.Cut(name, "/"); linked {
					d.must(errors.Join(os.MkdirAll(d.paths.Data(), 0o755), os.Mkdir(d.paths.Data("..", "disk"), 0o755), os.Symlink("../disk", d.paths.Data(top))))
				}
				d.put(name, "the only copy")
				d.put("state/shared_memory.bin", "the state")
				d.restoreSnapshot()
				d.data.PruneExpired(t.Context())
				if k := d.Kept(); k.Folders != 1 || k.What != what || !d.has("the state") {
					t.Errorf("at once: %+v", k)
				}
				d.expire()
				if k := d.Kept(); !d.has("the only copy") || d.has("the state") || k.Folders != 1 {
					t.Fatalf("a day later: %+v, files %v", k, filesIn(d.paths.Data()))
				}
				d.must(os.RemoveAll(d.Kept().Dir))
				if d.data.PruneExpired(t.Context()); d.Kept() != (Kept{}) {
					t.Errorf("after its removal: %+v", d.Kept())
				}
			})
		}
	}
}

// TestFormerBlocks are deleted only if the node has the same ones again.
func TestFormerBlocks(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		chain        string
		first, last  uint32
		alert, stays bool // at once; a day later
	}{
		"the same and more":      {"a", 1, 30, false, false},
		"not caught up":          {"a", 1, 10, false, true},
		"from a later block":     {"a", 15, 30, true, true},
		"those of another chain": {"b", 1, 30, true, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDataFolder(t)
			former := d.putLog("blocks/blocks", "a", 1, 20)
			d.restoreSnapshot()
			d.putLog("blocks/blocks", tc.chain, tc.first, tc.last)
			if d.data.PruneExpired(t.Context()); d.Kept().Folders > 0 != tc.alert {
				t.Errorf("at once: %+v", d.Kept())
			}
			if d.expire(); d.has(former) != tc.stays || d.Kept().Folders > 0 != tc.stays {
				t.Errorf("a day later: %+v, files %v", d.Kept(), filesIn(d.paths.Data()))
			}
		})
	}
}

func TestAShortLogStaysUntilTheNodeHasPassedIt(t *testing.T) {
	t.Parallel()
	for last, wantKept := range map[uint32]bool{19: true, 20: false} {
		d := newDataFolder(t, "--block-log-retain-blocks", "100")
		former := d.putLog("blocks/blocks", "a", 10, 20)
		d.restoreSnapshot()
		d.putLog("blocks/blocks", "a", 15, last)
		if d.expire(); d.has(former) != wantKept {
			t.Errorf("with the node at block %d: got the former log kept: %t, want %t", last, !wantKept, wantKept)
		}
	}
}

func TestThePreviewRefusesBlocksWithoutAStateOrASource(t *testing.T) {
	t.Parallel()
	d := newDataFolder(t)
	d.putLog("blocks/blocks", "a", 10, 20)
	got, err := PreviewOrigin(d.paths.Config(), node.Setup{DataDir: d.paths.Data()})
	if want := "has blocks but no state"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got the source %q and the error %v, want an error with %q", got.Text, err, want)
	}
}

// TestBlockLogWithoutIndexIsKept: a first start has failed, and the operator copies a block log in without its index.
func TestBlockLogWithoutIndexIsKept(t *testing.T) {
	t.Parallel()
	for name, fail := range map[string]func(dataFolder){
		"a rescue": func(d dataFolder) { d.Rescue(failedFirstStart) },
		"the next start from the genesis": func(d dataFolder) {
			d.editSwap(t, func(s *nodedata.Swap) { s.State, s.Genesis = nodedata.InPlace, "genesis.json" })
			_, err := d.starter.launchArgs()
			d.must(err)
		},
	} {
		for _, index := range []string{"", "\x08\x00\x00\x00\x00\x00\x00\x00"} { // none, or that of the failed start
			d := newDataFolder(t)
			d.put("state/shared_memory.bin", "never loads")
			log := d.putLog("blocks/blocks", "a", 1, 20)
			d.put("blocks/blocks.index", index)
			fail(d)
			d.must(d.data.Settle())
			d.expire()
			if there, _ := os.ReadFile(d.paths.Data("blocks", "blocks.log")); string(there) != log {
				t.Errorf("%s, index %q: the block log is not in its place", name, index)
			}
		}
	}
}

// TestCopiedDataOutlivesAFailingBootstrap: neither the next attempt nor the way back deletes what an operator put there.
func TestCopiedDataOutlivesAFailingBootstrap(t *testing.T) {
	t.Parallel()
	for name, next := range map[string]func(dataFolder) error{
		"next attempt": func(d dataFolder) error { _, err := d.starter.launchArgs(); return err },
		"way back":     func(d dataFolder) error { return d.data.PutBack() },
	} {
		d := newDataFolder(t)
		d.must(d.data.Replace(0, "snapshot", "", "snapshot.bin", ""))
		log := d.putLog("blocks/blocks", "a", 1, 20)
		d.put("state-history/trace_history.log", "history")
		d.put("state/shared_memory.bin", "unfinished")
		d.must(errors.Join(next(d), d.data.Settle()))
		if d.expire(); !d.has(log) || !d.has("history") || d.has("unfinished") || d.Kept().Folders == 0 {
			t.Errorf("%s: %+v, files %v", name, d.Kept(), filesIn(d.paths.Data()))
		}
	}
}

// TestRescueMovesOnlyTheState, also if options put other things into its folder.
func TestRescueMovesOnlyTheState(t *testing.T) {
	t.Parallel()
	for _, dir := range []string{"state", "."} {
		d := newDataFolder(t, "--state-dir", dir, "--finalizers-dir", filepath.Join(dir, "finalizers"))
		others := []string{"finalizers/safety.dat", "traces/trace_1-2.log", "notes"}
		for _, name := range append(others, "shared_memory.bin") {
			d.put(filepath.Join(dir, name), name)
		}
		d.putLog("blocks/blocks", "a", 1, 20)
		d.put(fmt.Sprintf("snapshots/snapshot-%08x%056d.bin", 10, 0), "snapshot")
		if again, _ := d.Rescue(node.Exit{Cause: node.CauseDirty, Code: 2}); !again {
			t.Fatalf("state-dir %s: no rescue", dir)
		}
		_, err := d.starter.launchArgs()
		d.must(errors.Join(err, d.data.Settle()))
		d.expire()
		for _, name := range others {
			if !fsutil.IsPresent(d.paths.Data(dir, name)) {
				t.Errorf("state-dir %s: %s has moved", dir, name)
			}
		}
		if d.has("shared_memory.bin") ||
			!fsutil.IsPresent(d.paths.Data("blocks", "blocks.log")) || d.Kept().Folders > 0 {
			t.Errorf("state-dir %s: files %v", dir, filesIn(d.paths.Data()))
		}
	}
}

// TestRepeatedlyFailingFirstStart: each failure leaves a state that cannot be loaded, and each is cleared.
func TestRepeatedlyFailingFirstStart(t *testing.T) {
	t.Parallel()
	d := newDataFolder(t)
	noIndex := node.Exit{Cause: node.CauseCorruptState, Code: 254,
		Detail: "unable to find index for eosio::chain::database_header_object in read only database"}
	for n, exit := range []node.Exit{failedFirstStart, failedFirstStart, noIndex} {
		d.put("state/shared_memory.bin", "never loads")
		if again, _ := d.Rescue(exit); !again || fsutil.IsPresent(d.paths.Data("state", "shared_memory.bin")) {
			t.Fatalf("failure %d is not cleared", n+1)
		}
	}
}

func TestADirtyStateWithoutBlocksIsNoData(t *testing.T) {
	t.Parallel()
	genesis := []string{"--genesis-json", "genesis.json"}
	for name, c := range map[string]struct {
		args      []string
		settings  []string
		lastBlock uint32
		want      bool
	}{
		"no block":              {args: genesis, want: true},
		"blocks":                {args: genesis, lastBlock: 20},
		"nothing to begin with": {},
		"it keeps no block log": {args: genesis, settings: []string{"--block-log-retain-blocks=0"}},
	} {
		d := newDataFolder(t, c.settings...)
		_, oneOffArgs := splitOneOffs(c.args)
		d.starter.rememberOneOffs(oneOffArgs)
		d.put("state/shared_memory.bin", "dirty")
		if c.lastBlock != 0 {
			d.putLog("blocks/blocks", "a", 5, c.lastBlock)
		}
		again, _ := d.Rescue(node.Exit{Cause: node.CauseDirty, Code: 2})
		if cleared := !fsutil.IsPresent(d.paths.Data("state", "shared_memory.bin")); again != c.want || cleared != c.want {
			t.Errorf("%s: got restart = %t and cleared = %t, want %t", name, again, cleared, c.want)
		}
	}
}

func TestADirtyStateStaysIfTheSettingsAreUnknown(t *testing.T) {
	t.Parallel()
	d := newDataFolder(t)
	d.starter.paths.Setup = func() node.Setup { return node.Setup{} }
	_, oneOffArgs := splitOneOffs([]string{"--genesis-json", "genesis.json"})
	d.starter.rememberOneOffs(oneOffArgs)
	d.put("state/shared_memory.bin", "dirty")
	again, _ := d.Rescue(node.Exit{Cause: node.CauseDirty, Code: 2})
	kept := fsutil.IsPresent(d.paths.Data("state", "shared_memory.bin"))
	if again || !kept {
		t.Errorf("got restart = %t and kept = %t, want the node to stay down with its state", again, kept)
	}
}

// A node that keeps no block log has only its state, which another version may load with the same fork_db.dat.
func TestStartingAfreshKeepsAStateThatIsNotDirty(t *testing.T) {
	t.Parallel()
	d := newDataFolder(t)
	_, oneOffArgs := splitOneOffs([]string{"--genesis-json", "genesis.json"})
	d.starter.rememberOneOffs(oneOffArgs)
	d.put("state/shared_memory.bin", "clean")
	d.Rescue(node.Exit{Cause: node.CauseReplayRequired, Code: 254})
	d.data.PruneExpired(t.Context())
	kept, _ := filepath.Glob(d.paths.Data(nodedata.AsideFolder, "*", "state", "shared_memory.bin"))
	if len(kept) != 1 {
		t.Errorf("got the set-aside states %v, want one", kept)
	}
}

// TestOlderSnapshotForAnOlderNodeos: a snapshot of a newer format is skipped.
func TestOlderSnapshotForAnOlderNodeos(t *testing.T) {
	t.Parallel()
	d := newDataFolder(t)
	older := fmt.Sprintf("snapshots/local/snapshot-%08x%056d.bin", 5, 0)
	d.put(older, "version 6")
	d.put(fmt.Sprintf("snapshots/local/snapshot-%08x%056d.bin", 15, 0), "version 8")
	d.put("state/shared_memory.bin", "of the newer version")
	d.putLog("blocks/blocks", "a", 1, 20)
	d.Rescue(node.Exit{Cause: node.CauseOtherBuild, Code: 254})
	d.Rescue(node.Exit{Cause: node.CauseBadSnapshot, Code: 254})
	if args, err := d.starter.launchArgs(); err != nil || !slices.Equal(args, []string{"--snapshot", d.paths.Data(older)}) {
		t.Errorf("%q, %v", args, err)
	}
}
