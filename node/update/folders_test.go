package update

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"roundtable/cluster/control/controltest"
	"roundtable/node"
	"roundtable/test/noderig"
)

// keepsEverything turns on all of nodeos' folders of data.
const keepsEverything = "plugin = eosio::state_history_plugin eosio::trace_api_plugin\n" +
	"blocks-log-stride = 10\nstate-history-stride = 10\n"

// newRigWithData returns a home whose node has run, and has left a file in each of its folders.
func newRigWithData(t *testing.T) (*rig, *Updater) {
	t.Helper()
	r := newIdleRig(t)
	r.Template(keepsEverything)
	u := r.prepare()
	for _, name := range []string{
		"blocks/blocks.log", "blocks/blocks-1-10.log", "state/shared_memory.bin", "state-history/trace_history.log",
		"state-history/retained/trace_history-1-10.log", "traces/trace_0000000000-0000010000.log",
		"finalizers/safety.dat", "snapshots/local/bootstrap.bin",
	} {
		r.File(name, "data", r.Cfg.Node.DataDir)
	}
	return r, u
}

func (r *rig) move(from, to string) {
	r.T.Helper()
	if err := os.Rename(from, to); err != nil {
		r.T.Fatal(err)
	}
}

func (r *rig) blocks() string { return filepath.Join(r.Cfg.Node.DataDir, "blocks") }

func wantRefusal(t *testing.T, err error, option string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), option+": ") || !strings.Contains(err.Error(), "move the files") {
		t.Errorf("got %v, want a refusal of %s with the steps to move the files", err, option)
	}
}

func wantBlocksIn(t *testing.T, u *Updater, want string) {
	t.Helper()
	if got := u.Next().Layout().Blocks; got != want {
		t.Errorf("got the blocks in %s, want them in %s", got, want)
	}
}

func TestNoFolderOfDataIsReplacedByAnEmptyOne(t *testing.T) {
	for _, option := range []string{
		"blocks-dir", "blocks-retained-dir", "state-dir", "state-history-dir", "state-history-retained-dir", "trace-dir",
		"finalizers-dir", "snapshots-dir",
	} {
		t.Run(option, func(t *testing.T) {
			r, u := newRigWithData(t)
			before := u.View().Config
			r.Template(keepsEverything + option + " = elsewhere\n")
			u.checkDisk()
			wantRefusal(t, errors.New(u.problem), option)
			if got := u.View().OfferedConfig; got != "" {
				t.Errorf("got the offer %s, want no rollout", got)
			}
			if got := r.prepare().View().Config; got != before {
				t.Errorf("after a restart of the service: got configuration %s, want %s", got, before)
			}
		})
	}
}

func TestEverySourceOfAFolderIsChecked(t *testing.T) {
	for name, change := range map[string]func(*rig, *Updater) error{
		"the overlay": func(_ *rig, u *Updater) error {
			u.follow(clusterSays("blocks-dir = elsewhere\n", ""))
			u.checkDisk()
			return errors.New(u.problem)
		},
		"node.args": func(r *rig, u *Updater) error {
			r.Cfg.Node.Args = append(r.Cfg.Node.Args, "--blocks-dir=elsewhere")
			u.checkDisk()
			return errors.New(u.problem)
		},
		"a version": func(r *rig, u *Updater) error {
			r.VersionFolder("v2", "", `args = ["--blocks-dir", "elsewhere"]`)
			_, _, err := u.next("v2", "")
			return err
		},
		"node.data_dir at a start": func(r *rig, _ *Updater) error {
			r.Cfg.Node.DataDir += "-new"
			_, err := r.openHome()
			return err
		},
		"node.data_dir at a reload": func(r *rig, _ *Updater) error {
			r.Cfg.Node.DataDir += "-new"
			return CheckFolders(r.Cfg)
		},
		"node.data_dir after a crash": func(r *rig, _ *Updater) error {
			r.Cfg.Node.DataDir += "-new"
			o := r.options()
			o.Successor = true
			_, err := noderig.Must[*Updater](r.T)(Open(r.Cfg, o)).Program(r.T.Context())
			return err
		},
		"an edit at the upgrade from a release without the record": func(r *rig, u *Updater) error {
			r.forgetFolders(u)
			r.Template(keepsEverything + "blocks-dir = elsewhere\n")
			return errors.New(r.prepare().problem)
		},
	} {
		option := "blocks-dir"
		if strings.HasPrefix(name, "node.data_dir") {
			option = "node.data_dir"
		}
		t.Run(name, func(t *testing.T) { wantRefusal(t, change(newRigWithData(t)), option) })
	}
}

