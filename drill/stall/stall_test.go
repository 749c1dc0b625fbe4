package stall

import (
	"slices"
	"testing"
	"time"

	"go.uber.org/goleak"

	"roundtable/chain"
)

const ms = time.Millisecond

var start = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

func TestStallsCoverOnlyNearbySlots(t *testing.T) {
	m := &Monitor{current: map[string]time.Time{}}
	rounds := func(probe string, begins ...time.Duration) {
		for _, at := range begins {
			m.beginRound(probe, start.Add(at))
		}
		delete(m.current, probe)
	}
	rounds("CPU", -299*ms, 0, 500*ms, 750*ms)
	rounds("CPU", 5000*ms, 5400*ms) // too short for a failover
	rounds("CPU", 10000*ms, 10700*ms)
	rounds("disk", 10500*ms, 11200*ms) // overlaps: together they are a long stall
	for after, want := range map[time.Duration]int{-time.Hour: 3, 11000 * ms: 1, 11200 * ms: 0} {
		if got := m.Since(start.Add(after)); len(got) != want {
			t.Errorf("since %v: %v, want %d stalls", after, got, want)
		}
	}
	var covered []int
	for i := -5; i < 100; i++ {
		slot := uint64(int(chain.SlotAt(start.UnixMilli())) + i)
		if len(Unexplained([]uint64{slot}, m.Since(start))) == 0 {
			covered = append(covered, i)
		}
	}
	want := []int{0, 1, 2, 3, 4, 5, 10, 11, 12, 20, 21, 22, 23, 24, 25, 26, 27, 28, 29, 30, 31}
	if !slices.Equal(covered, want) {
		t.Errorf("covered slots: %v, want %v", covered, want)
	}
}

func TestOngoingStall(t *testing.T) {
	m := &Monitor{current: map[string]time.Time{"disk": start}}
	if got := m.between(start, start.Add(299*ms)); len(got) > 0 {
		t.Errorf("too early: %v", got)
	}
	if got := m.between(start, start.Add(3000*ms)); !slices.Equal(got, []Stall{{"disk", start, start.Add(3000 * ms)}}) {
		t.Error(got)
	}
}

// A probe that has stopped must not look like one that hangs.
func TestClosedMonitorFindsNoNewStalls(t *testing.T) {
	defer goleak.VerifyNone(t)
	m, err := Watch(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	m.Close()
	if got := m.between(time.Now(), time.Now().Add(time.Hour)); len(got) > 0 {
		t.Error(got)
	}
}
