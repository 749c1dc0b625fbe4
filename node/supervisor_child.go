package node

import (
	"os"
	"os/exec"
	"syscall"

	"roundtable/internal/child"
	"roundtable/node/keeper"
)

// Process is a nodeos that this process or its keeper has started.
type Process interface {
	PID() int
	Done() <-chan struct{}
	Exit() (code int, signal syscall.Signal)
	Signal(syscall.Signal) error
	Kill()
}

// startNode starts nodeos. If its parent process dies, nodeos saves its state and exits [L10]. The node of a trial
// is killed instead.
func (s *Supervisor) startNode(cmd *exec.Cmd, setup string, stdout, stderr *os.File) (Process, error) {
	cmd.Stdout = stdout
	cmd.Stderr = stderr
	if s.cfg.Execute != nil {
		return s.cfg.Execute(cmd)
	}
	return child.StartExplained(cmd, func() (Process, error) {
		switch {
		case cmd.Err != nil:
			return nil, cmd.Err
		case s.cfg.Keeper == nil:
			return keeper.StartWrapped(cmd)
		}
		return s.cfg.Keeper.Start(keeper.Node{Path: cmd.Path, Args: cmd.Args, Env: cmd.Environ(), Setup: setup}, stdout, stderr)
	})
}
