package update

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"roundtable/test/noderig"
)

func (r *rig) mkdir(dir string) {
	r.T.Helper()
	if err := os.Mkdir(dir, 0o700); err != nil {
		r.T.Fatal(err)
	}
}

func (r *rig) wantLost(option string) {
	r.T.Helper()
	want := option + ": cannot find the node's block log"
	if _, err := r.openHome(); err == nil || !strings.Contains(err.Error(), want) {
		r.T.Errorf("got %v, want %q", err, want)
	}
}

func TestAMistypedFolderStartsNoNode(t *testing.T) {
	for name, record := range map[string]func(*rig, *Updater){
		"data from before the last start": func(r *rig, _ *Updater) { r.prepare() },
		"data from the last run":          func(_ *rig, u *Updater) { u.noteFilled() },
	} {
		t.Run(name, func(t *testing.T) {
			r, u := newRigWithData(t)
			record(r, u)
			disk := t.TempDir()
			r.move(r.blocks(), disk+"/good")
			r.mkdir(disk + "/empty")
			for _, wrong := range []string{disk + "/god", disk, disk + "/empty"} {
				r.Template(keepsEverything + "blocks-dir = " + wrong + "\n")
				r.wantLost("blocks-dir")
			}
			r.Template(keepsEverything + "blocks-dir = " + disk + "/good\n")
			wantBlocksIn(t, r.prepare(), disk+"/good")
		})
	}
}

func TestAMistypedDataFolderStartsNoNode(t *testing.T) {
	r, u := newRigWithData(t)
	u.noteFilled()
	disk := t.TempDir()
	r.move(r.Cfg.Node.DataDir, disk+"/good")
	r.Cfg.Node.DataDir = disk + "/god"
	r.wantLost("node.data_dir")
	r.mkdir(disk + "/god")
	r.Cfg.Node.GiveUpDirs = []string{disk + "/another"}
	r.wantLost("node.data_dir")
	r.Cfg.Node.DataDir = disk + "/good"
	r.move(disk+"/good/state", disk+"/unwanted") // the other files show that the path is right
	wantBlocksIn(t, r.prepare(), disk+"/good/blocks")
}

func TestDataMayBeGivenUp(t *testing.T) {
	for name, act := range map[string]func(r *rig, folder string){
		"with the same settings": func(*rig, string) {},
		"for an empty blocks-dir": func(r *rig, folder string) {
			r.Cfg.Node.GiveUpDirs = []string{r.blocks()}
			r.Template(keepsEverything + "blocks-dir = " + folder + "\n")
		},
		"for an empty node.data_dir": func(r *rig, folder string) {
			r.mkdir(folder)
			r.Cfg.Node.GiveUpDirs = []string{r.Cfg.Node.DataDir}
			r.Cfg.Node.DataDir = folder
		},
	} {
		t.Run(name, func(t *testing.T) {
			r, u := newRigWithData(t)
			u.noteFilled()
			disk := t.TempDir()
			r.move(r.Cfg.Node.DataDir, filepath.Join(disk, "unwanted"))
			act(r, filepath.Join(disk, "new"))
			u = noderig.Must[*Updater](t)(r.openHome())
			r.File("lock", "1", r.Cfg.Node.DataDir)
			if _, err := u.Program(t.Context()); err != nil || u.problem != "" {
				t.Errorf("got %v and the problem %q, want a start", err, u.problem)
			}
		})
	}
}

func TestDataIsLeftBehindOnlyInAFolderThatIsNamed(t *testing.T) {
	r, u := newRigWithData(t)
	u.noteFilled()
	old := r.Cfg.Node.DataDir
	blocks := filepath.Join(r.blocks(), "blocks.log")
	r.Cfg.Node.DataDir = t.TempDir()
	want := fmt.Sprintf("add %q to node.give_up_dirs", old)
	if _, err := r.openHome(); err == nil || !strings.Contains(reason(err), want) {
		t.Fatalf("got %v, want a refusal that says %q", err, want)
	}

	r.Cfg.Node.GiveUpDirs = []string{old}
	u = noderig.Must[*Updater](t)(r.openHome())
	if _, err := u.Program(t.Context()); err != nil {
		t.Errorf("got %v, want a start", err)
	}
	if _, err := os.Stat(blocks); err != nil {
		t.Errorf("got %v, want the old block log in its place", err)
	}
}
