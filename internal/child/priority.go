package child

import (
	"golang.org/x/sys/unix"

	"roundtable/internal/proc"
)

// ExpendableScore makes the kernel's OOM killer choose a process before any other. With a lower score it could still
// choose nodeos, which may fill most of the memory.
const ExpendableScore = 1000

// Expendable makes a process the first to be killed when memory runs out. It would otherwise inherit the protection
// that the systemd unit gives the manager and nodeos. Raising the score needs no privileges.
func Expendable(pid int) error {
	return proc.Default.SetOOMScore(pid, ExpendableScore)
}

// LowerPriority gives all threads of a process group, and their future children, nice 19 and the idle I/O class. A
// failure (an unusual kernel, a seccomp filter) is ignored.
func LowerPriority(pgid int) {
	_ = unix.Setpriority(unix.PRIO_PGRP, pgid, 19)
	_, _, _ = unix.Syscall(unix.SYS_IOPRIO_SET, proc.IOPrioWhoGroup, uintptr(pgid),
		proc.IOPrioClassIdle<<proc.IOPrioClassShift)
}