// forgetFolders makes the home look like that of a release which recorded no folders.
func (r *rig) forgetFolders(u *Updater) {
	r.T.Helper()
	if err := u.configs.update(func(k *configIndex) { k.Folders = nil }); err != nil {
		r.T.Fatal(err)
	}
}

func TestAFolderMayChangeIfNothingIsLeftBehind(t *testing.T) {
	for name, act := range map[string]func(r *rig, u *Updater, disk string){
		"the files were moved": func(r *rig, _ *Updater, disk string) { r.move(r.blocks(), disk) },
		"the files were copied": func(r *rig, _ *Updater, disk string) {
			if err := os.CopyFS(disk, os.DirFS(r.blocks())); err != nil {
				r.T.Fatal(err)
			}
		},
		"the files were given up": func(r *rig, _ *Updater, disk string) { r.move(r.blocks(), disk+"-old") },
		"the new path is a link to the old one": func(r *rig, _ *Updater, disk string) {
			if err := os.Symlink(r.blocks(), disk); err != nil {
				r.T.Fatal(err)
			}
		},
		"the files were moved after the change had failed": func(r *rig, u *Updater, disk string) {
			r.move(r.blocks(), disk)
			u.checkDisk()
			u.follow(clusterSays("", u.View().OfferedConfig))
		},
		"an earlier release made the change": func(r *rig, u *Updater, disk string) {
			r.forgetFolders(u)
			r.File("config.ini", keepsEverything+"blocks-dir = "+disk+"\n", r.Cfg.Node.ConfigDir)
		},
	} {
		t.Run(name, func(t *testing.T) {
			r, u := newRigWithData(t)
			disk := filepath.Join(t.TempDir(), "blocks")
			r.Template(keepsEverything + "blocks-dir = " + disk + "\n")
			act(r, u, disk)
			wantBlocksIn(t, r.prepare(), disk)
		})
	}
}

func TestAnOverlayAppliesOnceTheFilesAreMoved(t *testing.T) {
	r, u := newRigWithData(t)
	s := clusterSays("blocks-dir = moved\n", "")
	s.Cluster.PreviousOverlay = new("")
	u.follow(s)
	wantBlocksIn(t, r.prepare(), r.blocks())
	moved := filepath.Join(r.Cfg.Node.DataDir, "moved")
	r.move(r.blocks(), moved)
	wantBlocksIn(t, r.prepare(), moved)
}

func TestAHalfFinishedMoveStartsNoNode(t *testing.T) {
	r, _ := newRigWithData(t)
	disk := t.TempDir()
	r.Template(keepsEverything + "blocks-dir = " + disk + "/blocks\nstate-dir = " + disk + "/state\n")
	r.move(r.blocks(), disk+"/blocks")
	_, err := r.openHome()
	wantRefusal(t, err, "state-dir")
}

func TestAMistypedTemplateStartsNoNodeWithoutItsMovedFiles(t *testing.T) {
	for _, lines := range []string{"blocks-dir = DISK\n; moved\n", "blocks-dir DISK\n", "blocks-dir: DISK"} {
		r, _ := newRigWithData(t)
		disk := filepath.Join(t.TempDir(), "blocks")
		r.Template(keepsEverything + strings.Replace(lines, "DISK", disk, 1))
		wantBlocksIn(t, r.prepare(), r.blocks())
		r.move(r.blocks(), disk)
		if _, err := r.openHome(); err == nil || !strings.Contains(err.Error(), "would miss its block log") {
			t.Errorf("%q: got %v, want a refusal that names the block log", lines, err)
		}
	}
}

