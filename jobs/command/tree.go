package command

import (
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/internal/backoff"
	"roundtable/internal/proc"
)

// tree is the launcher's view of a program and its descendants. The launcher adopts orphans, so none can escape.
type tree struct {
	rootPID int // the program's pid and process group
	exited  bool
	status  unix.WaitStatus
}

// reap reaps the children that have exited, and reports whether any remain. On error, which can only be ECHILD, none
// remain.
func (t *tree) reap() (left bool) {
	for {
		var status unix.WaitStatus
		switch pid, err := unix.Wait4(-1, &status, unix.WNOHANG|unix.WALL, nil); {
		case errors.Is(err, unix.EINTR):
		case err != nil:
			return false
		case pid == 0:
			return true
		case pid == t.rootPID && !t.exited:
			t.exited = true
			t.status = status
		}
	}
}

func (t *tree) signal(signal unix.Signal) {
	for _, pid := range descendants() {
		_ = unix.Kill(pid, signal) // it may already have exited
	}
}

func (t *tree) kill() {
	if !t.exited { // once it has exited, the pid may have been reused
		_ = unix.Kill(-t.rootPID, unix.SIGKILL)
	}
	pause := backoff.Backoff{First: time.Millisecond, Max: time.Second}
	for t.reap() {
		t.signal(unix.SIGKILL)
		<-time.After(pause.Next())
	}
}

func descendants() []int {
	all, _ := proc.Default.All() // /proc is available, since this binary was started through it
	return all.Descendants(os.Getpid())
}

// checkUsage fails if there are too many processes or their total memory is too high. The kernel's memory limit applies
// only to each process separately.
func checkUsage(pids []int, memory uint64) error {
	if len(pids) > maxProcesses {
		return fmt.Errorf("the command was killed, because it had more than %d processes", maxProcesses)
	}
	used := sumMemory(pids, "status", "RssAnon", "RssShmem")
	if used > memory { // RSS counts shared pages once per process; the exact figure is slow to get
		used = sumMemory(pids, "smaps_rollup", "Pss_Anon", "Pss_Shmem")
	}
	if used > memory {
		return fmt.Errorf("the command was killed, because it used %d MiB of memory and may use %d MiB; "+
			`raise "memory" in [command]`, used>>20, memory>>20)
	}
	return nil
}

// sumMemory sums fields such as "RssAnon: 12 kB" from each process's /proc file, in bytes.
func sumMemory(pids []int, file string, names ...string) (sum uint64) {
	for _, pid := range pids {
		fields, _ := proc.Default.Fields(pid, file) // empty if it has exited
		for _, name := range names {
			size, _ := fields.Bytes(name)
			sum += size
		}
	}
	return sum
}
