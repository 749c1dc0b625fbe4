package node

import "roundtable/internal/lib/proc"

// expendableScore makes the kernel's OOM killer choose a process before any other. A lower score is not enough, because
// compared with nodeos, which may fill most of the memory, all other processes are small.
const expendableScore = 1000

// Expendable makes a process the first one that is killed when memory runs out. Otherwise it inherits the protection that the systemd unit
// gives to the manager and nodeos. Raising the score needs no privileges.
func Expendable(pid int) error {
	return proc.Default.SetOOMScore(pid, expendableScore)
}
