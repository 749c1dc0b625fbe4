package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/chain/nodefiles"
	"roundtable/internal/proc"
)

// process identifies a process uniquely, even if its pid is reused.
type process struct {
	PID   int    `json:"pid"`
	Start uint64 `json:"start"` // clock ticks since boot, field 22 of /proc/pid/stat
	Boot  string `json:"boot"`  // /proc/sys/kernel/random/boot_id
}

func processOf(pid int) process {
	boot, _ := proc.Default.BootID()
	stat, _ := proc.Default.Stat(pid)
	return process{PID: pid, Start: stat.StartTicks, Boot: boot}
}

// open returns a pidfd of the process, or -1 if it is gone (or its pid has been reused).
func (p process) open() (int, error) {
	if !p.hasItsPID() { // the pid may now be a thread's, for which pidfd_open fails
		return -1, nil
	}
	fd, err := unix.PidfdOpen(p.PID, 0)
	if errors.Is(err, unix.ESRCH) {
		return -1, nil
	}
	if err != nil {
		return -1, fmt.Errorf("node: pidfd_open %d: %w", p.PID, err)
	}
	if !p.hasItsPID() { // reused since the first check
		_ = unix.Close(fd)
		return -1, nil
	}
	return fd, nil
}

// hasItsPID reports whether the pid still belongs to this process. A pid that cannot be inspected does not: our own
// child is visible to us, and every start also checks whether the data is in use.
func (p process) hasItsPID() bool {
	now := processOf(p.PID)
	itsBoot, _ := proc.Default.BootIDOf(p.PID)
	return now.Start == p.Start && (now.Boot == p.Boot || itsBoot == p.Boot)
}

// waitPidfd waits up to timeout for all threads of a process to exit; it need not be a child.
func waitPidfd(ctx context.Context, fd int, timeout time.Duration) (gone bool, err error) {
	for deadline := time.Now().Add(timeout); ; {
		left := min(time.Until(deadline), 50*time.Millisecond)
		n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, int(max(left, 0)/time.Millisecond))
		if err != nil && !errors.Is(err, unix.EINTR) {
			return false, err
		}
		if n > 0 {
			return true, nil
		}
		if err := ctx.Err(); err != nil {
			return false, err
		}
		if !time.Now().Before(deadline) {
			return false, nil
		}
	}
}

// writerPID returns the pid of another process that has a file under dirs open for writing, as every nodeos does with
// blocks.log, or 0 if there is none. Readers, such as a backup worker or a copy command, are ignored. Only processes
// with a readable /proc/pid/fd are visible: the same user's, or all if running as root.
func writerPID(dirs ...string) int {
	var inside []string
	for _, dir := range dirs {
		abs, err := filepath.Abs(dir)
		if err != nil {
			continue
		}
		inside = append(inside, nodefiles.Resolve(abs)+"/")
	}
	pids, _ := proc.Default.PIDs()
	for _, pid := range pids {
		if pid == os.Getpid() {
			continue
		}
		files, _ := proc.Default.Files(pid)
		for _, file := range files {
			if slices.ContainsFunc(inside, func(dir string) bool { return strings.HasPrefix(file.Target, dir) }) &&
				proc.Default.MayWrite(pid, file.FD) {
				return pid
			}
		}
	}
	return 0
}
