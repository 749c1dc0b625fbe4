package node

import (
	"context"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/internal/lib/proc"
	"roundtable/internal/lib/redact"
)

const (
	maxWorkerLineSize  = 1 << 20          // maximum length of a line on stdout
	workerStopTimeout  = 10 * time.Second // time between SIGTERM and SIGKILL
	workerDrainTimeout = 10 * time.Second // how long to wait for a dead worker's last lines
)

// WorkerConfig configures RunWorker.
type WorkerConfig struct {
	Path string
	Args []string
	Env  []string // added to this process's environment without ROUNDTABLE_*

	// Stdin is read to its end by a separate goroutine: it must not block forever, unless it is an *os.File.
	// nil = empty.
	Stdin io.Reader

	// Line receives each line of stdout without its newline, from one goroutine and never after RunWorker has returned;
	// it must not retain the slice. A slow Line blocks the worker's writes. nil = discard.
	Line func([]byte)

	// Said receives each line of stderr, as Line does for stdout; long lines are truncated. If Said is nil, only the
	// last lines are kept, for the returned error.
	Said func([]byte)

	Nice     bool          // run at nice 19 and in the idle I/O class, to use only idle resources
	Patience time.Duration // time between SIGTERM and SIGKILL when ctx ends; 0 = 10 s
}

// WorkerError describes a failed worker.
type WorkerError struct {
	Path   string
	Text   string         // how it exited, or why it failed to start
	Code   int            // exit code, -1 if killed by a signal or never started
	Signal syscall.Signal // 0 if it exited
	Lines  []string       // the last lines of stderr, masked; none if Said got them
	Err    error          // ctx.Err() if ctx stopped the worker, or the error from starting it; otherwise nil
}

// Error returns the description and the last lines of stderr.
func (e *WorkerError) Error() string {
	s := "node: worker " + e.Path + ": " + e.Text
	if len(e.Lines) > 0 {
		s += "; output: " + strings.Join(e.Lines, " | ")
	}
	return s
}

// Unwrap returns Err.
func (e *WorkerError) Unwrap() error { return e.Err }

// RunWorker runs one of Roundtable's own programs to completion, in a new process group that dies with this process. A
// nonzero exit code yields a *WorkerError, as does a stdout line over 1 MiB, which Line does not receive. When ctx
// ends, the worker gets SIGTERM, and after Patience its whole group gets SIGKILL. The error then wraps ctx.Err(),
// but a worker that still succeeds yields no error. RunWorker returns even if the worker cannot be killed.
func RunWorker(ctx context.Context, cfg WorkerConfig) error {
	fail := func(err error) error {
		return &WorkerError{Path: cfg.Path, Text: err.Error(), Code: -1, Err: err}
	}
	if err := ctx.Err(); err != nil {
		return fail(err)
	}
	setDefault(&cfg.Patience, workerStopTimeout)
	cmd := exec.Command(cfg.Path, cfg.Args...) //nolint:noctx // it is stopped by signals, SIGTERM first
	cmd.Env = helperEnv(nil, cfg.Env)
	cmd.Stdin = cfg.Stdin
	cmd.WaitDelay = time.Second // limits the wait for Stdin to be copied

	var stderrLines []string // owned by the stderr reader until finish returns
	tooLong := false         // owned by stdout's reader
	c, finish, err := startPiped(cmd, []output{
		{limit: maxWorkerLineSize, line: func(b []byte, cut bool) {
			switch {
			case cut:
				tooLong = true
			case cfg.Line != nil:
				cfg.Line(trimEnd(b))
			}
		}},
		{limit: maxLineSize, line: func(b []byte, _ bool) {
			if cfg.Said != nil {
				cfg.Said(trimEnd(b))
				return
			}
			stderrLines = lastLines(stderrLines, b)
		}},
	})
	if err != nil {
		return fail(err)
	}
	_ = Expendable(c.PID())
	if cfg.Nice {
		lowerPriority(c.PID())
	}
	killed := false
	select {
	case <-c.Done():
	case <-ctx.Done():
		_ = c.Signal(syscall.SIGTERM)
		if !closedWithin(c.Done(), cfg.Patience) {
			killed = true
			if !c.KillAndWait() {
				finish(0)
				return &WorkerError{Path: cfg.Path, Text: unkillableText(c), Code: -1, Lines: stderrLines, Err: ctx.Err()}
			}
		}
	}
	all := finish(workerDrainTimeout)
	code, signal := c.Exit()
	e := &WorkerError{Path: cfg.Path, Text: describeExit(c), Code: code, Signal: signal, Lines: stderrLines}
	switch {
	case code != 0 && ctx.Err() != nil:
		e.Err = ctx.Err()
		if killed {
			e.Text = fmt.Sprintf("killed %s after SIGTERM", cfg.Patience)
		}
		e.Text += ": " + e.Err.Error()
	case code != 0:
	case tooLong:
		e.Text = fmt.Sprintf("a line of its output is longer than %d bytes", maxWorkerLineSize)
	case !all:
		e.Text = "its output was not read to the end: another process is holding the pipe open"
	default:
		return nil
	}
	return e
}

// lowerPriority gives all threads of a process group, and their future children, nice 19 and the idle I/O class. A
// failure (an unusual kernel, a seccomp filter) is ignored.
func lowerPriority(pgid int) {
	_ = unix.Setpriority(unix.PRIO_PGRP, pgid, 19)
	_, _, _ = unix.Syscall(unix.SYS_IOPRIO_SET, proc.IOPrioWhoGroup, uintptr(pgid),
		proc.IOPrioClassIdle<<proc.IOPrioClassShift)
}

// lastLines appends a masked, truncated line and keeps only the most recent ones.
func lastLines(lines []string, b []byte) []string {
	text := redact.Text(string(trimEnd(b))) // before the cut, because half a secret would not be recognized
	lines = append(lines, text[:min(len(text), maxHookLineSize)])
	if len(lines) > maxHookLines {
		lines = append(lines[:0], lines[1:]...)
	}
	return lines
}
