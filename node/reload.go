package node

import (
	"os"
	"strconv"
	"strings"
	"syscall"
)

// ReloadIfSafe is Reload, unless the signal might kill the node. It reports whether it sent the signal.
//
// nodeos handles SIGHUP only from the end of its start, after any replay, until its main loop is gone. Outside of that
// time the signal ends it with a dirty database.
func (s *Supervisor) ReloadIfSafe() bool {
	s.mu.Lock()
	defer s.mu.Unlock() // a stop changes the state before it sends SIGTERM
	if s.status.State != StateRunning || s.child == nil || !catches(s.child.pid, syscall.SIGHUP) {
		return false
	}
	s.child.send(syscall.SIGHUP)
	return true
}

// catches reports whether a process is known to have a handler for a signal.
func catches(pid int, sig syscall.Signal) bool {
	status, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/status")
	if err != nil {
		return false
	}
	for line := range strings.Lines(string(status)) {
		if hex, ok := strings.CutPrefix(line, "SigCgt:"); ok {
			mask, err := strconv.ParseUint(strings.TrimSpace(hex), 16, 64)
			return err == nil && mask&(1<<(sig-1)) != 0
		}
	}
	return false
}

// Cycle stops a node that has a process and starts it again, without waiting. Unlike Restart it never starts a node
// that was told to stop, so it needs no agreement with whoever works on the node's data.
func (s *Supervisor) Cycle() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if state := s.status.State; s.order.up && s.child != nil && (state == StateRunning || state == StateStarting) {
		s.put(func(o *order) { o.restart++ })
	}
}
