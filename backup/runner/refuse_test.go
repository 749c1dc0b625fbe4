package runner

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/backup"
	"roundtable/backup/nodedata"
	"roundtable/backup/worker"
	"roundtable/cluster/operations"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/fsutil"
	"roundtable/node"
	"roundtable/test/noderig"
)

// TestWhatGoesWrong: each failure is reported clearly and harms neither the node nor its data.
func TestWhatGoesWrong(t *testing.T) {
	t.Parallel()
	r := newBackupRig(t)
	r.key("right")
	ran := filepath.Join(r.Cfg.Manager.Home, "ran")
	r.Cfg.Backup.PreHook = r.File("pre", "#!/bin/sh\necho \"pre $ROUNDTABLE_KIND $ROUNDTABLE_OPERATION $ROUNDTABLE_BACKUP $ROUNDTABLE_MEMBER\" >> "+ran+"\n[ ! -e "+ran+".fails ]\n")
	r.Cfg.Backup.PostHook = r.File("post", "#!/bin/sh\necho \"post $ROUNDTABLE_KIND $ROUNDTABLE_OPERATION $ROUNDTABLE_OUTCOME\" >> "+ran+"\n")
	r.Up()
	r.Produce()
	r.head(5)
	ctx, v := t.Context(), r.runner
	made := r.backUp(task(1, fsm.KindBackup, fsm.CopiesData, dataID))
	starts := r.Supervisor.Status().Starts
	blocks := noderig.Must[os.FileInfo](t)(os.Stat(v.paths.Data("blocks")))
	untouched := func(what string, err error, want ...string) {
		t.Helper()
		for _, w := range want {
			if err == nil || !strings.Contains(err.Error(), w) {
				t.Errorf("%s: %v, want %q", what, err, w)
			}
		}
		if st := r.Supervisor.Status(); st.State != node.StateRunning || st.Starts != starts {
			t.Errorf("%s: the node was touched: %s", what, st)
		}
		if now := noderig.Must[os.FileInfo](t)(os.Stat(v.paths.Data("blocks"))); !os.SameFile(now, blocks) {
			t.Errorf("%s: its data was touched", what)
		}
	}
	said := func() string { text, _ := os.ReadFile(ran); return string(text) }
	if got := said(); got != "pre backup 1 "+dataID+" m1\npost backup 1 done\n" {
		t.Errorf("the hooks were told %q", got)
	}

	// A failing hook stops nothing.
	r.File("ran.fails", "")
	untouched("a hook", v.Copy(ctx, task(2, fsm.KindBackup, fsm.CopiesData, "x2"), quiet), "nothing was stopped", "exit code 1")
	untouched("a hook", v.Snapshot(ctx, task(3, fsm.KindBackup, fsm.CopiesSnapshot, "x3"), quiet), "nothing was stopped")
	if err := os.Remove(ran + ".fails"); err != nil {
		t.Fatal(err)
	}

	restore := task(4, fsm.KindRestore, "", dataID)
	untouched("before it is fetched", v.Replace(ctx, restore, quiet), "not been downloaded")
	other := restore
	other.ChainID = strings.Repeat("ab", 32)
	err := v.Fetch(ctx, other, quiet)
	untouched("another chain", err, "has chain id "+made.ChainID, "hint: ")
	if !errors.Is(err, backup.ErrChain) {
		t.Error(err)
	}
	none := restore
	none.Backup = "none"
	if err := v.Fetch(ctx, none, quiet); !errors.Is(err, backup.ErrNoBackup) {
		t.Error(err)
	}
	elsewhere := restore
	elsewhere.Repository = "elsewhere"
	untouched("another repository", v.Fetch(ctx, elsewhere, quiet), `"elsewhere" is not configured`, "main")
	v.setFree(func(string) (uint64, error) { return 1 << 20, nil })
	err = v.Fetch(ctx, restore, quiet)
	untouched("no room", err, "not enough disk space", "are missing", "aside")
	if !errors.Is(err, errNoRoom) {
		t.Error(err)
	}
	v.setFree(fsutil.Available)

	right := *r.Cfg
	r.key("wrong")
	r.updater.Configure(r.Cfg)
	err = v.Fetch(ctx, restore, quiet)
	untouched("a wrong key", err, "hint: set encryption_key_file")
	if !errors.Is(err, backup.ErrKey) || strings.Contains(err.Error(), "AGE-SECRET") {
		t.Error(err)
	}
	loose := right.Backup.Repositories["main"].EncryptionKeyFile
	if err := os.Chmod(loose, 0o640); err != nil {
		t.Fatal(err)
	}
	r.updater.Configure(&right) // only a warning
	untouched("a key that others may read", v.Fetch(ctx, restore, quiet), "others may read", "chmod 600")
	if err := os.Chmod(loose, 0o600); err != nil {
		t.Fatal(err)
	}
	for url, want := range map[string]string{"file:///nowhere/at/all": "does not exist", "s3://u:secret@h/x": "credentials do not belong"} {
		next := right
		next.Backup.Repositories = map[string]config.Repository{"main": {URL: url, EncryptionKeyFile: right.Backup.Repositories["main"].EncryptionKeyFile}}
		r.updater.Configure(&next)
		err := v.Fetch(ctx, restore, quiet)
		if untouched(url, err, want); strings.Contains(fmt.Sprint(err)+r.Said(), "secret") {
			t.Errorf("a secret is shown: %v", err)
		}
	}
	locked := right
	locked.Backup.Repositories = map[string]config.Repository{"main": {URL: right.Backup.Repositories["main"].URL, EncryptionKeyFile: filepath.Join(r.Cfg.Manager.Home, "none.key")}}
	r.updater.Configure(&locked)
	untouched("no key", v.Fetch(ctx, restore, quiet), "encryption_key_file", "no such file", "hint: the user")
	r.updater.Configure(&right)

	// Damage is found before the node is touched.
	folder := strings.TrimPrefix(right.Backup.Repositories["main"].URL, "file://")
	var packs []string
	_ = filepath.WalkDir(filepath.Join(folder, "packs"), func(path string, e os.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() {
			packs = append(packs, path)
		}
		return nil
	})
	if len(packs) == 0 {
		t.Fatal("no packs")
	}
	good := noderig.Must[[]byte](t)(os.ReadFile(packs[0]))
	bad := slices.Clone(good)
	bad[len(bad)/2] ^= 1
	_ = os.Chmod(packs[0], 0o600)
	if err := os.WriteFile(packs[0], bad, 0o600); err != nil {
		t.Fatal(err)
	}
	err = v.Fetch(ctx, restore, quiet)
	if untouched("a flipped bit", err, "damaged"); !errors.Is(err, operations.ErrDamaged) {
		t.Error(err)
	}
	verify := task(5, fsm.KindVerify, "", dataID)
	if _, err := v.Check(ctx, verify, quiet); !errors.Is(err, operations.ErrDamaged) {
		t.Error(err)
	}
	if err := os.WriteFile(packs[0], good, 0o600); err != nil {
		t.Fatal(err)
	}
	verify.Operation, verify.Trial = 6, true
	what, err := v.Check(ctx, verify, quiet)
	if untouched("a trial", nil); err != nil || !strings.Contains(what, "started from the backup at block #") {
		t.Errorf("%q, %v", what, err)
	}
	if left, _ := filepath.Glob(filepath.Join(v.paths.Config().Backup.Scratch, "*")); len(left) > 0 {
		t.Errorf("left: %q", left)
	}
	if got := said(); strings.Contains(got, "verify") { // the node was not touched
		t.Errorf("the hooks were told %q", got)
	}

	// If the data cannot be moved, it stays and the node comes back.
	if err := v.Fetch(ctx, restore, quiet); err != nil {
		t.Fatal(err)
	}
	r.File("aside", "in the way", r.Cfg.Node.DataDir, "/")
	if err := v.Replace(ctx, restore, quiet); err == nil || !strings.Contains(err.Error(), "was not replaced") {
		t.Errorf("%v", err)
	}
	starts++
	untouched("no folder for it", nil)
	if err := os.Remove(v.paths.Data(nodedata.AsideFolder)); err != nil {
		t.Fatal(err)
	}

	// After the rollback the node runs with its former data.
	r.Produce()
	head := r.head(made.Head + 5).HeadNum
	if err := v.Replace(ctx, restore, quiet); err != nil {
		t.Fatal(err)
	}
	if err := v.Settle(ctx, restore, true); err != nil {
		t.Fatal(err)
	}
	starts += 2
	untouched("put back", nil)
	if got := r.head(0).HeadNum; got < head-1 {
		t.Errorf("#%d, it was #%d", got, head)
	}
	if got := said(); !strings.Contains(got, "post restore 4 failed\n") {
		t.Errorf("the hooks were told %q", got)
	}
	if err := v.Forget(ctx, func(string) bool { return false }); err != nil {
		t.Error(err)
	}
	if left, _ := filepath.Glob(v.paths.Data("*", "*", "blocks")); len(left) > 0 {
		t.Errorf("left: %q", left)
	}
}

