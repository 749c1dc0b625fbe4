package runner

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"roundtable/backup/nodedata"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/test/kit"
)

func TestBlocksThatComeWithASnapshotAreKeptAndContinued(t *testing.T) {
	t.Parallel()
	first := producing(t)
	read := func(path string) []byte { return []byte(kit.ReadFile(t, path)) }
	first.head(3)
	inside := first.snapshotElsewhere()
	first.End()
	blocks := map[string][]byte{}
	for _, name := range []string{"blocks/blocks.log", "blocks/blocks.index"} {
		blocks["data/"+name] = read(filepath.Join(first.Cfg.Node.DataDir, name))
	}
	first.begins()
	first.Produce()
	first.head(first.head(0).HeadNum + 3)
	later := first.snapshotElsewhere()
	dirty := read(filepath.Join(first.Cfg.Node.DataDir, "state/shared_memory.bin"))
	first.End()

	open := func(t *testing.T, beside map[string][]byte, snapshot string) *rig {
		t.Helper()
		content := maps.Clone(blocks)
		maps.Copy(content, beside)
		r := first.beside(t)
		r.Cfg.Node.Args, _ = splitOneOffs(r.Cfg.Node.Args)
		r.Cfg.Bootstrap = config.Bootstrap{Archive: archiveFile(t, content), Snapshot: snapshot}
		return r
	}
	for name, c := range map[string]struct {
		beside   map[string][]byte
		snapshot string
	}{
		"compressed, at the top": {beside: map[string][]byte{"s.bin.gz": gzipped(t, read(inside))}},
		"with a later one":       {beside: map[string][]byte{"data/snapshots/a.bin": read(inside), "b.bin": read(later)}},
		"beside a dirty state":   {beside: map[string][]byte{"s.bin": read(inside), "data/state/shared_memory.bin": dirty}},
		"in its own key":         {snapshot: inside},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := open(t, c.beside, c.snapshot)
			r.begins()
			r.settled()
			r.awaitText("the node is up with a new state", r.Said)
			if got, err := r.runner.paths.Contents(); err != nil || got.First != 1 {
				t.Errorf("got a log from block %d and error %v, want block 1", got.First, err)
			}
			if want := filepath.Base(inside); !strings.Contains(r.Said(), want) {
				t.Errorf("got this log, want a start from %s:\n%s", want, r.Said())
			}
		})
	}
	refused := func(t *testing.T, r *rig, want string) {
		t.Helper()
		if err := r.OpenHome(); err != nil {
			t.Fatal(err)
		}
		r.updater.cluster.Store(fsm.New())
		r.RunNode()
		r.awaitAlarm(want)
		if got, err := r.runner.paths.Contents(); err != nil || !got.Empty() {
			t.Errorf("got %+v and error %v, want nothing installed", got, err)
		}
	}
	t.Run("a later one in its own key", func(t *testing.T) {
		t.Parallel()
		refused(t, open(t, nil, later), "does not continue its blocks 1 to")
	})
	t.Run("only a later one, for a node that keeps all blocks", func(t *testing.T) {
		t.Parallel()
		r := open(t, map[string][]byte{"s.bin": read(later)}, "")
		r.Cfg.Cluster.NoProducer = true
		refused(t, r, "full block log")
	})
	t.Run("a wrong checksum beside a snapshot", func(t *testing.T) {
		t.Parallel()
		r := open(t, nil, inside)
		r.Cfg.Bootstrap.SHA256 = sumOf(nil)
		refused(t, r, "has SHA-256")
	})
	t.Run("strides that the node would not read", func(t *testing.T) {
		t.Parallel()
		refused(t, open(t, map[string][]byte{"data/blocks/blocks-1-2.log": noise(100)}, ""), "blocks-log-stride")
	})
}

func TestASnapshotThatAnEarlierReleaseLeftStagedIsLoaded(t *testing.T) {
	for _, name := range []string{"snapshots/s.bin", "s.bin"} {
		r := fetcher(t, 1<<30)
		staging := r.paths.Data(nodedata.StagingFolder, bootstrapFolder)
		kit.WriteFile(t, filepath.Join(staging, name), snapshotAt(7, 6))
		kit.WriteFile(t, r.paths.Journal(bootstrapRecordFile), []byte("{}"))
		r.editSwap(t, func(s *nodedata.Swap) {
			*s = nodedata.Swap{
				Backup: "archive pack.tar", State: nodedata.InPlace, Staging: staging,
				Aside: r.paths.Data(nodedata.AsideFolder, "earlier"),
			}
		})
		want := r.paths.Data("snapshots", "s.bin")
		if args, err := r.starter.launchArgs(); err != nil || !slices.Equal(args, []string{"--snapshot", want}) {
			t.Errorf("%s: got %q and error %v, want a start from %s", name, args, err, want)
		}
	}
}
