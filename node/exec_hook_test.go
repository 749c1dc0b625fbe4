package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"roundtable/internal/lib/private"
	"roundtable/internal/lib/proc"
	"roundtable/test/files"
	"roundtable/test/poll"
)

func hook(ctx context.Context, mode string) ([]string, error) {
	h := Hook{Path: os.Args[0], Args: []string{mode}, Env: []string{"NODE_TEST_ROLE=hook", "HOOK_WORD=now"}}
	output, err := h.Run(ctx)
	return strings.Split(output.Reveal(), "\n"), err
}

func runHook(ctx context.Context, path string, args ...string) error {
	_, err := Hook{Path: path, Args: args}.Run(ctx)
	return err
}

// revealing writes private output as text, like the handler of the member's own log.
type revealing struct{ slog.Handler }

func revealingLog(to *logText) *slog.Logger { return slog.New(revealing{slog.NewTextHandler(to, nil)}) }

func (h revealing) Handle(ctx context.Context, r slog.Record) error {
	shown := slog.NewRecord(r.Time, r.Level, r.Message, r.PC)
	for a := range r.Attrs {
		if output, ok := a.Value.Any().(private.Output); ok {
			a.Value = slog.StringValue(output.Reveal())
		}
		shown.AddAttrs(a)
	}
	return h.Handler.Handle(ctx, shown)
}

func TestWhatAFailedHookPrintsIsOnlyInThePrivateLog(t *testing.T) {
	script := "#!/bin/sh\nset -x\nLOGIN=correct-horse\necho \"$LOGIN\"\nexit $STATUS\n"
	path := files.WriteMode(t, filepath.Join(t.TempDir(), "program"), script, 0o700)
	for name, run := range map[string]func(*slog.Logger) error{
		"a hook": func(log *slog.Logger) error {
			_, err := Hook{Path: path, Env: []string{"STATUS=3"}, Log: log}.Run(t.Context())
			return err
		},
		"a volume driver": func(log *slog.Logger) error {
			return Volume{Path: path, Env: []string{"STATUS=3"}, Log: log}.Release(t.Context(), "b1")
		},
		"a volume driver that prints no folder": func(log *slog.Logger) error {
			_, err := Volume{Path: path, Env: []string{"STATUS=0"}, Log: log}.Take(t.Context(), "b1", t.TempDir())
			return err
		},
	} {
		var own, other logText
		err := run(revealingLog(&own))
		if err == nil || strings.Contains(fmt.Sprintf("%v %#v", err, err), "horse") ||
			!strings.HasSuffix(err.Error(), outputNote) {
			t.Errorf("%s: got %v, want an error that only points to the output", name, err)
		}
		if got := own.String(); !strings.Contains(got, "correct-horse") || !strings.Contains(got, "level=ERROR") {
			t.Errorf("%s: the member's log has %q, want the output as an error", name, got)
		}
		_ = run(slog.New(slog.NewJSONHandler(&other, nil)))
		if got := other.String(); strings.Contains(got, "horse") {
			t.Errorf("%s: an ordinary log has %q, want no output", name, got)
		}
	}
}

func TestHook(t *testing.T) {
	t.Setenv("ROUNDTABLE_TOKEN", "secret")
	lines, err := hook(t.Context(), "agrees")
	if err != nil || strings.Join(lines, "|") != "checking now " {
		t.Errorf("%q %v", lines, err)
	}

	lines, err = hook(t.Context(), "refuses")
	var e *HookError
	if !errors.As(err, &e) || e.Text != "exit code 7" || len(lines) != maxHookLines ||
		lines[maxHookLines-2] != "reason 99" || e.Err != nil {
		t.Errorf("%+v", e)
	}
	if text := strings.Join(lines, "\n"); strings.Contains(text, "5KQ") || strings.Contains(text, "reason 9\n") {
		t.Error(text)
	}

	lines, err = hook(t.Context(), "flood")
	if err != nil || len(lines) != maxHookLines || lines[maxHookLines-1] != "the end" ||
		len(lines[0]) != maxHookLineSize {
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
	poll.True(t, time.Minute, "the hook has started its child", func() bool {
		text, _ := os.ReadFile(file)
		pid, _ = strconv.Atoi(string(text))
		return pid != 0
	})
	cancel()
	err := <-done
	var e *HookError
	if !errors.As(err, &e) || !errors.Is(err, context.Canceled) || !strings.Contains(e.Text, "killed after ") || !slices.Contains(lines, fmt.Sprint("pid ", pid)) {
		t.Fatal(err, e)
	}
	poll.True(t, 10*time.Second, "the hook's child has ended", func() bool {
		alive, err := proc.Default.Alive(pid)
		return err == nil && !alive
	})
}
