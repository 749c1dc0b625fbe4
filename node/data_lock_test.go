package node

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"roundtable/internal/stuck"
	"roundtable/node/nodelog"
)

// The file is empty while its holder rewrites it, and `kill 0` would signal the operator's own process group.
func TestALockOfAnUnknownHolderNamesNoPID(t *testing.T) {
	dir := t.TempDir()
	lock := must[*Lock](t)(AcquireLock(dir))
	defer func() { _ = lock.Release() }()
	if err := os.Truncate(filepath.Join(dir, LockName), 0); err != nil {
		t.Fatal(err)
	}
	_, err := AcquireLock(dir)
	if !errors.Is(err, ErrLocked) || strings.Contains(err.Error(), "kill") {
		t.Errorf("got %v, want ErrLocked without a kill command", err)
	}
}

func TestACopiedLockFileHasNoOrphan(t *testing.T) {
	original, clone := t.TempDir(), t.TempDir()
	lock := must[*Lock](t)(AcquireLock(original))
	if err := lock.SetChild(os.Getpid()); err != nil {
		t.Fatal(err)
	}
	text := must[[]byte](t)(os.ReadFile(filepath.Join(original, LockName)))
	if err := os.WriteFile(filepath.Join(clone, LockName), text, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := lock.Release(); err != nil {
		t.Fatal(err)
	}
	for dir, want := range map[string]int{original: os.Getpid(), clone: 0} {
		lock := must[*Lock](t)(AcquireLock(dir))
		if got := lock.Orphan(); got != want {
			t.Errorf("%s: got the orphan %d, want %d", dir, got, want)
		}
		if err := lock.Release(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestARecordedPIDMayBelongToAnyThreadAfterAReboot(t *testing.T) {
	for _, task := range must[[]os.DirEntry](t)(os.ReadDir("/proc/self/task")) {
		child := processOf(must[int](t)(strconv.Atoi(task.Name())))
		child.Boot = "an earlier boot"
		lock := must[*Lock](t)(AcquireLock(t.TempDir()))
		lock.content.Child = &child
		if clean, err := lock.reap(t.Context(), reapLimits(time.Second), slog.New(slog.DiscardHandler)); !clean || err != nil {
			t.Errorf("thread %d: got clean = %t and the error %v, want the child to count as gone", child.PID, clean, err)
		}
		if err := lock.Release(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestTheStopLimitAppliesToAnOrphan(t *testing.T) {
	orphan := exec.CommandContext(t.Context(), "sh", "-c", "trap '' TERM; echo; exec sleep 600")
	stdout, err := orphan.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := orphan.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = orphan.Wait() })
	must[int](t)(stdout.Read(make([]byte, 1))) // it now ignores SIGTERM

	pipeline := nodelog.NewPipeline(nodelog.PipelineConfig{})
	defer pipeline.Close()
	s := must[*Supervisor](t)(New(Config{
		ConfigDir: t.TempDir(), DataDir: t.TempDir(), Path: "nodeos", Pipeline: pipeline,
		Ready: func(context.Context) error { return nil }, StopTimeout: time.Hour, StopLimit: time.Millisecond,
	}))
	defer func() { _ = s.Close() }()
	if err := s.lock.SetChild(orphan.Process.Pid); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	if err := s.reapOrphan(ctx); err != nil {
		t.Errorf("got %v, want the orphan to be killed at the stop limit", err)
	}
}

func reapLimits(still time.Duration) stuck.HangLimits {
	return stuck.HangLimits{Still: still, Whole: defaultStopLimit}
}
