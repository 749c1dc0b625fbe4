package node

import (
	"syscall"

	"roundtable/internal/proc"
)

// ReloadIfSafe sends SIGHUP, on which nodeos rereads logging.json (fact 7), unless the signal might kill the node. It
// reports whether it sent the signal.
//
// nodeos handles SIGHUP only between the end of startup, including any replay, and the end of its main loop. At other
// times the signal kills it, leaving a dirty database.
func (s *Supervisor) ReloadIfSafe() bool {
	s.mu.Lock()
	defer s.mu.Unlock() // stopping the node changes the state before it sends SIGTERM
	if s.status.State != StateRunning || s.child == nil || !hasSignalHandler(s.status.PID, syscall.SIGHUP) {
		return false
	}
	_ = s.child.Signal(syscall.SIGHUP)
	return true
}

// hasSignalHandler reports whether a process is known to handle a signal. On error it returns false, since an unhandled
// signal would kill nodeos.
func hasSignalHandler(pid int, sig syscall.Signal) bool {
	caught, err := proc.Default.Catches(pid, sig)
	return err == nil && caught
}

// Cycle restarts a running or starting node without waiting. Unlike Restart it never starts a node that was told to
// stop, so it needs no coordination with operations on the node's data.
func (s *Supervisor) Cycle() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if state := s.status.State; s.order.up && s.child != nil && (state == StateRunning || state == StateStarting) {
		s.placeOrder(func(o *order) { o.restart++ })
	}
}
