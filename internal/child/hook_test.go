package child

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

	"roundtable/internal/proc"
	"roundtable/test/kit"
)

func hook(ctx context.Context, mode string) ([]string, error) {
	h := Hook{Path: os.Args[0], Args: []string{mode}, Env: []string{roleVariable + "=hook", "HOOK_WORD=now"}}
	output, err := h.Run(ctx)
	return strings.Split(output.Reveal(), "\n"), err
}

func runHook(ctx context.Context, path string, args ...string) error {
	_, err := Hook{Path: path, Args: args}.Run(ctx)
	return err
}

func TestHook(t *testing.T) {
	t.Setenv("ROUNDTABLE_TOKEN", "secret")
	lines, err := hook(t.Context(), "agrees")
	if err != nil || strings.Join(lines, "|") != "checking now " {
		t.Errorf("%q %v", lines, err)
	}

	lines, err = hook(t.Context(), "refuses")
	var e *HelperError
	if !errors.As(err, &e) || e.Text != "exit code 7" || len(lines) != maxTailLines ||
		lines[maxTailLines-2] != "reason 99" || e.Err != nil {
		t.Errorf("%+v", e)
	}
	if text := strings.Join(lines, "\n"); strings.Contains(text, "5KQ") || strings.Contains(text, "reason 9\n") {
		t.Error(text)
	}

	lines, err = hook(t.Context(), "flood")
	if err != nil || len(lines) != maxTailLines || lines[maxTailLines-1] != "the end" ||
		len(lines[0]) != maxTailLineSize {
		t.Error(len(lines), err)
	}

	if err = runHook(t.Context(), "/nonexistent/hook"); !errors.As(err, &e) || !errors.Is(err, os.ErrNotExist) {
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
	var lines []string
	go func() {
		var err error
		lines, err = hook(ctx, "hangs")
		done <- err
	}()
	pid := 0
	kit.AwaitTrue(t, time.Minute, "the hook has started its child", func() bool {
		text, _ := os.ReadFile(file)
		pid, _ = strconv.Atoi(string(text))
		return pid != 0
	})
	cancel()
	err := <-done
	var e *HelperError
	if !errors.As(err, &e) || !errors.Is(err, context.Canceled) || !strings.Contains(e.Text, "killed after ") ||
		!slices.Contains(lines, fmt.Sprint("pid ", pid)) {
		t.Fatal(err, e)
	}
	kit.AwaitTrue(t, 10*time.Second, "the hook's child has ended", func() bool {
		alive, err := proc.Default.Alive(pid)
		return err == nil && !alive
	})
}
