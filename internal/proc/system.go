package proc

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/prometheus/procfs"
)

// BootID returns the random ID that the kernel chose when the machine started.
func (f FS) BootID() (string, error) {
	id, err := os.ReadFile(filepath.Join(string(f), "sys/kernel/random/boot_id"))
	return strings.TrimSpace(string(id)), err
}

// BootIDOf returns the boot ID as a process sees it. A system container mounts its own ID over the kernel's, but a
// service with a private /proc still sees the kernel's.
func (f FS) BootIDOf(pid int) (string, error) { return FS(f.Path(pid, "root/proc")).BootID() }

// StartTime converts Stat.StartTicks to a time.
func (f FS) StartTime(ticks uint64) (time.Time, error) {
	s, err := f.system()
	if err != nil {
		return time.Time{}, err
	}
	if s.BootTime == 0 {
		return time.Time{}, fmt.Errorf("%s/stat has no boot time", f)
	}
	return time.Unix(int64(s.BootTime), 0).Add(time.Duration(ticks) * Tick), nil
}

// CPUTimes holds the time spent since boot, summed over all cores.
type CPUTimes struct {
	Busy time.Duration // includes steal time, since the machine could not use it
	Nice time.Duration // the part of Busy used by low-priority processes
	Idle time.Duration // includes time spent waiting for a disk
}

// CPUTimes reads the machine's CPU times.
func (f FS) CPUTimes() (CPUTimes, error) {
	s, err := f.system()
	if err != nil {
		return CPUTimes{}, err
	}
	duration := func(seconds float64) time.Duration { return time.Duration(math.Round(seconds/Tick.Seconds())) * Tick }
	c := s.CPUTotal
	times := CPUTimes{
		Busy: duration(c.User + c.Nice + c.System + c.IRQ + c.SoftIRQ + c.Steal), Idle: duration(c.Idle + c.Iowait),
		Nice: duration(c.Nice),
	}
	if times.Idle == 0 { // procfs accepts a missing or truncated line
		return CPUTimes{}, fmt.Errorf("%s/stat has no CPU times", f)
	}
	return times, nil
}

func (f FS) system() (procfs.Stat, error) {
	root, err := procfs.NewFS(string(f))
	if err != nil {
		return procfs.Stat{}, err
	}
	return root.Stat()
}
