package runner

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"roundtable/backup/nodedata"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/node"
	"roundtable/test/kit"
	"roundtable/test/noderig"
)

func TestANewMemberIsFilledIntoTheFoldersOfItsTemplate(t *testing.T) {
	t.Parallel()
	const split = "blocks-log-stride = 3\n"
	first := newBackupRig(t)
	first.Template(split)
	first.Up()
	first.Produce()
	first.head(8)
	made := first.backUp(task(1, fsm.KindBackup, fsm.CopiesData, dataID))
	first.End()
	for name, template := range map[string]string{
		"folders elsewhere":            fmt.Sprintf("blocks-dir = %s/blocks\nstate-dir = ../state\n", t.TempDir()),
		"strides inside blocks":        "blocks-retained-dir = retained\n",
		"strides beside a blocks disk": fmt.Sprintf("blocks-dir = %s/blocks\nblocks-retained-dir = ../old\n", t.TempDir()),
	} {
		t.Run(name, func(t *testing.T) {
			r := first.beside(t)
			r.Template(split + template)
			r.Cfg.Node.Args, _ = splitOneOffs(r.Cfg.Node.Args)
			r.Cfg.Bootstrap = config.Bootstrap{Backup: dataID}
			if err := r.OpenHome(); err != nil {
				t.Fatal(err)
			}
			r.updater.cluster.Store(fsm.New())
			r.RunNode()
			kit.AwaitValue(t, noderig.Patience, "a start or a refusal", r.Supervisor.Status, func(st node.Status) bool {
				return st.State == node.StateRunning || heldForData(st) || len(r.Alarms()) > 0
			})
			if st := r.Supervisor.Status(); st.State != node.StateRunning {
				t.Fatalf("got a node that is %s and the alarms %q, want a running one", st.State, r.Alarms())
			}
			c, err := r.Supervisor.Layout().Holds()
			if head := r.head(0).HeadNum; err != nil || head < made.Head || c.First != 1 {
				t.Errorf("got head %d and a log from block %d (%v), want %d and 1", head, c.First, err, made.Head)
			}
		})
	}
}

// The data folder is a link, which ".." leaves, and the blocks and the state are on another file system.
func TestANodeWithScatteredFoldersIsRestoredAndRebuilt(t *testing.T) {
	t.Parallel()
	r := newBackupRig(t)
	disk := filepath.Join(t.TempDir(), "disk")
	elsewhere(t, r.Cfg.Node.DataDir, false)
	elsewhere(t, disk, true)
	r.Template(fmt.Sprintf("blocks-dir = %[1]s/blocks\nstate-dir = %[1]s/state\nsnapshots-dir = ../snapshots\n"+
		"blocks-log-stride = 3\nblocks-retained-dir = ../strides\n", disk))
	expect := func(when string, head uint32) {
		t.Helper()
		c, err := r.Supervisor.Layout().Holds()
		if got := r.head(0).HeadNum; err != nil || got < head || c.First != 1 {
			t.Fatalf("%s: got head %d and a log from block %d (%v), want %d and 1", when, got, c.First, err, head)
		}
	}
	r.Up()
	r.Produce()
	r.head(8)
	data := r.backUp(task(1, fsm.KindBackup, fsm.CopiesData, dataID))
	r.Produce()
	r.head(data.Head + 4)
	shot := r.backUp(task(2, fsm.KindBackup, fsm.CopiesSnapshot, shotID))

	pid := r.Supervisor.Status().PID
	r.Supervisor.Kill()
	r.comesBack(pid)
	expect("after a crash", shot.Head)

	restore := task(3, fsm.KindRestore, "", dataID)
	if err := r.runner.Fetch(t.Context(), restore, quiet); err != nil {
		t.Fatal(err)
	}
	if err := r.runner.Replace(t.Context(), restore, quiet); err != nil {
		t.Fatal(err)
	}
	expect("after a restore", data.Head)
	if err := r.runner.Settle(t.Context(), restore, true); err != nil {
		t.Fatal(err)
	}
	expect("after its rollback", shot.Head)
}

