package proc

import (
	"errors"
	"os"
	"slices"
	"time"

	"github.com/prometheus/procfs"
)

// Tick is the unit of times in /proc. Linux fixes it (USER_HZ), whatever the kernel's own timer frequency.
const Tick = 10 * time.Millisecond

// State is the scheduling state of a process's main thread.
type State byte

// The states that callers distinguish; proc_pid_stat(5) has the others.
const (
	Running  State = 'R'
	Sleeping State = 'S'
	DiskWait State = 'D' // uninterruptible, usually waiting for a disk
	Stopped  State = 'T' // by a signal
	Zombie   State = 'Z'
	Dead     State = 'X' // a zombie that is being reaped
)

// Stat is the content of /proc/PID/stat.
type Stat struct {
	PID         int
	Name        string // at most 15 bytes of any value, including spaces and parentheses
	State       State
	Parent      int
	Group       int
	Threads     int
	Nice        int
	Policy      int // of the scheduler, such as unix.SCHED_BATCH
	MinorFaults uint64
	MajorFaults uint64
	CPU         time.Duration // user and system
	ChildrenCPU time.Duration // of the children that it has waited for
	StartTicks  uint64        // since boot; with the pid and the boot ID, it identifies the process
	Resident    int64         // bytes
}

// Exited reports whether all threads have exited and the process is only waiting to be reaped. The state alone is not
// enough: the main thread can be a zombie while other threads still write and hold the process's files.
func (s Stat) Exited() bool { return (s.State == Zombie || s.State == Dead) && s.Threads <= 1 }

// Stat reads the state of a process.
func (f FS) Stat(pid int) (Stat, error) {
	s, err := query(f, pid, procfs.Proc.Stat)
	if err != nil {
		return Stat{}, err
	}
	return Stat{
		PID: pid, Name: s.Comm, State: State(s.State[0]), Parent: s.PPID, Group: s.PGRP, Threads: s.NumThreads,
		Nice: s.Nice, Policy: int(s.Policy), MinorFaults: uint64(s.MinFlt), MajorFaults: uint64(s.MajFlt),
		CPU: time.Duration(s.UTime+s.STime) * Tick, ChildrenCPU: time.Duration(s.CUTime+s.CSTime) * Tick,
		StartTicks: s.Starttime, Resident: int64(s.RSS) * int64(os.Getpagesize()),
	}, nil
}

// Alive reports whether a process exists and has not exited. After an error, the answer is unknown.
func (f FS) Alive(pid int) (bool, error) {
	s, err := f.Stat(pid)
	if errors.Is(err, ErrGone) {
		return false, nil
	}
	return err == nil && !s.Exited(), err
}

// Table is the state of many processes, in ascending order of pids. It is not an atomic snapshot.
type Table []Stat

// All reads every process, zombies included. It omits processes that exit during the scan or cannot be read.
func (f FS) All() (Table, error) {
	pids, err := f.PIDs()
	if err != nil {
		return nil, err
	}
	table := make(Table, 0, len(pids))
	for _, pid := range pids {
		if s, err := f.Stat(pid); err == nil {
			table = append(table, s)
		}
	}
	return table, nil
}

// Children returns the pids of a process's direct children.
func (t Table) Children(parent int) (pids []int) {
	for _, s := range t {
		if s.Parent == parent {
			pids = append(pids, s.PID)
		}
	}
	return pids
}

// Descendants returns the pids of all descendants of a process, parents first.
func (t Table) Descendants(root int) []int {
	children := map[int][]int{}
	for _, s := range t {
		if s.PID != root { // a pid that was reused during the scan could close a cycle
			children[s.Parent] = append(children[s.Parent], s.PID)
		}
	}
	found := []int{root}
	for i := 0; i < len(found); i++ {
		found = append(found, children[found[i]]...)
	}
	return found[1:]
}

// Family returns a process, its descendants and the rest of the group that it leads, in that order.
func (t Table) Family(root int) []int {
	family := append([]int{root}, t.Descendants(root)...)
	for _, s := range t {
		if s.Group == root && !slices.Contains(family, s.PID) {
			family = append(family, s.PID)
		}
	}
	return family
}
