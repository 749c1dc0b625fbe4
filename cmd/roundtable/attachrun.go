package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"

	"roundtable/internal/child"
	"roundtable/node/attach"
)

// programRunner runs external commands for attach and detach. Each gets its own session, so that neither Ctrl-C nor a dropped
// SSH connection reaches the command or a node that it starts. Output goes to files, which that node may keep open.
type programRunner struct {
	logf func(format string, args ...any) // shows the commands' warnings, if set

	mu     sync.Mutex
	open   map[string]string // maps the output files still in use to their command lines
	warned []string
}

// localSystem returns this machine for a command that starts no node.
func localSystem(con *console) *attach.System {
	r := &programRunner{logf: con.err.Line}
	return attach.ThisSystem(r.run)
}

// run runs a program, waits for it, and returns its standard output. When ctx is done, it kills the program's whole
// process group.
func (r *programRunner) run(ctx context.Context, program string, args ...string) (string, error) {
	line := program + " " + strings.Join(args, " ")
	stdout, err := r.createOutput(line)
	if err != nil {
		return "", err
	}
	defer stdout.Close()
	stderr, err := r.createOutput(line)
	if err != nil {
		r.removeOutputs(stdout)
		return "", err
	}
	defer stderr.Close()
	c := exec.CommandContext(ctx, program, args...)
	c.Stdout = stdout
	c.Stderr = stderr
	c.Cancel = func() error { return syscall.Kill(-c.Process.Pid, syscall.SIGKILL) }
	failed := child.Run(c, child.Options{NewSession: true, SpareGroup: true, User: child.UserOf(ctx)})
	answer, answerErr := os.ReadFile(stdout.Name())
	messages, messagesErr := os.ReadFile(stderr.Name())
	if c.Process != nil && syscall.Kill(-c.Process.Pid, 0) == nil {
		context.AfterFunc(ctx, func() { _ = c.Cancel(); r.removeOutputs(stdout, stderr) })
	} else {
		r.removeOutputs(stdout, stderr)
	}
	if failed != nil {
		printed := lastLines(string(answer)) + "\n" + lastLines(string(messages)) // scripts complain on either stream
		return "", fmt.Errorf("%s: %w\n%s", line, failed, strings.TrimSpace(printed))
	}
	r.warn(program, lastLines(string(messages)))
	return string(answer), errors.Join(answerErr, messagesErr)
}

// warn shows what a successful program wrote to standard error. An engine repeats its warning at every call, so each
// text is shown once.
func (r *programRunner) warn(program, text string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if text == "" || r.logf == nil || slices.Contains(r.warned, text) {
		return
	}
	r.warned = append(r.warned, text)
	r.logf("%s says: %s", filepath.Base(program), text)
}

func (r *programRunner) createOutput(line string) (*os.File, error) {
	file, err := os.CreateTemp("", "roundtable-*.log")
	if err != nil {
		return nil, err
	}
	r.track(file.Name(), line)
	return file, nil
}

func (r *programRunner) removeOutputs(files ...*os.File) {
	for _, file := range files {
		r.track(file.Name(), "")
		_ = os.Remove(file.Name())
	}
}

func (r *programRunner) track(file, line string) {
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
func (r *programRunner) close(logf func(format string, args ...any)) {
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
