package command

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"roundtable/fsm"
	"roundtable/internal/stuck"
	"roundtable/internal/stuck/stucktest"
)

func TestACommandRunsBesideAShareThatHangs(t *testing.T) {
	r := newRig(t)
	share, link, out := t.TempDir(), filepath.Join(r.root, "backups"), t.TempDir()
	must(t, os.Symlink(filepath.Join(share, "repository"), link))
	stucktest.Mount(t, share)
	r.guard.Shared = []string{link, filepath.Join(share, "blocks")}
	r.command.Write = []string{out}
	r.command.Env = map[string]string{"ARCHIVE": filepath.Join(share, "archive")}
	expect(t, r.run(t.Context(), "touch", filepath.Join(out, "file")), fsm.EndFinal, "")
	if got := stuck.Abandoned(); len(got) != 0 {
		t.Errorf("got the abandoned calls %v, want the share untouched", got)
	}
}

func TestACommandThatNeedsAShareThatHangsNeverStartsLate(t *testing.T) {
	r := newRig(t)
	share := t.TempDir()
	release := stucktest.Mount(t, share)
	r.command.Read = []string{filepath.Join(share, "prices")}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	context.AfterFunc(ctx, release)
	expect(t, r.run(ctx, "touch", "started"), fsm.EndError, "prices: the file system does not answer")
	if _, err := os.Stat(filepath.Join(r.work, "started")); err == nil {
		t.Error("the command ran after its attempt had ended")
	}
}
