// Package proctest helps tests build a fake /proc.
package proctest

import (
	"cmp"
	"fmt"
	"os"
	"strings"

	"roundtable/internal/proc"
)

// StatLine returns a complete /proc/PID/stat. By default, the process is sleeping and has one thread.
func StatLine(s proc.Stat) string {
	const first, last = 3, 52 // the fields after the name, as numbered in proc_pid_stat(5)
	fields := map[int]any{
		3: string(rune(cmp.Or(s.State, proc.Sleeping))), 4: s.Parent, 5: s.Group, 10: s.MinorFaults, 12: s.MajorFaults,
		14: int64(s.CPU / proc.Tick), 16: int64(s.ChildrenCPU / proc.Tick), 19: s.Nice, 20: cmp.Or(s.Threads, 1),
		22: s.StartTicks, 24: s.Resident / int64(os.Getpagesize()), 41: s.Policy,
	}
	var line strings.Builder
	fmt.Fprintf(&line, "%d (%s)", s.PID, s.Name)
	for n := first; n <= last; n++ {
		fmt.Fprint(&line, " ", cmp.Or(fields[n], any(0)))
	}
	return line.String() + "\n"
}
