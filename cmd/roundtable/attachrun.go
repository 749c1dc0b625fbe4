package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"sync"
	"syscall"

	"roundtable/internal/lib/child"
)

// runner runs external commands for attach and detach. Each gets its own session, so that neither Ctrl-C nor a dropped
// SSH connection reaches the command or a node that it starts. Output goes to a file, which that node may keep open.
type runner struct {
	mu   sync.Mutex
	open map[string]string // maps the output files still in use to their command lines
}

// run runs a program and waits for it. When ctx is done, it kills the program's whole process group.
func (r *runner) run(ctx context.Context, program string, args ...string) (string, error) {
	line := program + " " + strings.Join(args, " ")
	out, err := os.CreateTemp("", "roundtable-*.log")
	if err != nil {
		return "", err
	}
	defer out.Close()
	r.track(out.Name(), line)
	c := exec.CommandContext(ctx, program, args...)
	c.Stdout = out
	c.Stderr = out
	c.Cancel = func() error { return syscall.Kill(-c.Process.Pid, syscall.SIGKILL) }
	failed := child.Run(c, child.Options{NewSession: true, SpareGroup: true, User: child.UserOf(ctx)})
	text, err := os.ReadFile(out.Name())
	forget := func() {
		r.track(out.Name(), "")
		_ = os.Remove(out.Name())
	}
	if c.Process != nil && syscall.Kill(-c.Process.Pid, 0) == nil {
		context.AfterFunc(ctx, func() { _ = c.Cancel(); forget() })
	} else {
		forget()
	}
	if failed != nil {
		return "", fmt.Errorf("%s: %w\n%s", line, failed, lastLines(string(text)))
	}
	return string(text), err
}

func (r *runner) track(file, line string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.open == nil {
		r.open = map[string]string{}
	}
	r.open[file] = line
	if line == "" {
		delete(r.open, file)
	}
}

// close deletes the empty output files and reports the others, since a node may be logging to them.
func (r *runner) close(logf func(format string, args ...any)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for file, line := range r.open {
		if info, err := os.Stat(file); err == nil && info.Size() > 0 {
			logf("the output of `%s` goes to %s", line, file)
		} else {
			_ = os.Remove(file)
		}
	}
}

func lastLines(text string) string {
	const maxLines = 10
	lines := strings.Split(strings.TrimSpace(text), "\n")
	return strings.Join(lines[max(0, len(lines)-maxLines):], "\n")
}

// trapSignals turns terminal and hangup signals into context cancellation, so that the steps decide where to stop. It
// also catches SIGPIPE. Signals are caught rather than ignored, because children inherit ignored signals.
func trapSignals(ctx context.Context, logf func(format string, args ...any)) (context.Context, func()) {
	ctx, cancel := context.WithCancel(ctx)
	signals := make(chan os.Signal, 1)
	pipes := make(chan os.Signal, 1)
	done := make(chan struct{})
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT, syscall.SIGTSTP)
	signal.Notify(pipes, syscall.SIGPIPE) // keep going if stdout or stderr is closed
	go func() {
		for {
			select {
			case s := <-signals:
				cancel()
				logf("%s: stopping once the old node or the cluster can sign; a move in progress finishes first", s)
			case <-done:
				return
			}
		}
	}()
	return ctx, func() {
		signal.Stop(signals)
		signal.Stop(pipes)
		close(done)
		cancel()
	}
}
