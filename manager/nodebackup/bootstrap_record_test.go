package nodebackup

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"roundtable/config"
	"roundtable/fsm"
	"roundtable/manager/localnode"
	"roundtable/manager/nodebackup/internal/nodedata"
	"roundtable/node"
	"roundtable/test/files"
	"roundtable/test/noderig"
	"roundtable/test/poll"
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
	files.Write(t, filepath.Join(h.open().paths.Layout().State, "shared_memory.bin"), "state")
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

func (h *movableHome) write(name, text string) { files.Write(h.t, h.path(name), text) }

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
	return noderig.Must[*testRunner](h.t)(openTestRunner(new(localnode.Node), fixed{c: c}, nil, log)).starter
}

func (h *movableHome) label() string { return "chain snapshot " + redacted(h.path(h.snapshot)) }

func (h *movableHome) apply() {
	h.must(h.open().markBootstrapApplied(nodedata.Swap{Backup: h.label()}))
}

// applyWithoutMarks writes the record as earlier releases do.
func (h *movableHome) applyWithoutMarks() {
	h.write(h.home+"/backup/bootstrap.json", fmt.Sprintf(`{"applied": [%q]}`, h.label()))
}

func TestASourceIsNewOnlyWithAnotherNameAndContent(t *testing.T) {
	t.Parallel()
	const first = "home/snapshot.bin"
	for name, c := range map[string]struct {
		change     func(h *movableHome)
		isNew      bool
		needsMarks bool
	}{
		"unchanged":     {change: func(*movableHome) {}},
		"later content": {change: func(h *movableHome) { h.write(first, "later") }},
		"a moved home":  {change: (*movableHome).move},
		"a moved home, with later content": {change: func(h *movableHome) {
			h.write(first, "later")
			h.move()
		}},
		"a moved home, without the file": {change: func(h *movableHome) {
			h.must(os.Remove(h.path(first)))
			h.move()
		}},
		"a path through a link": {change: func(h *movableHome) {
			h.must(os.Symlink("home", h.path("link")))
			h.snapshot = "link/snapshot.bin"
		}},
		"a copy": {change: func(h *movableHome) {
			h.snapshot = "copy.bin"
			h.write(h.snapshot, "first")
		}},
		"a renamed file": {needsMarks: true, change: func(h *movableHome) {
			h.snapshot = "renamed.bin"
			h.rename(first, h.snapshot)
		}},
		"another file": {isNew: true, change: func(h *movableHome) {
			h.snapshot = "home/second.bin"
			h.write(h.snapshot, "second")
		}},
		"another file of the same name": {isNew: true, change: func(h *movableHome) {
			h.snapshot = "elsewhere/snapshot.bin"
			h.write(h.snapshot, "second")
		}},
		"another file that is missing": {isNew: true, change: func(h *movableHome) { h.snapshot = "home/second.bin" }},
	} {
		for _, record := range []string{"new", "old", "converted"} {
			if c.needsMarks && record == "old" {
				continue
			}
			t.Run(name+", "+record+" record", func(t *testing.T) {
				h := newMovableHome(t, first)
				h.write(first, "first")
				if record == "new" {
					h.apply()
				} else {
					h.applyWithoutMarks()
				}
				if record == "converted" {
					h.open().refreshBootstrapRecord()
				}
				c.change(h)
				s := h.open()
				if got := s.holdForBootstrap(); got != c.isNew {
					t.Errorf("got a bootstrap: %t, want %t", got, c.isNew)
				}

				s.refreshBootstrapRecord()
				var earlierRelease struct{ Applied []string }
				h.must(json.Unmarshal([]byte(files.Read(t, s.bootstrapPath())), &earlierRelease))
				if got := slices.Contains(earlierRelease.Applied, h.label()); got == c.isNew {
					t.Errorf("got the labels %q, want %q among them: %t", earlierRelease.Applied, h.label(), !c.isNew)
				}
			})
		}
	}
}

func TestAChangedQueryIsReportedAndKeepsTheData(t *testing.T) {
	t.Parallel()
	h := newMovableHome(t, "https://example.org/latest?key=first-secret")
	h.apply()
	for _, step := range []struct {
		query    string
		warnings int
	}{{"key=first-secret", 0}, {"key=second-secret", 1}, {"key=second-secret", 1}} {
		h.snapshot = "https://example.org/latest?" + step.query
		s := h.open()
		if s.holdForBootstrap() {
			t.Errorf("%s: got a bootstrap, want the node to keep its data", step.query)
		}
		s.refreshBootstrapRecord()
		if got := strings.Count(h.log.String(), "only the query"); got != step.warnings {
			t.Errorf("%s: got %d warnings, want %d", step.query, got, step.warnings)
		}
		if got := h.log.String() + files.Read(t, s.bootstrapPath()); strings.Contains(got, "secret") {
			t.Errorf("got this log and record, want them without the query:\n%s", got)
		}
	}
}

func TestUnreadableDataIsNoReasonForABootstrap(t *testing.T) {
	t.Parallel()
	h := newMovableHome(t, "home/snapshot.bin")
	h.apply()
	s := h.open()
	files.Write(t, s.paths.Layout().Blocks, "not a folder")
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
	unknownFormat := strings.Replace(files.Read(t, good), "SIMSNAP1", "SIMSNAP9", 1)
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
	r.Cfg.Bootstrap = config.Bootstrap{Snapshot: foreign}
	if err := r.OpenHome(); err != nil {
		t.Fatal(err)
	}
	r.updater.cluster.Store(state)
	r.RunNode()
	running := func() bool { return r.Supervisor.Status().State == node.StateRunning }
	poll.Value(t, noderig.Patience, "a start or a refusal", r.Alarms, func(alarms []string) bool {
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
	_, err := io.WriteString(w, files.Read(t, other.snapshotElsewhere()))
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	other.End()
	foreign := filepath.Join(t.TempDir(), "latest.bin.gz")
	files.Write(t, foreign, packed.String())

	r := producing(t)
	state := fsm.New()
	state.Cluster.ChainID = r.head(3).ChainID
	own := files.Read(t, r.snapshotElsewhere())
	r.End()
	earlier := r.runner.paths.BootSnapshot()
	files.Write(t, earlier, own)
	r.Cfg.Bootstrap = config.Bootstrap{Snapshot: foreign}
	if err := r.OpenHome(); err != nil {
		t.Fatal(err)
	}
	r.updater.cluster.Store(state)
	r.RunNode()
	poll.Value(t, noderig.Patience, "a refusal", r.Alarms, func(alarms []string) bool {
		return strings.Contains(strings.Join(alarms, "\n"), "another chain")
	})
	if files.Read(t, earlier) != own {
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
			if err := s.markBootstrapApplied(nodedata.Swap{Backup: sourceLabel(c.applied)}); err != nil {
				t.Fatal(err)
			}
			if got := s.holdForBootstrap(); got != c.isNew {
				t.Errorf("got a bootstrap: %t, want %t", got, c.isNew)
			}
		})
	}
}
