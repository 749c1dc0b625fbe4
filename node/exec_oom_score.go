package node

import "roundtable/internal/lib/proc"

// expendableScore makes the kernel's OOM killer choose a process before any other. With a lower score it could still
// choose nodeos, which may fill most of the memory.
const expendableScore = 1000

// Expendable makes a process the first to be killed when memory runs out. It would otherwise inherit the protection
// that the systemd unit gives the manager and nodeos. Raising the score needs no privileges.
func Expendable(pid int) error {
	return proc.Default.SetOOMScore(pid, expendableScore)
}
