package runner

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"roundtable/config"
	"roundtable/fsm"
	"roundtable/node"
	"roundtable/node/local"
	"roundtable/test/kit"
	"roundtable/test/noderig"
)

// movableHome is a home whose node has a state. Its paths are relative to a folder that also has room for others.
type movableHome struct {
	t        *testing.T
	root     string
	home     string
	snapshot string // bootstrap.snapshot
	log      bytes.Buffer
}

func newMovableHome(t *testing.T, snapshot string) *movableHome {
	h := &movableHome{t: t, root: t.TempDir(), home: "home", snapshot: snapshot}
	kit.WriteFile(t, filepath.Join(h.open().paths.Layout().State, "shared_memory.bin"), "state")
	return h
}

func (h *movableHome) path(name string) string {
	if strings.Contains(name, "://") {
		return name
	}
	return filepath.Join(h.root, name)
}

func (h *movableHome) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

func (h *movableHome) write(name, text string) { kit.WriteFile(h.t, h.path(name), text) }

func (h *movableHome) rename(from, to string) { h.must(os.Rename(h.path(from), h.path(to))) }

// move moves the home, and the snapshot in it.
func (h *movableHome) move() {
	h.rename(h.home, "moved")
	h.snapshot = strings.Replace(h.snapshot, h.home, "moved", 1)
	h.home = "moved"
}

// open returns the starter of a manager that has just started.
func (h *movableHome) open() *starter {
	c := noderig.Config(h.path(h.home), "nodeos", "", "")
	c.Bootstrap = config.Bootstrap{Snapshot: h.path(h.snapshot)}
	log := slog.New(slog.NewTextHandler(&h.log, nil))
	return noderig.Must[*testRunner](h.t)(openTestRunner(new(local.Node), fixed{c: c}, nil, log)).starter
}

func (h *movableHome) label() string { return "chain snapshot " + redacted(h.path(h.snapshot)) }

func (h *movableHome) apply() {
	h.must(h.open().markBootstrapApplied(h.label()))
}

func TestNoSourceReplacesTheDataOfANodeWithAState(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(h *movableHome){
		"a moved home":   (*movableHome).move,
		"a missing file": func(h *movableHome) { h.snapshot = "home/second.bin" },
		"a mirror":       func(h *movableHome) { h.snapshot = "https://example.org/snapshot.bin?key=secret" },
		"another file": func(h *movableHome) {
			h.snapshot = "home/second.bin"
			h.write(h.snapshot, "second")
		},
	} {
		t.Run(name, func(t *testing.T) {
			h := newMovableHome(t, "home/snapshot.bin")
			h.write(h.snapshot, "first")
			h.apply()
			change(h)
			s := h.open()
			if s.holdForBootstrap() {
				t.Error("got a bootstrap, want the node to keep its data")
			}

			s.endNamedSource()
			s.endNamedSource()
			if got := h.log.String(); strings.Count(got, "roundtable backup restore --snapshot") != 1 {
				t.Errorf("got this log, want it to name the request that replaces data once:\n%s", got)
			}
			record, err := readBootstrapRecord(s.bootstrapPath())
			if err != nil || !slices.Contains(record.Applied, h.label()) {
				t.Errorf("got the labels %q and the error %v, want %q among them", record.Applied, err, h.label())
			}
			if got := h.log.String() + kit.ReadFile(t, s.bootstrapPath()); strings.Contains(got, "secret") {
				t.Errorf("got this log and record, want them without the query:\n%s", got)
			}
		})
	}
}

func TestASnapshotUnderAnotherURLKeepsTheFinalBlocks(t *testing.T) {
	t.Parallel()
	r := producing(t)
	snapshot := kit.ReadFile(t, r.snapshotElsewhere())
	serve := func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, snapshot) }
	server := httptest.NewServer(http.HandlerFunc(serve))
	t.Cleanup(server.Close)
	r.End()
	r.deleteData("state", "blocks")
	r.Cfg.Bootstrap = config.Bootstrap{Snapshot: server.URL + "/a/snapshot.bin"}
	first := r.begins().HeadNum
	r.grow(first + 6)
	final := r.head(0).LIBNum
	r.End()

	r.Cfg.Bootstrap.Snapshot = server.URL + "/b/snapshot.bin"
	if got := r.begins().HeadNum; final <= first || got < final {
		t.Errorf("got block %d, want at least the final block %d, which follows the snapshot's %d", got, final, first)
	}
}

func TestUnreadableDataIsNoReasonForABootstrap(t *testing.T) {
	t.Parallel()
	h := newMovableHome(t, "home/snapshot.bin")
	h.apply()
	s := h.open()
	kit.WriteFile(t, s.paths.Layout().Blocks, "not a folder")
	if s.holdForBootstrap() {
		t.Error("got a bootstrap, which stops the node, want none")
	}
}

