package node

import (
	"os"
	"os/exec"
	"syscall"

	"golang.org/x/sys/unix"

	"roundtable/internal/child"
)

// startChild starts a helper in its own process group. It dies with this process, and the rest of its group with it.
func startChild(cmd *exec.Cmd) (*child.Process, error) { return startUntil(cmd, syscall.SIGKILL) }

// startNode starts nodeos. If this process dies, nodeos writes its state and exits [L10], unless it is only a trial.
func (s *Supervisor) startNode(cmd *exec.Cmd) (*child.Process, error) {
	if s.cfg.Nice {
		return startChild(cmd)
	}
	return startUntil(cmd, syscall.SIGTERM)
}

func startUntil(cmd *exec.Cmd, death syscall.Signal) (*child.Process, error) {
	if err := checkLineEnds(cmd.Path); err != nil {
		return nil, err
	}
	c, err := child.Start(cmd, child.Options{DeathSignal: death})
	if err != nil {
		return nil, explainStart(cmd.Path, err)
	}
	return c, nil
}

// pipe creates a pipe with a large buffer, so that a short pause of the reader does not block nodeos at once.
func pipe() (r, w *os.File, err error) {
	r, w, err = os.Pipe()
	if err == nil {
		_, _ = unix.FcntlInt(w.Fd(), unix.F_SETPIPE_SZ, 1<<20) // otherwise it keeps 64 KiB
	}
	return r, w, err
}
