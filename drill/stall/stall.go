// Package stall detects when the machine itself stops running processes or completing writes. No cluster on that
// machine can produce during a stall, so a stall explains missed slots and delays. It never excuses a safety violation.
//
// The probes are independent of the product: each repeats a fixed task (a round), on one CPU or on the disk, and
// records the rounds that took too long. Start with stall.go; excuse.go decides which failures a stall explains.
package stall

import (
	"context"
	"fmt"
	"os"
	"runtime"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/internal/clock"
)

const (
	// maxDelay is half the delay that a mid-window handoff tolerates. It is halved because a probe does almost no work,
	// so a busy machine delays it less than a manager.
	maxDelay = 50 * time.Millisecond

	probeRoundTime = 250 * time.Millisecond    // one round on an idle machine
	minStall       = probeRoundTime + maxDelay // a round this long was stalled
	maxCPUs        = 4                         // CPUs to probe
)

// Stall is a period in which a probe was delayed. It uses the wall clock, like slots: the monotonic clock may stop
// while a virtual machine is suspended.
type Stall struct {
	Cause    string // such as "CPU 1" or "the disk"
	From, To time.Time
}

// Monitor runs the probes. It is safe for concurrent use.
type Monitor struct {
	cancel context.CancelFunc
	probes sync.WaitGroup

	mu      sync.Mutex
	stalls  []Stall
	current map[string]time.Time // start of each probe's round
}

// Watch starts the probes, which run until Close. The disk probe writes to an unlinked file in dir, or in the
// temporary directory if dir is empty.
func Watch(dir string) (*Monitor, error) {
	var allowed unix.CPUSet
	if err := unix.SchedGetaffinity(0, &allowed); err != nil {
		return nil, fmt.Errorf("stall: list CPUs: %w", err)
	}
	file, err := os.CreateTemp(dir, "stall-probe-")
	if err != nil {
		return nil, fmt.Errorf("stall: %w", err)
	}
	_ = os.Remove(file.Name()) // at worst, one byte is left behind
	ctx, cancel := context.WithCancel(context.Background())
	m := &Monitor{cancel: cancel, current: map[string]time.Time{}}
	for cpu, probed := 0, 0; probed < min(allowed.Count(), maxCPUs); cpu++ {
		if allowed.IsSet(cpu) {
			probed++
			m.probes.Go(func() { m.probeCPU(ctx, cpu, &allowed) })
		}
	}
	m.probes.Go(func() {
		defer file.Close()
		m.probeDisk(ctx, file)
	})
	return m, nil
}

// Close stops the probes. Their results remain available through [Monitor.Since].
func (m *Monitor) Close() {
	m.cancel()
	m.probes.Wait()
}

// probeCPU sleeps in many short steps, to detect a long run queue as well as one long pause. Its thread is pinned
// because a hypervisor can preempt a single virtual CPU.
func (m *Monitor) probeCPU(ctx context.Context, cpu int, allowed *unix.CPUSet) {
	const steps = 25
	// The thread must outlive this goroutine: it may have started a child process with a parent-death signal.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var only unix.CPUSet
	only.Set(cpu)
	if unix.SchedSetaffinity(0, &only) == nil { // it still works unpinned, but detects less
		defer func() { _ = unix.SchedSetaffinity(0, allowed) }()
	}
	step := unix.NsecToTimespec(int64(probeRoundTime / steps))
	m.probe(ctx, fmt.Sprint("CPU ", cpu), func() {
		for range steps {
			_ = unix.Nanosleep(&step, nil) // a signal only shortens the round
		}
	})
}

// probeDisk syncs several times a round, as a handoff does, so that the delays add up and one long sleep cannot mask a
// stall. The fastest sync is the baseline.
func (m *Monitor) probeDisk(ctx context.Context, file *os.File) {
	const steps = 5
	fastest := probeRoundTime / steps
	m.probe(ctx, "the disk", func() {
		for range steps {
			began := time.Now()
			if _, err := file.WriteAt([]byte{0}, 0); err == nil { // a failed write is not a stall
				_ = file.Sync()
			}
			fastest = min(fastest, time.Since(began))
			_ = clock.Sleep(ctx, probeRoundTime/steps-fastest)
		}
	})
}

func (m *Monitor) probe(ctx context.Context, name string, round func()) {
	for ctx.Err() == nil {
		m.beginRound(name, time.Now().Round(0))
		round()
	}
	m.beginRound(name, time.Now().Round(0))
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.current, name)
}

func (m *Monitor) beginRound(probe string, now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if from, ok := m.current[probe]; ok && now.Sub(from) >= minStall {
		m.stalls = append(m.stalls, Stall{probe, from, now})
	}
	m.current[probe] = now
}

// Since returns the stalls that ended after t or have not ended yet, in order. Overlapping stalls are merged.
func (m *Monitor) Since(t time.Time) []Stall { return m.between(t, time.Now().Round(0)) }

func (m *Monitor) between(from, now time.Time) (merged []Stall) {
	m.mu.Lock()
	all := slices.Clone(m.stalls)
	for probe, began := range m.current {
		if now.Sub(began) >= minStall {
			all = append(all, Stall{probe, began, now})
		}
	}
	m.mu.Unlock()
	slices.SortFunc(all, func(a, b Stall) int { return a.From.Compare(b.From) })
	for _, s := range all {
		if last := len(merged) - 1; last < 0 || s.From.After(merged[last].To) {
			merged = append(merged, s)
		} else if s.To.After(merged[last].To) {
			merged[last].To = s.To
		}
	}
	return slices.DeleteFunc(merged, func(s Stall) bool { return !s.To.After(from) })
}

// Unexplained returns the slots that none of the stalls covers.
func Unexplained(slots []uint64, stalls []Stall) []uint64 {
	return slices.DeleteFunc(slices.Clone(slots), func(slot uint64) bool {
		return slices.ContainsFunc(stalls, func(s Stall) bool { return s.Covers(slot) })
	})
}
