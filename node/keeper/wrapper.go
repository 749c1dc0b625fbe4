package keeper

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"roundtable/internal/child"
	"roundtable/internal/proc"
)

// Our child may be a wrapper that does not exec nodeos. A signal would terminate only the wrapper, and nodeos would
// then be killed with its process group. So this file finds nodeos, and signals it directly.

// FindWrappedNode returns the process that has the state database open: the child itself, or one that it started. It
// returns 0 early during startup, and for a nodeos that runs elsewhere, as in a container.
func FindWrappedNode(childPID int) int {
	if isNodeos(childPID) {
		return childPID
	}
	all, _ := proc.Default.All()
	for _, pid := range all.Family(childPID) {
		if isNodeos(pid) {
			return pid
		}
	}
	return 0
}

// isNodeos reports whether a process has a state database open for writing. On error it returns false, and signals go
// to the child instead.
func isNodeos(pid int) bool {
	files, err := proc.Default.Files(pid)
	if errors.Is(err, fs.ErrPermission) { // happens if nodeos has file capabilities
		args, _ := proc.Default.Args(pid)
		return slices.Contains(args, "--data-dir") && filepath.Base(args[0]) != "sudo"
	}
	return slices.ContainsFunc(files, func(f proc.File) bool {
		isState := strings.HasSuffix(strings.TrimSuffix(f.Target, " (deleted)"), "/shared_memory.bin")
		return isState && proc.Default.MayWrite(pid, f.FD)
	})
}

// WrapperBypass sends signals directly to a wrapped nodeos. Use one per nodeos run. The zero value is ready to use, and
// safe for concurrent use.
type WrapperBypass struct {
	mu       sync.Mutex
	stopping *os.Process // remembered, since nodeos still writes files after closing its state
}

// Signal signals a nodeos that is a descendant of the child, and reports whether it did. If not, the caller should
// signal the child, which is either nodeos itself, or a wrapper that has not started nodeos yet or has outlived it. On
// error it returns false, so the signal still reaches the child.
func (b *WrapperBypass) Signal(childPID int, sig syscall.Signal) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	target := b.stopping
	if target == nil {
		pid := FindWrappedNode(childPID)
		if pid == 0 || pid == childPID {
			return false
		}
		target, _ = os.FindProcess(pid) // never fails on Linux
	}
	if sig == syscall.SIGTERM {
		b.stopping = target
	}
	alive, _ := proc.Default.Alive(target.Pid)
	return alive && target.Signal(sig) == nil
}

// StartWrapped starts nodeos or its wrapper, which gets SIGTERM if this process dies. A nodeos that outlives its
// wrapper is stopped cleanly, and only then is the child reported as done.
func StartWrapped(cmd *exec.Cmd) (*child.Process, error) {
	return child.Start(cmd, child.Options{DeathSignal: syscall.SIGTERM, OnExit: stopOrphan})
}

func stopOrphan(childPID int) {
	for b := new(WrapperBypass); b.Signal(childPID, syscall.SIGTERM); {
		<-time.After(time.Second)
	}
}
