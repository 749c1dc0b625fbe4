package runner

import (
	"archive/tar"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"roundtable/backup/nodedata"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/node"
)

// recorded makes a runner record the paths it syncs and renames, in order.
func recorded(v *testRunner, ops *[]string) {
	rename, last := v.rename, v.sync
	v.rename = func(from, to string) error { *ops = append(*ops, "rename "+from); return rename(from, to) }
	v.sync = func(path string) error { *ops = append(*ops, "last "+path); return last(path) }
}

// TestNothingMovesIntoWhatMayVanish: a folder's own name is synced before anything is moved there, and so is all data from an archive or a script.
func TestNothingMovesIntoWhatMayVanish(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	data := r.Cfg.Node.DataDir
	for _, name := range []string{"blocks/blocks.log", "state/shared_memory.bin", "restore/x/blocks/blocks.log"} {
		r.File(name, "text", data+"/")
	}
	v := r.filed()
	var ops []string
	recorded(v, &ops)
	if err := v.data.Replace(7, "x", v.paths.Data(nodedata.StagingFolder, "x"), "", ""); err != nil {
		t.Fatal(err)
	}
	s, _ := v.data.Unsettled()
	first := slices.IndexFunc(ops, func(op string) bool { return strings.HasPrefix(op, "rename ") })
	if first < 0 {
		t.Fatalf("%q", ops)
	}
	for _, folder := range []string{filepath.Dir(s.Aside), data} {
		if !slices.Contains(ops[:first], "last "+folder) {
			t.Errorf("%s may lose a name that is needed: %q", folder, ops)
		}
	}
	for _, name := range []string{"blocks", "state"} {
		moved := slices.Index(ops, "rename "+v.paths.Data(name))
		if moved < 0 || !slices.Equal(ops[moved+1:moved+3], []string{"last " + data, "last " + s.Aside}) {
			t.Errorf("%s: %q", name, ops)
		}
	}

	side := v.paths.Data(nodedata.StagingFolder, bootstrapFolder)
	archive := r.File("a.tar", string(archiveOf(t, tar.Header{Name: "x/blocks/blocks.log", Typeflag: tar.TypeReg, Size: 100}, tar.Header{Name: "x/state/shared_memory.bin", Typeflag: tar.TypeReg, Size: 3})))
	script := r.File("fill", "#!/bin/sh\nmkdir -p $ROUNDTABLE_FOLDER/x/blocks $ROUNDTABLE_FOLDER/x/state\necho b > $ROUNDTABLE_FOLDER/x/blocks/blocks.log\necho s > $ROUNDTABLE_FOLDER/x/state/shared_memory.bin\n")
	for what, fill := range map[string]func() (string, error){
		"archive": func() (string, error) {
			return v.starter.unpacker.archive(t.Context(), config.Bootstrap{Archive: archive}, side)
		},
		"script": func() (string, error) { return v.starter.runScript(t.Context(), script, side) },
	} {
		ops = nil
		dir, err := fill()
		if err != nil || dir != filepath.Join(side, "x") {
			t.Fatalf("%s: %s, %v", what, dir, err)
		}
		for _, name := range []string{"", "blocks", "state", "blocks/blocks.log", "state/shared_memory.bin"} {
			if !slices.Contains(ops, "last "+filepath.Join(dir, name)) {
				t.Errorf("%s: %q may vanish: %q", what, name, ops)
			}
		}
	}
}

// TestARenameThatFails: a restore does not succeed while the node runs with its former data, whatever the cause.
func TestARenameThatFails(t *testing.T) {
	t.Parallel()
	r, made, before := backedUp(t)
	ctx, v := t.Context(), r.runner
	restore := task(2, fsm.KindRestore, "", dataID)
	if err := v.Fetch(ctx, restore, quiet); err != nil {
		t.Fatal(err)
	}
	n := 0
	v.rename = func(from, to string) error { // the second rename, the rollback, and the rollback before the node's start
		if n++; n >= 2 && n <= 4 {
			return errors.New("no")
		}
		return os.Rename(from, to)
	}
	if err := v.Replace(ctx, restore, quiet); err == nil || !strings.Contains(err.Error(), "was not replaced") {
		t.Fatalf("%v", err)
	}
	if s, ok := v.data.Unsettled(); !ok || s.State != nodedata.Moving {
		t.Fatalf("%+v, %v: it was to be left half moved", s, ok)
	}
	r.Until("not started", func() bool { return r.Supervisor.Status().State != node.StateRunning })
	if err := v.Replace(ctx, restore, quiet); err != nil {
		t.Fatal(err)
	}
	if s, ok := v.data.Unsettled(); !ok || s.State != nodedata.InPlace {
		t.Errorf("it is done with the former data: %+v", s)
	}
	if info := r.head(0); info.HeadNum < made.Head || info.HeadNum >= before {
		t.Errorf("#%d, it was #%d and was backed up at #%d", info.HeadNum, before, made.Head)
	}
}

// TestHalfIsNotSettled: data that has been partly put back is not kept, even if the node was up with it.
func TestHalfIsNotSettled(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	for name, text := range map[string]string{
		"blocks/blocks.log": "old", "state/shared_memory.bin": "old", "state-history/x": "old", "finalizers/safety.dat": "votes", "snapshots/s": "stays",
		"restore/x/blocks/blocks.log": "new", "restore/x/state/shared_memory.bin": "new",
	} {
		r.File(name, text, r.Cfg.Node.DataDir+"/")
	}
	v := r.filed()
	if err := errors.Join(v.data.Replace(7, "x", v.paths.Data(nodedata.StagingFolder, "x"), "", ""), v.data.MarkUp()); err != nil {
		t.Fatal(err)
	}
	n := 0
	v.rename = func(from, to string) error {
		if n++; n == 3 {
			return errors.New("no")
		}
		return os.Rename(from, to)
	}
	if err := v.data.PutBack(); err == nil {
		t.Fatal("it came through")
	}
	if err := v.data.Settle(); err != nil {
		t.Error(err)
	}
	if _, ok := v.data.Unsettled(); ok || r.whole("settled") != "old" {
		t.Error("half of it is kept")
	}
}
