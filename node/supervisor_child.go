package node

import (
	"os"
	"os/exec"
	"syscall"

	"golang.org/x/sys/unix"

	"roundtable/internal/antelope/nodeproc"
	"roundtable/internal/feature/keeper"
	"roundtable/internal/lib/child"
	"roundtable/internal/lib/stuck"
)

// nodeProcess is a nodeos that this process or its keeper has started.
type nodeProcess interface {
	PID() int
	Done() <-chan struct{}
	Exit() (code int, signal syscall.Signal)
	Signal(syscall.Signal) error
	Kill()
}

// startChild starts a helper in its own process group. The helper is killed when this process exits, and the rest of
// its group is killed when the helper exits.
func startChild(cmd *exec.Cmd) (*child.Process, error) { return startChildAs(cmd, nil) }

// startChildAs is startChild for another user; nil keeps ours.
func startChildAs(cmd *exec.Cmd, user *syscall.Credential) (*child.Process, error) {
	// An exec from a file system that hangs would hold up the garbage collector, and with it this whole process.
	if _, err := stuck.Try(cmd.Path, func() ([]byte, error) { return firstLine(cmd.Path), nil }); err != nil {
		return nil, err
	}
	return startExplained(cmd, func() (*child.Process, error) {
		return child.Start(cmd, child.Options{DeathSignal: syscall.SIGKILL, User: user})
	})
}

// startNode starts nodeos. If its parent process dies, nodeos saves its state and exits [L10]. A temporary Trial node
// is killed instead.
func (s *Supervisor) startNode(cmd *exec.Cmd, setup string, stdout, stderr *os.File) (nodeProcess, error) {
	cmd.Stdout = stdout
	cmd.Stderr = stderr
	if s.cfg.execute != nil {
		return s.cfg.execute(cmd)
	}
	return startExplained(cmd, func() (nodeProcess, error) {
		switch {
		case cmd.Err != nil:
			return nil, cmd.Err
		case s.cfg.Keeper == nil:
			return nodeproc.Start(cmd)
		}
		return s.cfg.Keeper.Start(keeper.Node{Path: cmd.Path, Args: cmd.Args, Env: cmd.Environ(), Setup: setup}, stdout, stderr)
	})
}

// startExplained calls start and explains the common reasons why a program cannot run.
func startExplained[P any](cmd *exec.Cmd, start func() (P, error)) (p P, err error) {
	if err := checkLineEndings(cmd.Path); err != nil {
		return p, err
	}
	if p, err = start(); err != nil {
		return p, explainStart(cmd.Path, err)
	}
	return p, nil
}

// pipe creates a pipe with a large buffer, so that a brief stall in the reader does not block nodeos.
func pipe() (r, w *os.File, err error) {
	r, w, err = os.Pipe()
	if err == nil {
		_, _ = unix.FcntlInt(w.Fd(), unix.F_SETPIPE_SZ, 1<<20) // on failure, the size stays 64 KiB
	}
	return r, w, err
}