func TestARestoreEndsTheSourceThatFailed(t *testing.T) {
	t.Parallel()
	first := producing(t)
	first.head(3)
	good := first.snapshotElsewhere()
	first.End()
	r := first.beside(t)
	r.Cfg.Node.Args, _ = splitOneOffs(r.Cfg.Node.Args)
	unknownFormat := strings.Replace(kit.ReadFile(t, good), "SIMSNAP1", "SIMSNAP9", 1)
	r.Cfg.Bootstrap = config.Bootstrap{Snapshot: r.File("first.bin", unknownFormat)}
	if err := r.OpenHome(); err != nil {
		t.Fatal(err)
	}
	r.updater.cluster.Store(fsm.New())
	r.RunNode()
	r.Until("a failed start", func() bool {
		exit := r.Supervisor.Status().LastExit
		return exit != nil && exit.Cause != node.CauseCannotStart
	})
	if err := r.restoreGiven(r.givenTask(1, good)); err != nil {
		t.Fatal(err)
	}
	r.settled()
	r.End()

	if r.filed().WantsBootstrap() {
		t.Error("at the manager's next start: got a bootstrap, want the node to keep the restored data")
	}
}

func TestASnapshotOfAnotherChainReplacesNoData(t *testing.T) {
	t.Parallel()
	other := producing(t)
	otherChain := other.head(3).ChainID
	foreign := other.snapshotElsewhere()
	other.End()
	r := producing(t)
	state := fsm.New()
	state.Cluster.ChainID = r.head(3).ChainID
	r.End()
	r.deleteData("state")
	r.Cfg.Bootstrap = config.Bootstrap{Snapshot: foreign}
	if err := r.OpenHome(); err != nil {
		t.Fatal(err)
	}
	r.updater.cluster.Store(state)
	r.RunNode()
	running := func() bool { return r.Supervisor.Status().State == node.StateRunning }
	kit.AwaitValue(t, noderig.Patience, "a start or a refusal", r.Alarms, func(alarms []string) bool {
		return running() || len(alarms) > 0
	})
	if got := strings.Join(r.Alarms(), "\n"); !strings.Contains(got, "another chain") || r.nodeContents().First != 1 {
		t.Fatalf("got the alarms %q and the data %+v, want a refusal and the node's own blocks", got, r.nodeContents())
	}

	r.deleteData("state", "blocks")
	r.Until("up", running)
	if got := r.head(0).ChainID; got != otherChain {
		t.Errorf("once the data is gone: got the chain %s, want %s", got, otherChain)
	}
}

func TestASnapshotOfAnotherChainKeepsTheEarlierDownload(t *testing.T) {
	t.Parallel()
	other := producing(t)
	other.head(3)
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err := io.WriteString(w, kit.ReadFile(t, other.snapshotElsewhere()))
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	other.End()
	foreign := filepath.Join(t.TempDir(), "latest.bin.gz")
	kit.WriteFile(t, foreign, packed.String())

	r := producing(t)
	state := fsm.New()
	state.Cluster.ChainID = r.head(3).ChainID
	own := kit.ReadFile(t, r.snapshotElsewhere())
	r.End()
	r.deleteData("state")
	earlier := r.runner.paths.BootSnapshot()
	kit.WriteFile(t, earlier, own)
	r.Cfg.Bootstrap = config.Bootstrap{Snapshot: foreign}
	if err := r.OpenHome(); err != nil {
		t.Fatal(err)
	}
	r.updater.cluster.Store(state)
	r.RunNode()
	kit.AwaitValue(t, noderig.Patience, "a refusal", r.Alarms, func(alarms []string) bool {
		return strings.Contains(strings.Join(alarms, "\n"), "another chain")
	})
	if kit.ReadFile(t, earlier) != own {
		t.Errorf("%s: got the other chain's snapshot, want the node's own", earlier)
	}
}

func TestABackupIDIsNotNewUnderTheOtherKey(t *testing.T) {
	t.Parallel()
	const id = "20260101-000001-shot"
	asBackup := config.Bootstrap{Backup: id}
	asSnapshot := config.Bootstrap{Snapshot: id}
	for name, c := range map[string]struct {
		applied, now config.Bootstrap
		isNew        bool
	}{
		"moved to backup":   {applied: asSnapshot, now: asBackup},
		"moved to snapshot": {applied: asBackup, now: asSnapshot},
		"another id":        {applied: asSnapshot, now: config.Bootstrap{Backup: "20260101-000002-more"}, isNew: true},
	} {
		t.Run(name, func(t *testing.T) {
			s := newMovableHome(t, "unused").open()
			s.cfg().Bootstrap = c.now
			if err := s.markBootstrapApplied(sourceLabel(c.applied)); err != nil {
				t.Fatal(err)
			}
			v, _ := s.survey()
			if got := v.hasNewSource(); got != c.isNew {
				t.Errorf("got a new source: %t, want %t", got, c.isNew)
			}
		})
	}
}
