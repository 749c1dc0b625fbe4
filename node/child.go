package node

import (
	"errors"
	"os"
	"os/exec"
	"runtime"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// child is a running nodeos or helper process.
type child struct {
	pid  int
	done chan struct{} // closed when the process is dead and reaped

	mu     sync.Mutex
	cmd    *exec.Cmd
	reaped bool
	code   int            // exit code, -1 if killed by a signal; valid after done
	signal syscall.Signal // 0 if it exited; valid after done
}

// startChild starts cmd in its own process group, which dies with this process. PR_SET_PDEATHSIG refers to the *thread* that forked, so the
// fork happens on a thread locked to a goroutine that lives as long as the child [L10].
func startChild(cmd *exec.Cmd) (*child, error) {
	if err := checkLineEnds(cmd.Path); err != nil {
		return nil, err
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	c := &child{cmd: cmd, done: make(chan struct{})}
	started := make(chan error)
	go func() {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread() // the child is dead by then
		err := cmd.Start()
		if err == nil {
			c.pid = cmd.Process.Pid
		}
		started <- err
		if err == nil {
			c.wait()
		}
	}()
	if err := <-started; err != nil {
		return nil, explainStart(cmd.Path, err)
	}
	return c, nil
}

// wait reaps the child. Until then its pid and process group id cannot be reused, so leftover processes in the group (the helpers of
// EOS-VM-OC) can be killed safely.
func (c *child) wait() {
	for {
		var info unix.Siginfo
		err := unix.Waitid(unix.P_PID, c.pid, &info, unix.WEXITED|unix.WNOWAIT, nil)
		if !errors.Is(err, unix.EINTR) {
			break
		}
	}
	c.mu.Lock()
	_ = unix.Kill(-c.pid, unix.SIGKILL)
	_ = c.cmd.Wait() // the result is in the exit status
	c.reaped = true
	c.code = -1
	if ws, ok := c.cmd.ProcessState.Sys().(syscall.WaitStatus); ok {
		if ws.Signaled() {
			c.signal = ws.Signal()
		} else {
			c.code = ws.ExitStatus()
		}
	}
	c.mu.Unlock()
	close(c.done)
}

// send signals the child; SIGKILL goes to its whole group.
func (c *child) send(sig syscall.Signal) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.reaped {
		return
	}
	if sig == syscall.SIGKILL {
		_ = unix.Kill(-c.pid, sig)
	}
	_ = c.cmd.Process.Signal(sig)
}

// pipe creates a pipe with a large buffer, so that a short pause of the reader does not block nodeos at once.
func pipe() (r, w *os.File, err error) {
	r, w, err = os.Pipe()
	if err == nil {
		_, _ = unix.FcntlInt(w.Fd(), unix.F_SETPIPE_SZ, 1<<20) // otherwise it keeps 64 KiB
	}
	return r, w, err
}
