package box

import (
	"slices"
	"testing"
	"time"

	"roundtable/chain"
)

func TestPulse(t *testing.T) {
	p := new(pulse)
	start := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	p.note(start, standstill-1)
	p.note(start, standstill)
	p.note(start.Add(10*time.Second), 1200*time.Millisecond)
	for after, want := range map[time.Duration]time.Duration{
		0: 1500 * time.Millisecond, 11 * time.Second: 1200 * time.Millisecond, 12 * time.Second: 0,
	} {
		if got := p.since(start.Add(after)); got != want {
			t.Errorf("from %v on: stood still for %v, want %v", after, got, want)
		}
	}
	first := chain.SlotAt(start.UnixMilli())
	var forgiven []int
	for i := -5; i < 40; i++ {
		if _, ok := p.explains(chain.Slot(int(first) + i)); ok {
			forgiven = append(forgiven, i)
		}
	}
	if want := []int{0, 1, 2, 20, 21, 22, 23, 24}; !slices.Equal(forgiven, want) {
		t.Errorf("forgiven slots: %v, want %v", forgiven, want)
	}
}