// key gives the repository its own encryption key.
func (r *rig) key(name string) {
	r.T.Helper()
	text, _, err := worker.NewKey(time.Now())
	if err != nil {
		r.T.Fatal(err)
	}
	next := *r.Cfg
	repository := next.Backup.Repositories["main"]
	repository.EncryptionKeyFile = r.File(name+".key", string(text))
	next.Backup.Repositories = map[string]config.Repository{"main": repository}
	r.Cfg = &next
}

// TestADirtyNodeIsNotCopied: only data from a clean stop is stored, and the node is always started again.
func TestADirtyNodeIsNotCopied(t *testing.T) {
	t.Parallel()
	r := producing(t)
	r.head(5)
	r.runner.step = func(op string) {
		if op == "stop" {
			if err := os.Remove(r.runner.paths.Data("state", "chain_head.dat")); err != nil {
				t.Error(err)
			}
		}
	}
	err := r.runner.Copy(t.Context(), task(1, fsm.KindBackup, fsm.CopiesData, dataID), quiet)
	if !errors.Is(err, node.ErrNotClean) {
		t.Errorf("%v", err)
	}
	if _, err := r.runner.Store(t.Context(), task(1, fsm.KindBackup, fsm.CopiesData, dataID), quiet); err == nil || !strings.Contains(err.Error(), "no data to upload") {
		t.Errorf("%v", err)
	}
}

