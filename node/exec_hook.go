package node

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/internal/lib/private"
)

const (
	defaultHookTimeout = 10 * time.Minute // if the context has no deadline
	maxHookLines       = 20               // last lines of its output to keep
	maxHookLineSize    = 1 << 10          // bytes kept per line
)

// Hook is an operator's executable. It may print any secret, so its output is in no error, and only in the member's
// own log.
type Hook struct {
	Path  string
	Args  []string
	Env   []string     // added to this process's environment without ROUNDTABLE_*
	Input []byte       // its stdin
	Log   *slog.Logger // receives the output; nil = discard
}

// HookError describes a failed hook.
type HookError struct {
	Path string
	Text string // how it exited, or why it failed to start
	Err  error  // ctx.Err() if the hook was canceled or timed out, or why it failed to start; otherwise nil
}

// Error returns the description.
func (e *HookError) Error() string { return "node: hook " + e.Path + ": " + e.Text }

// Unwrap returns Err.
func (e *HookError) Unwrap() error { return e.Err }

// Run runs the hook to completion in its own process group, and returns the last lines of stdout and stderr. Any exit
// code but 0 is a *HookError. When ctx ends, or after ten minutes if ctx has no deadline, the whole group is killed.
func (h Hook) Run(ctx context.Context) (private.Output, error) {
	lines, failure := h.run(ctx)
	output := private.NewOutput(strings.Join(lines, "\n"))
	isLogged := logHookOutput(h.Log, h.Path, output, failure != nil)
	if failure == nil {
		return output, nil
	}
	if isLogged {
		failure.Text += outputNote
	}
	return output, failure
}

// outputNote ends the error of an operator's program whose output was logged.
const outputNote = " (its output is in: roundtable logs MEMBER)"

// logHookOutput logs what an operator's program printed, and reports whether there was anything. The output of a failure
// has the highest level, so that no setting discards it.
func logHookOutput(log *slog.Logger, path string, output private.Output, failed bool) bool {
	if log == nil || output.IsEmpty() {
		return false
	}
	level := slog.LevelInfo
	if failed {
		level = slog.LevelError
	}
	output.Log(log, level, "a hook printed", "hook", path)
	return true
}

func (h Hook) run(ctx context.Context) ([]string, *HookError) {
	if _, ok := ctx.Deadline(); !ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, defaultHookTimeout)
		defer cancel()
	}
	if err := ctx.Err(); err != nil {
		return nil, &HookError{Path: h.Path, Text: "not started", Err: err}
	}
	stdin, err := inputFile(h.Input)
	if err != nil {
		return nil, &HookError{Path: h.Path, Text: err.Error(), Err: err}
	}
	defer stdin.Close()
	begun := time.Now()
	var lines []string // owned by the reader until finish returns
	c, finish, err := startHelper(h.Path, h.Args, helperEnv(nil, h.Env), stdin, func(b []byte) {
		lines = lastLines(lines, b)
	})
	if err != nil {
		return nil, &HookError{Path: h.Path, Text: err.Error(), Err: err}
	}
	_ = Expendable(c.PID())
	select {
	case <-c.Done():
	case <-ctx.Done():
		if !c.KillAndWait() {
			finish()
			return lines, &HookError{Path: h.Path, Text: unkillableText(c), Err: ctx.Err()}
		}
	}
	finish()
	code, signal := c.Exit()
	if code == 0 {
		return lines, nil
	}
	e := &HookError{Path: h.Path, Text: describeExit(c)}
	if err := ctx.Err(); err != nil && signal == syscall.SIGKILL {
		e.Text = fmt.Sprintf("killed after %s: %v", time.Since(begun).Round(100*time.Millisecond), err)
		e.Err = err
	}
	return lines, e
}

// inputFile returns an in-memory file holding input, or nil without input. Unlike a pipe, it needs no concurrent
// writer.
func inputFile(input []byte) (*os.File, error) {
	if len(input) == 0 {
		return nil, nil //nolint:nilnil // a nil file can be closed, and stands for no input
	}
	fd, err := unix.MemfdCreate("hook", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("create hook input: %w", err)
	}
	f := os.NewFile(uintptr(fd), "hook")
	if _, err := f.WriteAt(input, 0); err != nil {
		f.Close()
		return nil, fmt.Errorf("write hook input: %w", err)
	}
	return f, nil
}