func TestAWrongEditDoesNotHoldTheNodeBack(t *testing.T) {
	for name, edit := range map[string]func(r *rig){
		"a folder that cannot be read": func(r *rig) {
			r.Template("state-dir = memory\nfinalizers-dir = " + r.File("not-a-folder", "text") + "\n")
		},
		"an emptied template, beside a state from long ago": func(r *rig) {
			r.File("state/shared_memory.bin", "data", r.Cfg.Node.DataDir)
			r.File("nodeos.ini", "")
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newIdleRig(t)
			r.Template("state-dir = memory\n")
			u := r.prepare()
			edit(r)
			u.checkDisk()
			if _, err := u.Program(t.Context()); err != nil {
				t.Errorf("got %v, want a start with the previous configuration", err)
			}
		})
	}
}

func TestACopiedHomeDoesNotClaimTheOriginalsData(t *testing.T) {
	original, _ := newRigWithData(t)
	r := newIdleRig(t)
	r.Template(keepsEverything)
	configs := os.DirFS(filepath.Join(original.Cfg.Manager.Home, configsFolder))
	if err := os.CopyFS(filepath.Join(r.Cfg.Manager.Home, configsFolder), configs); err != nil {
		t.Fatal(err)
	}
	wantBlocksIn(t, r.prepare(), r.blocks())
}

func TestTheFirstStartsFoldersAreKnownBeforeIt(t *testing.T) {
	r := newIdleRig(t)
	r.Template("blocks-dir = /template/blocks\nstate-dir = /template/state\nsnapshots-dir = /template/snapshots\n")
	r.Cfg.Node.Args = []string{"--snapshots-dir", "/argument"}
	u := noderig.Must[*Updater](t)(r.openHome())
	state := controltest.NewGroup(clusterSays("state-dir = /overlay\n", ""), nil)
	u.cluster.Store(new(stateView(state)))
	noderig.Must[node.Program](t)(u.Program(t.Context()))
	r.Template("blocks-dir = /pending\n")
	u.checkDisk()
	l := u.Next().Layout()
	got := []string{l.Blocks, l.State, l.Snapshots}
	if want := []string{"/template/blocks", "/overlay", "/argument"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestPeersComeFromEveryPartOfTheConfiguration(t *testing.T) {
	r := newIdleRig(t)
	r.Template("p2p-peer-address = template.example:1\n")
	r.Cfg.Node.Peers = []string{"toml.example:1"}
	r.Cfg.Node.Args = []string{"--p2p-peer-address", "argument.example:1"}
	u := r.prepare()
	r.Template("p2p-peer-address = pending.example:1\n")
	u.checkDisk()
	want := []string{"template.example:1", "toml.example:1", "argument.example:1"}
	if got := u.Peers(); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := r.prepare().UncheckedPeers(); len(got) > 0 {
		t.Errorf("in a new home: got the unchecked peers %q, want none", got)
	}

	r.forgetFolders(r.prepare())
	r.prepare()
	want = []string{"pending.example:1", "argument.example:1"}
	if got := r.prepare().UncheckedPeers(); !slices.Equal(got, want) {
		t.Errorf("in an earlier release's home: got the unchecked peers %q, want %q", got, want)
	}
}

func TestAnEmptiedTemplateIsNotRolledOut(t *testing.T) {
	r := newIdleRig(t)
	r.Template("p2p-peer-address = peer.example:1\n")
	u := r.prepare()
	for text, wantOffer := range map[string]bool{"": false, "\ufeff \r\n": false, "# no settings\n": true} {
		r.File("nodeos.ini", text)
		u.checkDisk()
		if got := u.View().OfferedConfig != ""; got != wantOffer {
			t.Errorf("%q: got an offer: %v, want %v; the problem is %q", text, got, wantOffer, u.problem)
		}
	}
}
