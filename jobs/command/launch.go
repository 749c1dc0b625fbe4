package command

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/internal/child"
	"roundtable/internal/panics"
	"roundtable/internal/proc"
)

const (
	keepAliveInterval = 500 * time.Millisecond
	// pipeDrainTimeout is how long output is still read after the launcher exits. It matters only if a process outlives
	// a killed launcher.
	pipeDrainTimeout = 5 * time.Second
	// launcherStopTimeout is how long the launcher may take to stop the command, before the manager steps in.
	launcherStopTimeout = killGracePeriod + 2*time.Second
)

// notice is a status message that the launcher sends when the program starts, and when all its processes have exited.
type notice struct {
	Group   int    `json:"group,omitempty"`
	Ended   bool   `json:"ended,omitempty"`
	Problem string `json:"problem,omitempty"` // empty for exit status 0
}

// launch runs a plan through a launcher, and returns when all its processes are gone.
func launch(ctx context.Context, p plan, request []byte, out *output, until func() time.Time) error {
	if err := ctx.Err(); err != nil { // planning may have waited for a file system until after the attempt was given up
		return err
	}
	cmd := exec.Command(proc.OwnProgram, launcherArg) //nolint:noctx // stopped with SIGTERM instead
	cmd.Args[0] = "roundtable"
	cmd.Env = []string{"GOMAXPROCS=1"}
	cmd.Dir = "/"
	cmd.Stdin = bytes.NewReader(request)
	cmd.WaitDelay = pipeDrainTimeout
	cmd.Stdout = recoveringWriter{ctx, &out.stdout}
	cmd.Stderr = recoveringWriter{ctx, &out.stderr}
	// Do not start a new session, because the kernel may give each session an equal CPU share regardless of priority.
	// Do not set a death signal, because the launcher must outlive the manager to kill the command.
	var launcher *child.Process
	orders, notices, err := startWithPipes(cmd, func() (err error) {
		launcher, err = child.Start(cmd, child.Options{})
		return err
	})
	if err != nil {
		return fmt.Errorf("cannot start the command's launcher: %w", err)
	}
	defer orders.Close()
	defer notices.Close()

	ended := make(chan notice, 1)
	var group atomic.Int64
	go func() {
		defer close(ended)
		defer panics.Recover(ctx)
		ended <- await(cmd, launcher, notices, &group)
	}()
	// A write fails only if the launcher has exited, which await reports.
	_ = json.NewEncoder(orders).Encode(p)
	tick := time.NewTicker(keepAliveInterval)
	defer tick.Stop()
	var overdue <-chan time.Time
	for canceled, failed := ctx.Done(), out.failed; ; {
		now := monotonic() // read first, so that a freeze in between can only shorten the deadline
		_ = binary.Write(orders, binary.BigEndian, now+time.Until(until()))
		select {
		case n, ok := <-ended:
			if !ok {
				return errPanicked // closing the orders pipe makes the launcher kill the command
			}
			return exitResult(n, out)
		case <-tick.C:
			continue
		case <-overdue:
			killHung(launcher, int(group.Load()))
			continue
		case <-canceled:
		case <-failed:
		}
		canceled = nil
		failed = nil
		_ = launcher.Signal(syscall.SIGTERM)
		overdue = time.After(launcherStopTimeout)
	}
}

// killHung acts for a launcher that waits in a system call. If the program has started, the launcher is spared, since
// only it knows the processes that have left the group. Otherwise it must not start the program later.
func killHung(launcher *child.Process, group int) {
	if group > 1 {
		_ = unix.Kill(-group, unix.SIGKILL) // the group may be empty
		return
	}
	launcher.Kill()
}

var errPanicked = errors.New("the command was abandoned after a panic in the manager")

// recoveringWriter passes a panic in w to ctx's handler. Package exec calls it on a separate goroutine.
type recoveringWriter struct {
	ctx context.Context
	w   io.Writer
}

func (r recoveringWriter) Write(p []byte) (n int, err error) {
	err = errPanicked //nolint:wastedassign // returned after a recovered panic
	defer panics.Recover(r.ctx)
	return r.w.Write(p)
}

// startWithPipes attaches an input pipe (ordersFD) and an output pipe (noticesFD) to cmd, and calls start.
func startWithPipes(cmd *exec.Cmd, start func() error) (orders, notices *os.File, err error) {
	childOrders, orders, err := os.Pipe()
	if err != nil {
		return nil, nil, err
	}
	defer childOrders.Close()
	notices, childNotices, err := os.Pipe()
	if err != nil {
		return nil, nil, errors.Join(err, orders.Close())
	}
	defer childNotices.Close()
	cmd.ExtraFiles = []*os.File{childOrders, childNotices}
	if err := start(); err != nil {
		return nil, nil, errors.Join(err, orders.Close(), notices.Close())
	}
	return orders, notices, nil
}

// await waits for the launcher to exit, and returns its last notice. It stores the program's group once it is known.
func await(cmd *exec.Cmd, launcher *child.Process, notices io.Reader, group *atomic.Int64) notice {
	var n notice
	for decoder := json.NewDecoder(notices); !n.Ended; {
		if decoder.Decode(&n) != nil {
			break
		}
		group.Store(int64(n.Group))
	}
	if !n.Ended && n.Group > 1 {
		_ = unix.Kill(-n.Group, unix.SIGKILL) // the launcher was killed before it could do so
	}
	switch err := launcher.Wait(); {
	case !n.Ended:
		n.Problem = fmt.Sprintf("the command's launcher exited early (%v)", cmd.ProcessState)
	case n.Problem == "" && (errors.Is(err, exec.ErrWaitDelay) || errors.Is(err, errPanicked)):
		n.Problem = "the command's output could not be read to the end"
	}
	return n
}

func exitResult(n notice, out *output) error {
	if err := out.finish(); err != nil || n.Problem == "" {
		return err
	}
	return errors.New(out.explain(n.Problem))
}

// monotonic returns the time on a clock that all processes share.
func monotonic() time.Duration {
	var now unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_MONOTONIC, &now) // fails only for an unknown clock
	return time.Duration(now.Nano())
}
