package runner

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"roundtable/backup/nodedata"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/node/local"
	"roundtable/test/kit"
	"roundtable/test/noderig"
)

func TestARestoreIsRolledBackInAMovedHome(t *testing.T) {
	t.Parallel()
	for _, folder := range []string{"plain", "linked"} {
		t.Run(folder, func(t *testing.T) {
			h := newMovableHome(t, "home/snapshot.bin")
			s := h.open()
			if folder == "linked" {
				kit.Mkdir(t, s.paths.Data("../disk"))
				h.must(os.Symlink("../disk", s.paths.Data("blocks")))
			}
			kit.WriteFile(t, s.paths.Data("blocks/blocks.log"), "previous")
			h.must(s.data.Replace(7, "x", "", h.path(h.snapshot), ""))
			kit.WriteFile(t, s.paths.Data("blocks/blocks.log"), "restored")
			h.move()

			s = h.open()
			if swap, _ := s.data.Unsettled(); swap.Snapshot != h.path(h.snapshot) {
				t.Errorf("got the snapshot %s, want %s", swap.Snapshot, h.path(h.snapshot))
			}
			h.must(s.data.PutBack())
			if got := kit.ReadFile(t, s.paths.Data("blocks/blocks.log")); got != "previous" {
				t.Errorf("got the %s blocks, want the previous ones", got)
			}
			if kit.Exists(t, h.path("home")) {
				t.Error("got files at the home's former path, want none")
			}
		})
	}
}

func TestLeftoversAreReleasedWhateverTheHomesPath(t *testing.T) {
	t.Parallel()
	h := newMovableHome(t, "home/snapshot.bin")
	h.rename("home", "home[1]")
	h.home = "home[1]"
	s := h.open()
	b := &backups{cfg: s.cfg, paths: s.paths, data: s.data, step: s.step, log: s.log}
	image := kit.WriteFile(t, s.paths.Data(nodedata.ImageFolder, dataID, "blocks.log"), "blocks")
	snapshot := kit.WriteFile(t, filepath.Join(s.paths.Layout().Snapshots, "snapshot-01.bin"), "snapshot")
	h.must(b.save(&journal{
		Kind: fsm.KindBackup, Backup: dataID,
		Image: h.path("former/image/" + dataID), File: h.path("former/snapshots/snapshot-01.bin"),
	}, ""))
	h.must(b.forget(t.Context(), nobody))
	for _, path := range []string{image, snapshot} {
		if kit.Exists(t, path) {
			t.Errorf("got %s, want it removed", path)
		}
	}
}

func TestNoBootstrapBeginsWhileTheDataIsInOtherFolders(t *testing.T) {
	t.Parallel()
	r := producing(t)
	r.head(2)
	r.End()
	r.Cfg.Bootstrap = config.Bootstrap{Genesis: filepath.Join(r.Cfg.Manager.Home, "genesis.json")}
	r.Cfg.Node.DataDir = t.TempDir()
	o := r.options()
	o.Successor = true
	p := noderig.Must[parts](t)(openParts(r.Cfg, new(local.Node), o))
	p.updater.cluster.Store(fsm.New())

	err := p.runner.starter.tryBootstrap(t.Context())
	if err == nil || !strings.Contains(err.Error(), "move the files") {
		t.Errorf("got %v, want the steps to move the files", err)
	}
	if swap, begun := p.runner.data.Unsettled(); begun {
		t.Errorf("got a start from the %s, want none", swap.Backup)
	}
}
