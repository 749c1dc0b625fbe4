package node

import (
	"time"

	"roundtable/internal/proc"
)

// effort is the work a process has done since it started, as counted by the kernel.
type effort struct {
	ticks uint64 // CPU time, user and system
	pages uint64 // memory touched for the first time, read from or written to a disk
	waits bool   // currently waiting for a disk: an msync of the whole state shows nothing else
}

// workload is the effort of all processes in a group, by pid: nodeos may run under a script and have helpers.
type workload map[int]effort

// workloadOf reads /proc; unreadable processes count as zero.
func workloadOf(group int) workload {
	w := workload{}
	all, _ := proc.Default.All()
	for _, s := range all {
		if s.Group == group {
			w[s.PID] = effortOf(s)
		}
	}
	return w
}

func effortOf(s proc.Stat) effort {
	read, written, _ := proc.Default.DiskIO(s.PID)
	return effort{
		ticks: uint64(s.CPU / proc.Tick),
		pages: s.MinorFaults + 64*s.MajorFaults + read/4096 + written/4096, // a fault that waited for a disk counts more
		waits: s.State == proc.DiskWait,
	}
}

// Minimum work per second. A hanging nodeos still answers HTTP and hears its peers, which takes a few pages and ticks.
const (
	workPages = 32
	workTicks = 5 // out of 100: a busy machine may grant no more
)

// since compares with an earlier workload: advances means that data was processed, busy only that CPU time was used.
func (w workload) since(before workload, d time.Duration) (advances, busy bool) {
	var ticks, pages uint64
	for pid, now := range w {
		was, known := before[pid]
		if !known {
			continue
		}
		if now.waits && was.waits {
			return true, true
		}
		ticks += now.ticks - min(was.ticks, now.ticks)
		pages += now.pages - min(was.pages, now.pages)
	}
	return float64(pages) >= workPages*d.Seconds(), float64(ticks) >= workTicks*d.Seconds()
}

// hangLimits are the limits after which a starting or stopping nodeos counts as hanging.
type hangLimits struct {
	still  time.Duration // neither log lines nor work
	busy   time.Duration // only CPU time: with a truncated state it spins forever (fact 21)
	silent time.Duration // working without log lines; 0: no limit
	whole  time.Duration // in total; 0: no limit
}

// hangDetector watches one process that starts or stops.
type hangDetector struct {
	hangLimits
	group              int
	began, moved, spun time.Time // moved: last progress or output; spun: last progress, output or CPU use
	looked             time.Time
	seen               workload
}

func newHangDetector(p hangLimits, group int, now time.Time) *hangDetector {
	return &hangDetector{hangLimits: p, group: group, began: now, moved: now, spun: now, looked: now, seen: workloadOf(group)}
}

// look records the process's work; spoke is the time of its last output. It returns why the process counts as hanging, "" if it does not.
func (v *hangDetector) look(now, spoke time.Time, seen workload) (hangs string) {
	if d := now.Sub(v.looked); d > 0 {
		advances, busy := seen.since(v.seen, d)
		if advances {
			v.moved = now
		}
		if advances || busy {
			v.spun = now
		}
		v.looked, v.seen = now, seen
	}
	if spoke.Before(v.began) {
		spoke = v.began
	}
	moved, spun := later(v.moved, spoke), later(v.spun, spoke)
	switch {
	case v.whole > 0 && now.Sub(v.began) > v.whole:
		return "it takes too long"
	case v.silent > 0 && now.Sub(spoke) > v.silent:
		return "it works but logs nothing"
	case now.Sub(moved) > v.still && now.Sub(spun) > v.still:
		return "it neither logs nor works"
	case now.Sub(moved) > max(v.still, v.busy):
		return "it only uses the processor and logs nothing"
	}
	return ""
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
