package node

import (
	"context"
	"fmt"
	"os"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/internal/lib/redact"
)

const (
	defaultHookTimeout = 10 * time.Minute // if the context has no deadline
	maxHookLines       = 20               // last lines of its output to keep
	maxHookLineSize    = 1 << 10          // bytes kept per line
)

// HookError describes a failed hook.
type HookError struct {
	Path  string
	Text  string   // how it exited, or why it failed to start
	Lines []string // the last lines of its output, masked
	Err   error    // ctx.Err() if the hook was canceled or timed out, or why it failed to start; otherwise nil
}

// Error returns the description and the last lines of output.
func (e *HookError) Error() string {
	s := "node: hook " + e.Path + ": " + e.Text
	if len(e.Lines) > 0 {
		s += "; output: " + strings.Join(e.Lines, " | ")
	}
	return s
}

// Unwrap returns Err.
func (e *HookError) Unwrap() error { return e.Err }

// RunHook runs an operator's executable to completion in its own process group, with an empty stdin. Its environment is
// that of this process without ROUNDTABLE_* variables, plus env. RunHook returns the last lines of stdout and stderr,
// masked. Any exit code but 0 is a *HookError. When ctx ends, or after ten minutes if ctx has no deadline, the whole
// group is killed.
func RunHook(ctx context.Context, path string, args, env []string) ([]string, error) {
	return RunHookInput(ctx, path, args, env, nil)
}

// RunHookInput is like RunHook, but supplies input on stdin.
func RunHookInput(ctx context.Context, path string, args, env []string, input []byte) ([]string, error) {
	if _, ok := ctx.Deadline(); !ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, defaultHookTimeout)
		defer cancel()
	}
	if err := ctx.Err(); err != nil {
		return nil, &HookError{Path: path, Text: "not started", Err: err}
	}
	stdin, err := inputFile(input)
	if err != nil {
		return nil, &HookError{Path: path, Text: err.Error(), Err: err}
	}
	defer stdin.Close()
	redact.Refresh()
	begun := time.Now()
	var lines []string // owned by the reader until finish returns
	c, finish, err := startHelper(path, args, helperEnv(nil, env), stdin, func(b []byte) { lines = lastLines(lines, b) })
	if err != nil {
		return nil, &HookError{Path: path, Text: err.Error(), Err: err}
	}
	_ = Expendable(c.PID())
	select {
	case <-c.Done():
	case <-ctx.Done():
		if !c.KillAndWait() {
			finish()
			return nil, &HookError{Path: path, Text: unkillableText(c), Err: ctx.Err()}
		}
	}
	finish()
	redact.Refresh() // the hook may have renewed a credential
	for i, line := range lines {
		lines[i] = redact.Output(line)
	}
	code, signal := c.Exit()
	if code == 0 {
		return lines, nil
	}
	e := &HookError{Path: path, Text: describeExit(c), Lines: lines}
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
