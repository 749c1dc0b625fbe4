package child

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"syscall"
	"time"
)

const (
	maxAnswerLineSize = 1 << 20          // maximum length of a line on stdout
	defaultPatience   = 10 * time.Second // time between SIGTERM and SIGKILL
	drainTimeout      = 10 * time.Second // how long to wait for a dead helper's last lines
	queryTimeout      = 10 * time.Second
)

// NoPatience is the Helper.Patience that kills a helper without sending SIGTERM first.
const NoPatience time.Duration = -1

// Helper is a program that runs to completion: a worker of ours, an operator's script, or a nodeos that only prints.
type Helper struct {
	Path    string
	Args    []string
	BaseEnv []string            // filtered by Environment; nil = this process's environment
	Env     []string            // added to BaseEnv
	User    *syscall.Credential // nil keeps ours

	// Stdin is read to its end by a separate goroutine: it must not block forever, unless it is an *os.File.
	// nil = empty.
	Stdin io.Reader

	// Stdout receives the program's answer, line by line without the newline, from one goroutine and never after Run
	// has returned; it must not retain the slice. A slow Stdout blocks the program's writes. nil = discard.
	Stdout func([]byte)

	// Stderr receives the program's messages in the same way; long lines are truncated. If Stderr is nil, only the last
	// lines are kept, for the returned error.
	Stderr func([]byte)

	// NoAnswer means that the program prints only messages. Stderr then receives both streams, in their order.
	NoAnswer bool

	// MayFork means that the program may be a script that starts others. They too get SIGTERM, and it is no error if
	// one of them leaves the group and keeps the output open.
	MayFork bool

	Nice     bool          // run at nice 19 and in the idle I/O class, to use only idle resources
	Patience time.Duration // time between SIGTERM and SIGKILL when ctx ends; 0 = 10 s
}

// HelperError describes a failed helper.
type HelperError struct {
	Path   string
	Text   string         // how it exited, or why it failed to start
	Code   int            // exit code, -1 if killed by a signal or never started
	Signal syscall.Signal // 0 if it exited
	Lines  []string       // the last lines of stderr, masked; none if Helper.Stderr got them
	Err    error          // ctx.Err() if ctx stopped the helper, or the error from starting it; otherwise nil
}

// Error returns the description and the last lines of stderr.
func (e *HelperError) Error() string {
	s := e.Path + ": " + e.Text
	if len(e.Lines) > 0 {
		s += "; output: " + strings.Join(e.Lines, " | ")
	}
	return s
}

// Unwrap returns Err.
func (e *HelperError) Unwrap() error { return e.Err }

// Run runs the helper to completion, in a new process group. It dies with this process, and is Expendable. Every error
// is a *HelperError. A nonzero exit code is one, and so is a line of the answer of over 1 MiB, which is dropped.
//
// When ctx ends, the helper gets SIGTERM, and after Patience its whole group gets SIGKILL. The error then wraps
// ctx.Err(), but a helper that still succeeds yields no error. Run returns even if the helper cannot be killed.
func (h Helper) Run(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return h.notStarted(err)
	}
	cmd := exec.Command(h.Path, h.Args...) //nolint:noctx // it is stopped by signals, SIGTERM first
	cmd.Env = append(Environment(h.BaseEnv), h.Env...)
	cmd.Stdin = h.Stdin
	cmd.WaitDelay = time.Second // limits the wait for Stdin to be copied

	var read helperOutput // owned by the readers until finish returns
	started := time.Now()
	p, finish, err := startPiped(cmd, h.User, h.outputs(&read))
	if err != nil {
		return h.notStarted(err)
	}
	_ = Expendable(p.PID())
	if h.Nice {
		LowerPriority(p.PID())
	}

	killedText := ""
	select {
	case <-p.Done():
	case <-ctx.Done():
		if h.terminate(p) {
			break
		}
		killedText = h.killedText(time.Since(started))
		if !p.KillAndWait() {
			finish(0)
			return &HelperError{Path: h.Path, Text: unkillableText(p), Code: -1, Lines: read.tail, Err: ctx.Err()}
		}
	}
	isComplete := true
	if h.MayFork {
		finish(time.Second)
	} else {
		isComplete = finish(drainTimeout)
	}

	code, signal := p.Exit()
	e := &HelperError{Path: h.Path, Text: p.ExitText(), Code: code, Signal: signal, Lines: read.tail}
	switch {
	case code != 0 && ctx.Err() != nil:
		e.Err = ctx.Err()
		e.Text = cmp.Or(killedText, e.Text) + ": " + e.Err.Error()
	case code != 0:
	case read.isTooLong:
		e.Text = fmt.Sprintf("a line of its output is longer than %d bytes", maxAnswerLineSize)
	case !isComplete:
		e.Text = "its output was not read to the end: another process is holding the pipe open"
	default:
		return nil
	}
	return e
}

func (h Helper) notStarted(err error) error {
	return &HelperError{Path: h.Path, Text: err.Error(), Code: -1, Err: err}
}

// helperOutput is what Run keeps of a helper's output.
type helperOutput struct {
	tail      Tail
	isTooLong bool // a line of the answer was dropped
}

// outputs returns the receivers of the helper's streams.
func (h Helper) outputs(read *helperOutput) []output {
	answer := output{limit: maxAnswerLineSize, line: func(b []byte, cut bool) {
		switch {
		case cut:
			read.isTooLong = true
		case h.Stdout != nil:
			h.Stdout(trimEnd(b))
		}
	}}
	messages := output{limit: maxMessageSize, line: func(b []byte, _ bool) {
		if h.Stderr != nil {
			h.Stderr(trimEnd(b))
			return
		}
		read.tail.Add(trimEnd(b))
	}}
	if h.NoAnswer {
		return []output{messages}
	}
	return []output{answer, messages}
}

// terminate sends SIGTERM, and reports whether the helper has exited within its patience. On error it keeps running,
// and the caller kills it.
func (h Helper) terminate(p *Process) (exited bool) {
	switch {
	case h.Patience == NoPatience:
		return false
	case h.MayFork:
		_ = p.SignalGroup(syscall.SIGTERM)
	default:
		_ = p.Signal(syscall.SIGTERM)
	}
	return p.ExitsWithin(cmp.Or(h.Patience, defaultPatience))
}

func (h Helper) killedText(runTime time.Duration) string {
	if h.Patience == NoPatience {
		return fmt.Sprintf("killed after %s", runTime.Round(100*time.Millisecond))
	}
	return fmt.Sprintf("killed %s after SIGTERM", cmp.Or(h.Patience, defaultPatience))
}

// unkillableText describes a helper for which KillAndWait has failed.
func unkillableText(p *Process) string {
	return fmt.Sprintf("process %d does not exit after SIGKILL: it probably waits for a file system that hangs", p.PID())
}

// Query runs a program that only prints, such as nodeos with --help, for up to ten seconds. It returns what came on
// stdout, even with an error, and sets Stdout, MayFork and Patience itself.
func (h Helper) Query(ctx context.Context) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	var answer []byte
	h.Stdout = func(line []byte) {
		answer = append(answer, line...)
		answer = append(answer, '\n')
	}
	h.MayFork = true // a wrapper may have dropped the arguments, and started a node that must save its state
	h.Patience = time.Second
	err := h.Run(ctx)
	if err == nil && ctx.Err() != nil { // what it printed before SIGTERM is no answer
		err = &HelperError{Path: h.Path, Text: "killed: " + ctx.Err().Error(), Err: ctx.Err()}
	}
	return answer, err
}