func TestNewDataGoesWhereTheNodeLooksForIt(t *testing.T) {
	t.Parallel()
	const (
		stride        = "blocks-1-3.log"
		historyStride = "trace_history-1-3.log"
		trace         = "trace_0000000000-0000010000.log"
	)
	for name, c := range map[string]struct{ args, staged, want string }{
		"strides to a retained folder": {"--blocks-retained-dir old", "blocks/" + stride, "blocks/old/" + stride},
		"strides from one":             {"--blocks-log-stride 3", "retained/" + stride, "blocks/" + stride},
		"strides in an archive's":      {"--blocks-retained-dir old", "blocks/old/" + stride, "blocks/old/" + stride},
		"archived strides":             {"--blocks-retained-dir old", "blocks/archive/" + stride, "blocks/archive/" + stride},
		"history to a new folder": {
			"--state-history-dir ship", "state-history/trace_history.log", "ship/trace_history.log",
		},
		"history inside the blocks": {
			"--state-history-dir blocks/ship", "state-history/trace_history.log", "blocks/ship/trace_history.log",
		},
		"strides of the history": {
			"--state-history-retained-dir ../old", "state-history/retained/" + historyStride, "old/" + historyStride,
		},
		"traces":                  {"", "traces/" + trace, "traces/" + trace},
		"traces to another place": {"--trace-dir api", "traces/" + trace, "api/" + trace},
	} {
		for _, previous := range []string{"", "old"} {
			t.Run(name+" "+previous, func(t *testing.T) {
				d := newDataFolder(t, strings.Fields(c.args)...)
				if previous != "" {
					d.put(c.want, previous)
				}
				d.put("restore/x/blocks/blocks.log", "log")
				d.put("restore/x/"+c.staged, "new")
				content := func() string {
					text, err := os.ReadFile(d.paths.Data(c.want))
					if !errors.Is(err, os.ErrNotExist) {
						d.must(err)
					}
					return string(text)
				}
				d.must(d.data.Replace(7, "x", d.paths.Data(nodedata.StagingFolder, "x"), "", ""))
				if got := content(); got != "new" {
					t.Errorf("got %q in %s, want the new data; files: %q", got, c.want, kit.FileNames(t, d.paths.Data()))
				}
				d.must(d.data.PutBack())
				if got := content(); got != previous {
					t.Errorf("after a rollback: got %q in %s, want %q", got, c.want, previous)
				}
			})
		}
	}
}

func TestALinkToAnEmptyFolderHasNoFiles(t *testing.T) {
	dir := t.TempDir()
	kit.Mkdir(t, dir, "empty")
	kit.WriteFile(t, filepath.Join(dir, "filled", "blocks.log"), "blocks")
	for target, want := range map[string]bool{"empty": false, "missing": false, "filled": true} {
		link := filepath.Join(dir, "to-"+target)
		if err := os.Symlink(target, link); err != nil {
			t.Fatal(err)
		}
		if got := hasFiles(link); got != want {
			t.Errorf("a link to the %s folder: got %t, want %t", target, got, want)
		}
	}
}

// An archive from a host with the same layout has empty folders that the node has too, and that a swap leaves in place.
func TestAnEmptyFolderInNewDataDoesNotCollideWithTheNodes(t *testing.T) {
	t.Parallel()
	for _, folder := range []string{"lost+found", "retained"} {
		t.Run(folder, func(t *testing.T) {
			d := newDataFolder(t, "--blocks-retained-dir", "retained")
			d.put("blocks/blocks.log", "old")
			d.put("restore/x/blocks/blocks.log", "new")
			d.must(os.MkdirAll(d.paths.Data("blocks", folder), 0o755))
			d.must(os.MkdirAll(d.paths.Data("restore/x/blocks", folder), 0o755))
			d.must(d.data.Replace(7, "x", d.paths.Data(nodedata.StagingFolder, "x"), "", ""))
			if got := kit.ReadFile(t, d.paths.Data("blocks/blocks.log")); got != "new" {
				t.Errorf("got the log %q, want the new one", got)
			}
			d.must(d.data.PutBack())
			if got := kit.ReadFile(t, d.paths.Data("blocks/blocks.log")); got != "old" {
				t.Errorf("after a rollback: got the log %q, want the old one", got)
			}
		})
	}
}