// TestAnOperationThatEnds starts the node again, because it is wanted.
func TestAnOperationThatEnds(t *testing.T) {
	t.Parallel()
	r := producing(t)
	r.head(5)
	ctx, cancel := context.WithCancelCause(t.Context())
	r.runner.step = func(op string) {
		if op == "stop" {
			cancel(operations.ErrOver)
		}
	}
	if err := r.runner.Copy(ctx, task(1, fsm.KindBackup, fsm.CopiesData, dataID), quiet); err == nil {
		t.Error("it came through")
	}
	if st := r.Supervisor.Status(); st.State != node.StateRunning || st.Starts != 2 {
		t.Errorf("%s", st)
	}
}

// TestADirtyDatabase checks what each policy reports.
func TestADirtyDatabase(t *testing.T) {
	t.Parallel()
	for _, policy := range []string{config.RestoreLast, config.RestoreFirst, config.RestoreOff} {
		t.Run(policy, func(t *testing.T) {
			t.Parallel()
			r := newBackupRig(t)
			r.Cfg.Backup.AutoRestore = policy
			r.Up()
			r.Produce()
			r.head(5)
			restarts := r.Supervisor.Status().Restarts
			r.Supervisor.Kill()
			if policy != config.RestoreFirst {
				r.Until("replayed", func() bool {
					st := r.Supervisor.Status()
					return st.State == node.StateRunning && st.Restarts > restarts
				})
				if reason, _ := r.runner.Dirty(); reason != "" {
					t.Error(reason)
				}
				// Blocks that do not start at block 1 cannot be replayed.
				r.head(3)
				if err := r.Supervisor.Stop(t.Context()); err != nil {
					t.Fatal(err)
				}
				if err := errors.Join(os.Remove(r.runner.paths.Data("state", "chain_head.dat")), os.Remove(r.runner.paths.Data("blocks", "blocks.index"))); err != nil {
					t.Fatal(err)
				}
				_ = r.StartNode(t.Context())
			}
			r.Until("down", func() bool { return r.Supervisor.Status().State == node.StateFailed })
			reason, restore := r.runner.Dirty()
			if exit := r.Supervisor.Status().LastExit; exit.Dirty() && reason == "" || restore != (policy != config.RestoreOff) && reason != "" {
				t.Errorf("%q, %v, %s", reason, restore, r.Supervisor.Status())
			}
			if policy != config.RestoreFirst {
				return
			}
			if reason == "" || !restore {
				t.Errorf("%q, %v", reason, restore)
			}
			s := fsm.New()
			s.Operations = []fsm.Operation{{Kind: fsm.KindRestore, Outcome: fsm.Running, Task: &fsm.Task{Member: "m1"}}}
			r.updater.cluster.Store(s)
			if left := r.runner.starter.untilReplay(); left != restoreCheckInterval {
				t.Errorf("it waits %s beside a restore", left)
			}
			// Nothing to restore: the blocks are replayed at once, here or by the runner's own loop.
			r.updater.cluster.Store(fsm.New())
			if r.runner.starter.untilReplay() == 0 {
				r.runner.starter.replay()
			}
			r.Until("replayed", func() bool { return r.Supervisor.Status().State == node.StateRunning })
		})
	}
}

