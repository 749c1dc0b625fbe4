package stuck

import (
	"slices"
	"time"

	"roundtable/internal/proc"
)

// A nodeos that is working silently looks like one that hangs. This file tells them apart by the kernel's counters.

// counters holds the kernel's totals for a process.
type counters struct {
	ticks          uint64 // CPU time, user and system
	pages          uint64 // pages faulted in, read from disk or written to disk
	waitingForDisk bool   // when sampled; the only sign that nodeos is msyncing its state
}

// Workload holds the counters of a process, its descendants and its group, by pid. nodeos may run under a script and
// have helpers.
type Workload map[int]counters

// WorkloadOf reads /proc; unreadable processes count as zero.
func WorkloadOf(group int) Workload {
	w := Workload{}
	all, _ := proc.Default.All()
	family := all.Family(group)
	for _, s := range all {
		if slices.Contains(family, s.PID) {
			w[s.PID] = countersOf(s)
		}
	}
	return w
}

// Bytes estimates how much memory and disk data the processes have worked on.
func (w Workload) Bytes() (n int64) {
	for _, e := range w {
		n += int64(e.pages) * 4096
	}
	return n
}

func countersOf(s proc.Stat) counters {
	read, written, _ := proc.Default.DiskIO(s.PID)
	return counters{
		ticks: uint64(s.CPU / proc.Tick),
		// A fault that waited for a disk counts more.
		pages:          s.MinorFaults + 64*s.MajorFaults + read/4096 + written/4096,
		waitingForDisk: s.State == proc.DiskWait,
	}
}

// The minimum work per second that counts as activity. A hung nodeos still answers HTTP and receives from its peers,
// which takes a few pages and ticks.
const (
	minPagesPerSecond = 32
	minTicksPerSecond = 5 // 5% of a core; nodeos may get no more on a busy machine
)

// Since compares w with an earlier workload. advances means that data was processed; busy means only that CPU time was
// used.
func (w Workload) Since(before Workload, d time.Duration) (advances, busy bool) {
	var ticks, pages uint64
	for pid, now := range w {
		was, known := before[pid]
		if !known {
			continue
		}
		if now.waitingForDisk && was.waitingForDisk {
			return true, true
		}
		ticks += now.ticks - min(was.ticks, now.ticks)
		pages += now.pages - min(was.pages, now.pages)
	}
	return float64(pages) >= minPagesPerSecond*d.Seconds(), float64(ticks) >= minTicksPerSecond*d.Seconds()
}

// HangLimits are the timeouts after which a starting or stopping nodeos is considered hung.
type HangLimits struct {
	Still  time.Duration // with no log output and no activity
	Busy   time.Duration // using only CPU, as nodeos does forever on a truncated state (docs/design/nodeos.md, fact 21)
	Silent time.Duration // working without log lines; 0: no limit
	Whole  time.Duration // in total; 0: no limit
}

// HangDetector watches one process that is starting or stopping.
type HangDetector struct {
	HangLimits
	group                           int
	began, lastProgress, lastActive time.Time // progress updates the last two; CPU use updates only lastActive
	sampled                         time.Time
	seen                            Workload
}

// NewHangDetector starts watching a process group.
func NewHangDetector(p HangLimits, group int, now time.Time) *HangDetector {
	return &HangDetector{HangLimits: p, group: group, began: now, lastProgress: now, lastActive: now, sampled: now,
		seen: WorkloadOf(group)}
}

// Check returns why the process is considered hung, or "". lastOutput is when it last logged.
func (v *HangDetector) Check(lastOutput time.Time) string {
	return v.check(time.Now(), lastOutput, WorkloadOf(v.group))
}

// Elapsed is how long the process has been watched.
func (v *HangDetector) Elapsed() time.Duration { return time.Since(v.began) }

func (v *HangDetector) check(now, lastOutput time.Time, seen Workload) (reason string) {
	if d := now.Sub(v.sampled); d > 0 {
		advances, busy := seen.Since(v.seen, d)
		if advances {
			v.lastProgress = now
		}
		if advances || busy {
			v.lastActive = now
		}
		v.sampled = now
		v.seen = seen
	}
	if lastOutput.Before(v.began) {
		lastOutput = v.began
	}
	lastProgress := later(v.lastProgress, lastOutput)
	lastActive := later(v.lastActive, lastOutput)
	switch {
	case v.Whole > 0 && now.Sub(v.began) > v.Whole:
		return "it takes too long"
	case v.Silent > 0 && now.Sub(lastOutput) > v.Silent:
		return "it is working but logs nothing"
	case now.Sub(lastProgress) > v.Still && now.Sub(lastActive) > v.Still:
		return "it shows no log output and no activity"
	case now.Sub(lastProgress) > max(v.Still, v.Busy):
		return "it only uses CPU time and logs nothing"
	}
	return ""
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
