// Package child starts child processes, waits for them and signals them.
//
// Each child leads its own process group, so ^C at the terminal does not reach it, and its descendants can be killed
// with it.
//
// Helper, in helper.go, is the one way to run a program to completion, and Hook is built on it. Process, in child.go,
// is for programs that keep running.
package child

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/internal/stuck"
)

// Options configure how a child is started.
type Options struct {
	// DeathSignal is sent to the child, but not to its group, when this process dies; 0 sends none. A signal that can
	// be caught may arrive more than once. The kernel clears the setting when the child changes its user, or runs a
	// program that is setuid or has file capabilities.
	DeathSignal syscall.Signal
	// User is the user and groups to run as; nil keeps ours. It does not clear DeathSignal.
	User *syscall.Credential
	// NewSession also detaches the child from the terminal.
	NewSession bool
	// SpareGroup leaves the rest of the group running when the child exits. By default the group is killed.
	SpareGroup bool
	// OnExit, if set, is called when the child has exited, before its group is killed. Kill still works meanwhile.
	OnExit func(pid int)
	// Around, if set, wraps start and must call it. It runs on the forking thread, so it can enter a namespace first.
	Around func(start func() error) error
}

func (o Options) start(cmd *exec.Cmd) error {
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	attr := cmd.SysProcAttr
	attr.Setpgid = !o.NewSession
	attr.Setsid = o.NewSession
	attr.Pdeathsig = o.DeathSignal
	if o.User != nil {
		attr.Credential = o.User
	}
	if o.Around != nil {
		return o.Around(cmd.Start)
	}
	if rootActsAsUser() {
		return startAsEffectiveUser(attr, cmd.Start)
	}
	return cmd.Start()
}

// Process is a started child. Its methods are safe for concurrent use.
type Process struct {
	cmd  *exec.Cmd
	done chan struct{}
	err  error // of cmd.Wait; valid after done

	mu     sync.Mutex
	exited bool // from then on, the group's ID may be reused
}

// Start starts cmd, and reaps it when it exits. The caller must not call cmd.Wait, nor use cmd.StdoutPipe or
// cmd.StderrPipe, whose pipes would be closed before they are read to the end.
func Start(cmd *exec.Cmd, o Options) (*Process, error) {
	p := &Process{cmd: cmd, done: make(chan struct{})}
	started := make(chan error)
	go func() {
		// The kernel sends the death signal when the thread that forked exits, not the process. While this goroutine
		// holds the thread, no other goroutine can lock and terminate it
		// ([L10] in docs/design/lease.md).
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		err := o.start(cmd)
		if err != nil && cmd.Process != nil && o.Around != nil { // Around failed after the child had started
			p.Kill()
			p.reap(Options{})
		}
		started <- err
		if err == nil {
			p.reap(o)
		}
	}()
	if err := <-started; err != nil {
		return nil, err
	}
	return p, nil
}

// Run starts cmd and waits for it.
func Run(cmd *exec.Cmd, o Options) error {
	p, err := Start(cmd, o)
	if err != nil {
		return err
	}
	return p.Wait()
}

// reap first waits without reaping. A zombie keeps its pid and its group's ID from being reused, so the rest of the
// group can be killed without hitting an unrelated process.
func (p *Process) reap(o Options) {
	err := error(unix.EINTR)
	for errors.Is(err, unix.EINTR) {
		err = unix.Waitid(unix.P_PID, p.PID(), new(unix.Siginfo), unix.WEXITED|unix.WNOWAIT, nil)
	}
	if err == nil && o.OnExit != nil {
		o.OnExit(p.PID())
	}
	p.mu.Lock()
	if err == nil && !o.SpareGroup {
		_ = unix.Kill(-p.PID(), unix.SIGKILL) // the group may be empty
	}
	p.exited = true
	p.mu.Unlock()
	p.err = p.cmd.Wait()
	close(p.done)
}

// PID returns the child's pid, which is also the ID of its group.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Done is closed when the child has been reaped and its output has been copied.
func (p *Process) Done() <-chan struct{} { return p.done }

// Running reports whether Done is still open.
func (p *Process) Running() bool {
	select {
	case <-p.done:
		return false
	default:
		return true
	}
}

// ExitsWithin waits up to the given time for Done, and reports whether it was closed.
func (p *Process) ExitsWithin(timeout time.Duration) bool { return closedWithin(p.done, timeout) }

// Wait waits for Done, and returns the result of exec.Cmd.Wait. It can be called repeatedly.
func (p *Process) Wait() error {
	<-p.done
	return p.err
}

// Exit waits for Done. It returns the exit code and 0, or -1 and the signal that killed the child, or -1 and 0 if the
// status is unknown.
func (p *Process) Exit() (code int, signal syscall.Signal) {
	<-p.done
	state := p.cmd.ProcessState
	if state == nil {
		return -1, 0
	}
	if status, ok := state.Sys().(syscall.WaitStatus); ok && status.Signaled() {
		return -1, status.Signal()
	}
	return state.ExitCode(), 0
}

// ExitText waits for Done, and says how the child has exited, such as "exit code 254".
func (p *Process) ExitText() string {
	code, signal := p.Exit()
	if signal != 0 {
		return "killed by signal " + signal.String()
	}
	return "exit code " + strconv.Itoa(code)
}

// Signal sends a signal to the child alone. It is not an error if the child has exited.
func (p *Process) Signal(sig syscall.Signal) error {
	if err := p.cmd.Process.Signal(sig); !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	return nil
}

// SignalGroup sends a signal to the child's group. It does nothing once the child has exited.
func (p *Process) SignalGroup(sig syscall.Signal) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.exited {
		return nil
	}
	if err := unix.Kill(-p.PID(), sig); !errors.Is(err, unix.ESRCH) {
		return err
	}
	return nil
}

// killTimeout is how long a killed process may take to exit.
const killTimeout = 5 * time.Second

// KillAndWait calls Kill and waits for Done. It returns false if the child is held in a system call, as on a file
// system that hangs. Such a child runs none of its own code again, and is reaped whenever it exits. Wait and Exit block
// until then.
func (p *Process) KillAndWait() bool {
	p.Kill()
	return stuck.Await(fmt.Sprintf("the killed process %d", p.PID()), p.done, killTimeout)
}

// Kill sends SIGKILL to the group, and to the child in case it has left the group. It does not wait.
func (p *Process) Kill() {
	_ = p.SignalGroup(syscall.SIGKILL)
	_ = p.Signal(syscall.SIGKILL)
}
