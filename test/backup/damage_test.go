package backup

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/fsm"
	"roundtable/test/box"
	"roundtable/test/setup"
)

// TestDamage flips a bit in an object of every kind in a repository, and removes one. A restore detects it before the node is touched, and so
// does `roundtable backup verify`; the catalogue then marks the backup as damaged. Once the object is repaired, the backup is good again.
func TestDamage(t *testing.T) {
	t.Parallel()
	d := inFolder(t)
	b := layOut(t, drill.Options{}, d).up()
	one := b.backup(fsm.CopiesData)
	m := b.standby()
	for _, c := range []struct {
		kind  string
		place func(size int64) int64
	}{
		{"format", half}, {"manifests", half}, {"manifests", last}, {"tables", half}, {"packs", func(int64) int64 { return 0 }}, {"packs", half}, {"packs", last},
	} {
		file := d.object(t, c.kind)
		info, err := os.Stat(file)
		box.Must(t, err)
		offset := c.place(info.Size())
		t.Run(c.kind, func(t *testing.T) {
			b := b.in(t)
			state := fsm.BackupDamaged
			if c.kind == "format" { // belongs to no backup
				state = fsm.BackupDone
			}
			b.finds(one, m, state, func() { flip(t, file, offset) }, func() { flip(t, file, offset) })
		})
	}
	t.Run("an object that is gone", func(t *testing.T) {
		b, file := b.in(t), d.object(t, "packs")
		b.finds(one, m, fsm.BackupDamaged, func() { rename(t, file, file+".gone") }, func() { rename(t, file+".gone", file) })
	})
	b.restore(one.ID, m.ID)
	b.AwaitHealthy()
	b.CheckSlots(false)
}

func half(size int64) int64 { return size / 2 }
func last(size int64) int64 { return size - 1 }

// finds applies damage, checks that a restore and the command detect it and that the catalogue has the given state, and reverts it.
func (b *sandbox) finds(one wire.Backup, m *drill.Member, state fsm.BackupState, damage, undo func()) {
	b.T.Helper()
	nodes, files := b.NodePIDs(), b.dataFiles(m)
	damage()
	o := b.AwaitOperation(b.StartOperation(box.Restore(one.ID, wire.RestoreRequest{Member: m.ID, Limit: limit})), endTime)
	if step := o.Steps[len(o.Steps)-1].Name; o.Outcome != "failed" || step != fsm.StepFetch || o.Reason == "" {
		b.T.Errorf("the restore is %s at step %q: %s", o.Outcome, step, box.OperationText(o))
	}
	b.T.Logf("restore: %s", box.OperationText(o))
	b.untouched(m, nodes, files)
	out, err := b.command("backup", "verify", one.ID, "--wait")
	if err == nil {
		b.T.Errorf("verify found nothing: %s", out)
	}
	b.T.Logf("verify: %s", strings.TrimSpace(out))
	if is := b.stateOf(one.ID); is != state {
		b.T.Errorf("the catalogue says that it is %s, and not %s", is, state)
	}
	undo()
	b.verify(one.ID)
	if state := b.stateOf(one.ID); state != fsm.BackupDone {
		b.T.Errorf("it is whole again, and the catalogue says that it is %s", state)
	}
}

// untouched fails if a member's node has another process or other data files than before.
func (b *sandbox) untouched(m *drill.Member, nodes map[string]int, files map[string]uint64) {
	b.T.Helper()
	if now := b.NodePIDs(); !maps.Equal(nodes, now) {
		b.T.Errorf("nodes were stopped: pids %v became %v", nodes, now)
	}
	now := b.dataFiles(m)
	folders := setup.FoldersOf(m.Home)
	retained := map[uint64]bool{}
	for name, inode := range now {
		if filepath.Dir(name) == folders.Retained && folders.Retained != folders.Blocks {
			retained[inode] = true
		}
	}
	for name, inode := range files {
		if filepath.Dir(name) == folders.Blocks && retained[inode] { // the node has completed a stride
			continue
		}
		if strings.HasPrefix(name, box.DataPath(m, "restore")) { // fetched earlier
			continue
		}
		if snapshots := box.DataPath(m, "snapshots"); filepath.Dir(name) == snapshots && now[name] == 0 {
			name = filepath.Join(snapshots, "local", filepath.Base(name)) // where a routine snapshot is kept
		}
		if now[name] != inode {
			b.T.Errorf("%s was file %d and is %d", name, inode, now[name])
		}
	}
}

// object returns the repository's largest file with an object of a kind.
func (d *depot) object(t *testing.T, kind string) (file string) {
	t.Helper()
	size := int64(-1)
	if err := filepath.WalkDir(filepath.Join(d.dir, kind), func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		info, err := e.Info()
		if err == nil && info.Size() > size {
			file, size = path, info.Size()
		}
		return err
	}); err != nil || file == "" {
		t.Fatalf("the repository has no %s: %v", kind, err)
	}
	return file
}

// command runs the command against a member and returns its output and error.
func (b *sandbox) command(args ...string) (string, error) {
	b.T.Helper()
	ctx, cancel := context.WithTimeout(b.T.Context(), 2*time.Minute)
	defer cancel()
	c := exec.CommandContext(ctx, filepath.Join(built, "roundtable"), append(args, "--server", b.Running().API)...)
	out, err := c.CombinedOutput()
	if exit := new(exec.ExitError); err != nil && !errors.As(err, &exit) {
		b.T.Fatal(err)
	}
	return string(out), err
}

func rename(t *testing.T, from, to string) {
	t.Helper()
	box.Must(t, os.Rename(from, to))
}
