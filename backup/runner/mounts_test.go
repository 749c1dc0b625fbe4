package runner

import (
	"encoding/json"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"roundtable/backup/nodedata"
	"roundtable/chain/nodefiles"
	"roundtable/cluster/operations"
	"roundtable/config"
	"roundtable/internal/hint"
	"roundtable/node"
	"roundtable/test/kit"
)

func TestWhichEmptyFoldersHaveLostTheirMount(t *testing.T) {
	disk := nodefiles.Resolve(t.TempDir())
	blocks, filled := filepath.Join(disk, "blocks"), filepath.Join(disk, "filled")
	link, relinked := filepath.Join(t.TempDir(), "link"), filepath.Join(t.TempDir(), "relinked")
	for _, err := range []error{
		os.Mkdir(filled, 0o700), os.WriteFile(filepath.Join(filled, "blocks.log"), nil, 0o600),
		os.Symlink(blocks, link), os.Symlink(t.TempDir(), relinked),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	root := nodefiles.Mount{Device: "8:1", Root: "/@", Point: "/"}
	mounted := nodefiles.Mount{Device: "8:1", Root: disk, Point: disk} // a subvolume that is named like its mount point
	selfBound := func(m nodefiles.Mount, folder string) nodefiles.Mount {
		return nodefiles.Mount{Device: m.Device, Root: filepath.Join(m.Root, strings.TrimPrefix(folder, m.Point)), Point: folder}
	}
	for name, c := range map[string]struct {
		folder, target string
		mounts         nodefiles.Mounts
		want           bool
	}{
		"deleted by an operator":    {blocks, blocks, nodefiles.Mounts{root, mounted}, false},
		"not mounted":               {blocks, blocks, nodefiles.Mounts{root}, true},
		"behind a link":             {link, blocks, nodefiles.Mounts{root}, true},
		"the link was changed":      {relinked, blocks, nodefiles.Mounts{root}, false},
		"moved to the other disk":   {filled, filled, nodefiles.Mounts{root}, false},
		"deleted, in a service":     {blocks, blocks, nodefiles.Mounts{root, mounted, selfBound(mounted, blocks)}, false},
		"not mounted, in a service": {blocks, blocks, nodefiles.Mounts{root, selfBound(root, disk)}, true},
	} {
		if got := (folderMount{Real: c.target, Mount: disk}).isUnmounted(c.folder, c.mounts); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

func TestTheNodeWaitsForItsFileSystem(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("mounts a file system, which root may")
	}
	t.Parallel()
	r := newBackupRig(t)
	disk, blocks := t.TempDir(), nodefiles.Resolve(t.TempDir())
	mount := func() {
		if err := unix.Mount(disk, blocks, "", unix.MS_BIND, ""); err != nil {
			t.Skip("mounts a file system, which this machine does not allow: ", err)
		}
	}
	unmount := func() {
		if err := unix.Unmount(blocks, unix.MNT_DETACH); err != nil {
			t.Error(err)
		}
	}
	mount()
	t.Cleanup(unmount)
	r.Template("blocks-dir = " + blocks + "\n")
	r.begins()
	r.Produce()
	r.head(5)
	r.End()

	unmount()
	if err := r.OpenHome(); err != nil {
		t.Fatal(err)
	}
	r.RunNode()
	r.Until("the mount is named", func() bool {
		return strings.Contains(r.Supervisor.Status().Reason, blocks+" is not mounted")
	})
	if err := r.runner.Fetch(t.Context(), operations.BackupTask{}, quiet); err == nil ||
		!strings.Contains(err.Error(), "is not mounted") {
		t.Errorf("got %v from a restore, want the missing mount", err)
	}
	mount()
	r.Until("up", func() bool { return r.Supervisor.Status().State == node.StateRunning })
	if c := r.nodeContents(); c.First != 1 || r.head(0).HeadNum < 5 {
		t.Errorf("got the data %+v, want the blocks from before", c)
	}
}

// mountsOf7710519 is a mounts.json as that release writes it.
const mountsOf7710519 = `{
  "HOME/node/data/blocks": {
    "real": "DISK/blocks",
    "mount": "DISK"
  },
  "HOME/node/data/state": {
    "real": "HOME/node/data/state",
    "mount": "/"
  }
}
`

func TestAnEarlierRecordOfMountsHoldsTheNodeEvenInAMovedHome(t *testing.T) {
	t.Parallel()
	for _, moved := range []bool{false, true} {
		h := newMovableHome(t, "home/snapshot.bin")
		disk := nodefiles.Resolve(t.TempDir())
		h.must(os.Symlink(filepath.Join(disk, "blocks"), h.path("home/node/data/blocks")))
		h.write("home/backup/mounts.json", strings.NewReplacer("HOME", h.path("home"), "DISK", disk).Replace(mountsOf7710519))
		if moved {
			h.move()
		}
		if got, want := h.open().missingMountReason(), disk+" is not mounted"; !strings.HasPrefix(got, want) {
			t.Errorf("moved = %t: got %q, want %q", moved, got, want)
		}
		kit.WriteFile(t, filepath.Join(disk, "blocks", "blocks.log"), "blocks")
		if got := h.open().missingMountReason(); got != "" {
			t.Errorf("moved = %t, with the blocks: got %q, want no objection", moved, got)
		}
	}
}

func TestADamagedMountRecordHoldsOnlyANodeWithoutData(t *testing.T) {
	t.Parallel()
	var c config.Config
	c.Manager.Home, c.Node.ConfigDir, c.Node.DataDir = t.TempDir(), t.TempDir(), t.TempDir()
	cfg := func() *config.Config { return &c }
	var log strings.Builder
	s := &starter{cfg: cfg, paths: nodedata.Paths{Config: cfg}, log: slog.New(slog.NewTextHandler(&log, nil))}
	path := s.mountsPath()
	put := func(file, text string) error {
		return errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(text), 0o600))
	}
	for _, step := range []struct {
		name         string
		change       func() error
		held, logged bool
	}{
		{"missing", func() error { return os.Mkdir(filepath.Dir(path), 0o700) }, false, false},
		{"cut off", func() error { return put(path, `{"`) }, true, true},
		{"still cut off", func() error { return nil }, true, true},
		{"unreadable", func() error { return errors.Join(os.Remove(path), os.Mkdir(path, 0o700)) }, true, true},
		{"deleted", func() error { return os.Remove(path) }, false, false},
		{"empty, beside a state without blocks", func() error {
			return errors.Join(put(path, ""), put(filepath.Join(c.Node.DataDir, "state", "shared_memory.bin"), "state"))
		}, true, true},
		{"empty, beside both", func() error {
			return put(filepath.Join(c.Node.DataDir, "blocks", "blocks.log"), "blocks")
		}, false, true},
		{"written anew", func() error { return nil }, false, false},
	} {
		if err := step.change(); err != nil {
			t.Fatal(err)
		}
		log.Reset()
		err := s.checkMounts()
		hold, held := errors.AsType[*node.HeldError](err)
		if held != step.held || held && !strings.Contains(hold.Why(), "delete "+path) {
			t.Errorf("%s: got %v, want held = %t, with the way to go on", step.name, err, step.held)
		}
		if _, err := PreviewOrigin(&c, node.Setup{}); held && !strings.Contains(hint.Text(err), "delete "+path) {
			t.Errorf("%s: got the preview's error %v, want the same advice", step.name, err)
		}
		if strings.Contains(log.String(), path) != step.logged {
			t.Errorf("%s: got the log %q, want the record in it = %t", step.name, &log, step.logged)
		}
	}
}

