package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"roundtable/internal/lib/proc"
	"roundtable/test/poll"
)

func hook(ctx context.Context, mode string) ([]string, error) {
	return RunHook(ctx, os.Args[0], []string{mode}, []string{"NODE_TEST_ROLE=hook", "HOOK_WORD=now"})
}

func TestHook(t *testing.T) {
	t.Setenv("ROUNDTABLE_TOKEN", "secret")
	lines, err := hook(t.Context(), "agrees")
	if err != nil || strings.Join(lines, "|") != "checking now " {
		t.Errorf("%q %v", lines, err)
	}

	_, err = hook(t.Context(), "refuses")
	var e *HookError
	if !errors.As(err, &e) || e.Text != "exit code 7" || len(e.Lines) != maxHookLines ||
		e.Lines[maxHookLines-2] != "reason 99" || e.Err != nil {
		t.Errorf("%+v", e)
	}
	if text := err.Error(); strings.Contains(text, "5KQ") || !strings.Contains(text, "output: ") || strings.Contains(text, "reason 9 ") {
		t.Error(text)
	}

	lines, err = hook(t.Context(), "flood")
	if err != nil || len(lines) != maxHookLines || lines[maxHookLines-1] != "the end" ||
		len(lines[0]) != maxHookLineSize {
		t.Error(len(lines), err)
	}

	if _, err = RunHook(t.Context(), "/nonexistent/hook", nil, nil); !errors.As(err, &e) || !errors.Is(err, os.ErrNotExist) {
		t.Error(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err = hook(ctx, "agrees"); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}

// TestHookIsKilledWithItsGroup at the end of its context, even if it ignores signals.
func TestHookIsKilledWithItsGroup(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	file := filepath.Join(t.TempDir(), "pid")
	t.Setenv("HOOK_FILE", file)
	done := make(chan error, 1)
	go func() {
		_, err := hook(ctx, "hangs")
		done <- err
	}()
	pid := 0
	poll.True(t, time.Minute, "the hook has started its child", func() bool {
		text, _ := os.ReadFile(file)
		pid, _ = strconv.Atoi(string(text))
		return pid != 0
	})
	cancel()
	err := <-done
	var e *HookError
	if !errors.As(err, &e) || !errors.Is(err, context.Canceled) || !strings.Contains(e.Text, "killed after ") || !slices.Contains(e.Lines, fmt.Sprint("pid ", pid)) {
		t.Fatal(err, e)
	}
	poll.True(t, 10*time.Second, "the hook's child has ended", func() bool {
		alive, err := proc.Default.Alive(pid)
		return err == nil && !alive
	})
}