// TestADiskThatIsFull uses a data folder on a small file system: data that does not fit is refused before anything is touched, and a disk that fills
// up midway loses nothing.
func TestADiskThatIsFull(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("mounts a file system, which root may")
	}
	t.Parallel()
	r := newBackupRig(t)
	disk := t.TempDir()
	if err := unix.Mount("tmpfs", disk, "tmpfs", 0, "size=24m"); err != nil {
		t.Skip("mounts a file system, which this machine does not allow: ", err)
	}
	t.Cleanup(func() {
		if err := unix.Unmount(disk, unix.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	r.Cfg.Node.DataDir = filepath.Join(disk, "data")
	r.Cfg.Node.Args = append(r.Cfg.Node.Args, "--resource-monitor-not-shutdown-on-threshold-exceeded")
	r.Up()
	r.Produce()
	r.head(5)
	made := r.backUp(task(1, fsm.KindBackup, fsm.CopiesData, dataID))
	left := noderig.Must[uint64](t)(fsutil.Available(disk))
	if err := os.WriteFile(filepath.Join(disk, "ballast"), make([]byte, left-256<<10), 0o600); err != nil {
		t.Fatal(err)
	}
	restore := task(2, fsm.KindRestore, "", dataID)
	if err := r.runner.Fetch(t.Context(), restore, quiet); !errors.Is(err, errNoRoom) {
		t.Errorf("%v", err)
	}
	r.runner.setFree(func(string) (uint64, error) { return 1 << 40, nil }) // it fills up midway
	if err := r.runner.Fetch(t.Context(), restore, quiet); err == nil || !strings.Contains(err.Error(), "no space left") {
		t.Errorf("%v", err)
	}
	if st := r.Supervisor.Status(); st.State != node.StateRunning || st.Starts != 2 {
		t.Errorf("%s", st)
	}
	if err := os.Remove(filepath.Join(disk, "ballast")); err != nil {
		t.Fatal(err)
	}
	r.restore(restore)
	if got := r.head(0); got.HeadNum < made.Head {
		t.Errorf("%+v", got)
	}
}
