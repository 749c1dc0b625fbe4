package node

import (
	"syscall"

	"roundtable/node/keeper"
)

// wrapperBypass is a Process that signals nodeos directly, bypassing any wrapper script. The keeper also bypasses
// wrappers, but a keeper from an older release may not.
type wrapperBypass struct {
	Process
	bypass keeper.WrapperBypass
}

// BypassWrapper returns p with signals that go to nodeos itself, even if p is a wrapper script.
func BypassWrapper(p Process) Process { return &wrapperBypass{Process: p} }

func (u *wrapperBypass) Signal(sig syscall.Signal) error {
	switch {
	case !u.bypass.Signal(u.PID(), sig):
		return u.Process.Signal(sig)
	case sig == syscall.SIGTERM:
		return u.Process.Signal(0) // so that the keeper tells the next manager that the node is stopping
	}
	return nil
}

func (u *wrapperBypass) Kill() {
	u.bypass.Signal(u.PID(), syscall.SIGKILL) // nodeos may have left the process group
	u.Process.Kill()
}

// WrapperProblem describes the problem that a wrapper script causes, or returns "" if the child is nodeos itself. found
// is nodeos' pid, or 0 if not found.
func WrapperProblem(child, found int) string {
	switch found {
	case child:
		return ""
	case 0:
		return "runs nodeos outside its process tree, where signals may not reach it; run nodeos directly"
	}
	return "starts nodeos without exec, which can hide how it exits; put exec before that command"
}

// locate records the pid of nodeos itself instead of its wrapper's. It returns that pid, or 0 if not found.
func (s *Supervisor) locate(c Process) int {
	pid := keeper.FindWrappedNode(c.PID())
	if pid != 0 && pid != s.Status().PID {
		s.recordPID(pid)
	}
	return pid
}

// recordPID publishes the node's pid, and records it so that a later manager can stop the node if the keeper dies.
func (s *Supervisor) recordPID(pid int) {
	if err := s.lock.SetChild(pid); err != nil {
		s.log.Warn("lock file", "err", err)
	}
	s.set(func(st *Status) { st.PID = pid })
}

// decodeShellExit converts a shell's exit code 128+N, for a command killed by a signal, to signal N.
func decodeShellExit(code int, signal syscall.Signal) (int, syscall.Signal) {
	if sig := syscall.Signal(code - 128); sig > 0 && sig <= syscall.SIGSYS {
		return -1, sig
	}
	return code, signal
}