func TestNoDataIsMovedWhileItsFileSystemIsMissing(t *testing.T) {
	t.Parallel()
	d := newDataFolder(t)
	disk := nodefiles.Resolve(t.TempDir())
	blocks := filepath.Join(disk, "blocks")
	away := filepath.Join(t.TempDir(), "away")
	kit.WriteFile(t, filepath.Join(blocks, "blocks.log"), "previous")
	d.put("restore/x/blocks/blocks.log", "restored")
	d.must(os.Symlink(blocks, d.paths.Data("blocks")))
	record := strings.NewReplacer("HOME/node/data", d.paths.Data(), "DISK", disk).Replace(mountsOf7710519)
	kit.WriteFile(t, d.starter.mountsPath(), record)

	for _, step := range []struct {
		name, want string
		run        func() error
	}{
		{"the restore", "restored", func() error { return d.data.Replace(7, "x", d.paths.Data("restore/x"), "", "") }},
		{"the rollback", "previous", d.data.PutBack},
	} {
		d.must(os.Rename(blocks, away))
		if err := step.run(); err == nil || !strings.Contains(err.Error(), disk+" is not mounted") {
			t.Fatalf("%s: got %v, want the missing mount", step.name, err)
		}
		d.must(os.Rename(away, blocks))
		d.must(step.run())
		if got := kit.ReadFile(t, filepath.Join(blocks, "blocks.log")); got != step.want {
			t.Errorf("after %s: got the block log %q, want %q", step.name, got, step.want)
		}
	}
}

func TestALinkToAnEmptyFolderGivesNoDataUp(t *testing.T) {
	t.Parallel()
	h := newMovableHome(t, "")
	s := h.open()
	link := s.paths.Dirs().Blocks
	old := nodefiles.Resolve(t.TempDir())
	kit.WriteFile(t, filepath.Join(old, "blocks.log"), "blocks")
	h.must(os.Symlink(old, link))
	h.must(s.recordMounts())

	h.must(errors.Join(os.Remove(link), os.Symlink(t.TempDir(), link)))
	if got := s.missingMountReason(); !strings.Contains(got, "node.give_up_dirs") || !strings.Contains(got, old) {
		t.Errorf("got %q, want the node to wait until %s is given up", got, old)
	}
	s.cfg().Node.GiveUpDirs = []string{old}
	if got := s.missingMountReason(); got != "" {
		t.Errorf("once it is given up: got %q, want no objection", got)
	}
}

func TestTheNodeWaitsForTheDiskOfEachLog(t *testing.T) {
	for _, option := range []string{"blocks-retained-dir", "state-history-dir", "state-history-retained-dir"} {
		var c config.Config
		c.Manager.Home = t.TempDir()
		c.Node.ConfigDir = t.TempDir()
		c.Node.DataDir = t.TempDir()
		cfg := func() *config.Config { return &c }
		s := &starter{cfg: cfg, paths: nodedata.Paths{Config: cfg}, log: slog.New(slog.DiscardHandler)}
		mountPoint := nodefiles.Resolve(t.TempDir())
		folder := filepath.Join(mountPoint, "logs")
		kit.WriteFile(t, filepath.Join(c.Node.ConfigDir, "config.ini"),
			"plugin = eosio::state_history_plugin\n"+option+" = "+folder+"\n")
		record, err := json.Marshal(mountRecord{folder: {Real: folder, Mount: mountPoint}})
		if err != nil {
			t.Fatal(err)
		}
		kit.WriteFile(t, s.mountsPath(), record)
		if s.checkMounts() == nil {
			t.Errorf("the node starts without the disk of %s", option)
		}
	}
}
