package drill

import (
	"context"
	"fmt"
	"slices"
	"time"

	"roundtable/drill/replay"
	"roundtable/internal/clock"
)

// On a chain with several producers, a round is one pass through the schedule, and the gap is the part of the round
// outside our window.

// windowMargin is the minimum time from a fault to our window. Another member has these 4 s to get ready to sign.
const windowMargin = 8 // slots

func (s *Sandbox) isOurSlot(slot uint64) bool {
	schedule := s.Schedule()
	return schedule[slot/12%uint64(len(schedule))] == s.Producer
}

func (s *Sandbox) roundSlots() uint64 { return uint64(12 * len(s.Schedule())) }

func (s *Sandbox) roundTime() time.Duration {
	return time.Duration(s.roundSlots()) * 500 * time.Millisecond
}

// randomEventTime picks a time for an event, uniformly at random within the eligible slots of the next round.
// Faults are injected in the gap; for planned events, and on a chain without gaps, every slot is eligible. With
// inWindow, the event occurs while one of our blocks is being built.
func (d *drill) randomEventTime(now time.Time, planned bool) time.Time {
	var slots []uint64
	for s := slotAt(now) + 2; s < slotAt(now)+2+d.roundSlots(); s++ {
		eligible := planned || (!d.isOurSlot(s) && !d.isOurSlot(s+windowMargin))
		if d.inWindow || !d.hasGaps() {
			eligible = d.isOurSlot(s)
		}
		if eligible {
			slots = append(slots, s)
		}
	}
	// A block is built during the slot before its timestamp.
	return slotTime(slots[d.rand.IntN(len(slots))] - 1).Add(time.Duration(d.rand.Int64N(int64(500 * time.Millisecond))))
}

// How long a new sandbox takes to settle, plus a margin. If it takes longer, the run waits for the next round.
const (
	standInStartupTime = 12 * time.Second
	nodeosStartupTime  = 45 * time.Second // including its chain's bootstrap
)

// chooseSchedulePosition positions our producer so that it gets the first window after the sandbox has settled.
func (s *Sandbox) chooseSchedulePosition() {
	if !s.opts.earlyWindow {
		return
	}
	start := nodeosStartupTime
	if s.simulated() {
		start = standInStartupTime
	}
	s.schedulePosition = int((slotAt(time.Now().Add(start))/12 + 1) % uint64(s.opts.Producers))
}

// waitForOurWindow waits for the third slot of our next window, when a fault on the holder costs slots.
func (d *drill) waitForOurWindow(ctx context.Context) error {
	s := slotAt(time.Now()) + 1
	for !d.isOurSlot(s) || s%12 != 2 {
		s++
	}
	return clock.Sleep(ctx, time.Until(slotTime(s)))
}

// waitForWindowEnd waits until our window ends: the one in progress at the given time, or else the next one.
func (d *drill) waitForWindowEnd(ctx context.Context, from time.Time) error {
	s := slotAt(from) + 1
	for !d.isOurSlot(s) {
		s++
	}
	for d.isOurSlot(s) {
		s++
	}
	return clock.Sleep(ctx, time.Until(slotTime(s)))
}

func (s *Sandbox) handoffsInWindow(epochs []replay.Epoch) (list []string) {
	for _, e := range epochs {
		if e.By == "lease.transfer" && s.isOurSlot(e.First) && s.isOurSlot(e.First-1) {
			list = append(list, fmt.Sprintf("the handoff to %s, epoch %d, happened during our window, at slot %d of 12",
				e.Holder, e.Epoch, e.First%12+1))
		}
	}
	return slices.Clip(list)
}
