package drill

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"roundtable/internal/child"
	"roundtable/internal/proc"
)

// process is a child of the sandbox, such as a manager, that logs to a file.
type process struct {
	cmd           *exec.Cmd
	child         *child.Process
	started       time.Time
	done          <-chan struct{} // closed when it has been reaped
	stopRequested bool            // the drill killed it or asked it to stop

	restarts     int // manager restarts by this keeper, as recorded so far
	managerKills int // restarts caused by the drill and not yet recorded
}

// startProcess starts a command in a network namespace and in its own process group. It is killed if the sandbox dies.
func startProcess(where *namespace, name string, args []string, dir, log string, env []string) (*process, error) {
	out, err := os.OpenFile(log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, fmt.Errorf("drill: log of %s: %w", filepath.Base(name), err)
	}
	defer out.Close()
	cmd := exec.Command(name, args...) //nolint:noctx // it outlives every context; stop and kill end it
	cmd.Dir = dir
	cmd.Stdout = out
	cmd.Stderr = out
	cmd.Env = append(os.Environ(), env...)
	started := time.Now()
	// SpareGroup: when the drill kills a manager, the rest of its process group must be left running.
	c, err := child.Start(cmd, child.Options{DeathSignal: syscall.SIGKILL, SpareGroup: true, Around: where.run})
	if err != nil {
		return nil, fmt.Errorf("drill: start %s: %w", name, err)
	}
	return &process{cmd: cmd, child: c, started: started, done: c.Done()}, nil
}

func (p *process) running() bool { return p.child.Running() }

// signal sends a signal to the process, but not to its group.
func (p *process) signal(sig syscall.Signal) error {
	p.stopRequested = p.stopRequested || sig == syscall.SIGKILL || sig == syscall.SIGTERM
	if err := p.child.Signal(sig); err != nil {
		return fmt.Errorf("drill: signal %s: %w", sig, err)
	}
	return nil
}

// stop sends SIGTERM and waits for the process. It kills the process if ctx is done first.
func (p *process) stop(ctx context.Context) error {
	if err := p.signal(syscall.SIGTERM); err != nil {
		return err
	}
	select {
	case <-p.done:
		return nil
	case <-ctx.Done():
		return errors.Join(fmt.Errorf("drill: pid %d did not exit on SIGTERM", p.child.PID()), p.kill())
	}
}

func (p *process) kill() error {
	if !p.running() {
		p.stopRequested = true
		return nil
	}
	manager := managerOf(p.child.PID())
	if err := p.signal(syscall.SIGKILL); err != nil {
		return err
	}
	<-p.done
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	return awaitExit(ctx, manager) // the manager dies with its keeper, and holds the home's lock until then
}

// killPid kills a process that is not our child, such as a manager's node, and waits until all its threads have exited.
func killPid(ctx context.Context, pid int) error {
	if pid <= 1 {
		return fmt.Errorf("drill: no process %d to kill", pid)
	}
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil && !errors.Is(err, syscall.ESRCH) {
		return fmt.Errorf("drill: kill %d: %w", pid, err)
	}
	return awaitExit(ctx, pid)
}

// awaitExit waits until all threads of a process have exited.
func awaitExit(ctx context.Context, pid int) error {
	return Poll(ctx, 5*time.Millisecond, func(context.Context) error {
		alive, err := proc.Default.Alive(pid)
		if alive {
			return fmt.Errorf("drill: pid %d is still running", pid)
		}
		return err
	})
}

func children(pid int) ([]int, error) {
	all, err := proc.Default.All()
	if err != nil {
		return nil, fmt.Errorf("drill: %w", err)
	}
	return all.Children(pid), nil
}
