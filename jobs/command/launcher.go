package command

import (
	"bufio"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// The hidden subcommand, and the pipes that it inherits from the manager.
const (
	launcherArg = "job-launcher"
	ordersFD    = 3
	noticesFD   = 4
)

const (
	killGracePeriod = time.Second // between SIGTERM and SIGKILL
	measureInterval = time.Second
	maxProcesses    = 512
)

// Main runs the launcher and exits, but only if this process was started as a launcher. Call it first in main.
func Main() {
	if len(os.Args) != 2 || os.Args[1] != launcherArg {
		return
	}
	for _, fd := range []int{ordersFD, noticesFD} {
		var info unix.Stat_t
		if unix.Fstat(fd, &info) != nil || info.Mode&unix.S_IFMT != unix.S_IFIFO {
			fmt.Fprintln(os.Stderr, "error: only a manager can start", os.Args[1])
			os.Exit(2)
		}
		unix.CloseOnExec(fd)
	}
	runtime.LockOSThread() // the program dies with the thread that forked it
	orders := bufio.NewReader(os.NewFile(ordersFD, "orders"))
	notices := os.NewFile(noticesFD, "notices")
	line, err := orders.ReadBytes('\n')
	var p plan
	if err != nil || json.Unmarshal(line, &p) != nil {
		os.Exit(1) // the parent is gone
	}
	end := notice{Ended: true}
	if len(p.Touch) > 0 {
		touch(p.Touch)
	} else if err := supervise(p, orders, json.NewEncoder(notices)); err != nil {
		end.Problem = err.Error()
	}
	_ = json.NewEncoder(notices).Encode(end) // the manager may be dead
	os.Exit(0)
}

// supervise runs the program, and returns when all of its processes have exited.
func supervise(p plan, orders io.Reader, notices *json.Encoder) error {
	stop := make(chan os.Signal, 1)
	children := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP)
	signal.Notify(children, syscall.SIGCHLD)
	if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
		return fmt.Errorf("cannot adopt the command's processes: %w", err)
	}
	deadlines := make(chan time.Duration)
	go readDeadlines(orders, deadlines)
	deadline, alive := <-deadlines
	if !alive || deadline <= monotonic() {
		return errManagerSilent
	}

	pid, err := start(p)
	if pid == 0 {
		return err
	}
	t := &tree{rootPID: pid}
	defer t.kill()
	if err != nil {
		return err
	}
	_ = notices.Encode(notice{Group: pid})
	return t.watch(p.Memory, deadline, deadlines, stop, children)
}

var (
	errManagerSilent = errors.New("the command was killed, because its manager froze or lost contact with the cluster")
	errStopped       = errors.New("the command was stopped")
)

// readDeadlines forwards the program's deadlines, and closes the channel when the manager dies.
func readDeadlines(orders io.Reader, deadlines chan<- time.Duration) {
	defer close(deadlines)
	for {
		var deadline time.Duration
		if binary.Read(orders, binary.BigEndian, &deadline) != nil {
			return
		}
		deadlines <- deadline
	}
}

// watch waits until the program exits or must be killed. It returns nil only if the program succeeded.
func (t *tree) watch(memory uint64, deadline time.Duration, deadlines <-chan time.Duration,
	stop, children <-chan os.Signal) error {
	silent := time.NewTimer(deadline - monotonic())
	measure := time.NewTicker(measureInterval)
	defer silent.Stop()
	defer measure.Stop()
	var graceOver <-chan time.Time
	for {
		select {
		case <-children:
			t.reap()
			if t.exited && graceOver != nil {
				return errStopped // even with status 0: a program that exits on SIGTERM has not done its work
			} else if t.exited {
				return exitError(t.status)
			}
		case deadline, alive := <-deadlines:
			if !alive {
				return errManagerSilent
			}
			silent.Reset(deadline - monotonic())
		case <-silent.C:
			return errManagerSilent
		case <-stop:
			t.reap()
			if t.exited {
				return exitError(t.status)
			}
			t.signal(unix.SIGTERM)
			stop = nil
			graceOver = time.After(killGracePeriod)
		case <-graceOver:
			return errStopped
		case <-measure.C:
			if err := checkUsage(descendants(), memory); err != nil {
				return err
			}
		}
	}
}

func exitError(status unix.WaitStatus) error {
	switch {
	case status.Signaled():
		return fmt.Errorf("the command was terminated by %s", unix.SignalName(status.Signal()))
	case status.ExitStatus() != 0:
		return fmt.Errorf("exit status %d", status.ExitStatus())
	}
	return nil
}
