package drill

import (
	"context"
	"fmt"
	"slices"
	"time"

	"roundtable/clock"
	"roundtable/drill/replay"
)

// Of a chain with several producers the lap of the schedule is a round, and what is not our window is the gap.

// margin is how long before our window a fault comes at the latest: 4 s, in which another member must be ready to sign.
const margin = 8 // slots

// due reports whether a slot is ours.
func (s *Sandbox) due(slot uint64) bool {
	schedule := s.Schedule()
	return schedule[slot/12%uint64(len(schedule))] == s.Producer
}

// round is how many slots a lap has.
func (s *Sandbox) round() uint64 { return uint64(12 * len(s.Schedule())) }

// roundTime is how long a round lasts.
func (s *Sandbox) roundTime() time.Duration { return time.Duration(s.round()) * 500 * time.Millisecond }

// moment draws when an event comes, uniformly over the next round's slots that suit it and within the slot. On a chain
// without gaps, and for what is planned, all slots do; a fault comes in the gap. With inWindow it comes while a block of
// ours is being built.
func (d *drill) moment(now time.Time, planned bool) time.Time {
	var slots []uint64
	for s := slotAt(now) + 2; s < slotAt(now)+2+d.round(); s++ {
		suits := planned || !d.due(s) && !d.due(s+margin)
		if d.inWindow || !d.gapped() {
			suits = d.due(s)
		}
		if suits {
			slots = append(slots, s)
		}
	}
	// A block is built in the slot before its time.
	return slotTime(slots[d.rand.IntN(len(slots))] - 1).Add(time.Duration(d.rand.Int64N(int64(500 * time.Millisecond))))
}

// What a sandbox takes from its layout until it is settled, with some to spare. If it takes longer, the run waits a round.
const (
	standInStart = 12 * time.Second
	nodeosStart  = 45 * time.Second // with the bootstrap of its chain
)

// takePlace puts our producer at that place of the schedule whose window is the first to come after the start.
func (s *Sandbox) takePlace() {
	if !s.opts.windowSoon {
		return
	}
	start := nodeosStart
	if s.simulated() {
		start = standInStart
	}
	s.place = int((slotAt(time.Now().Add(start))/12 + 1) % uint64(s.opts.Producers))
}

// turnOfOurs waits for the third slot of our next window: what befalls the holder then costs slots.
func (d *drill) turnOfOurs(ctx context.Context) error {
	s := slotAt(time.Now()) + 1
	for !d.due(s) || s%12 != 2 {
		s++
	}
	return clock.Sleep(ctx, time.Until(slotTime(s)))
}

// window waits until the first window of ours that has a slot after a time is over.
func (d *drill) window(ctx context.Context, from time.Time) error {
	s := slotAt(from) + 1
	for !d.due(s) {
		s++
	}
	for d.due(s) {
		s++
	}
	return clock.Sleep(ctx, time.Until(slotTime(s)))
}

// outOfGap lists the handoffs that fell into a window of ours.
func (s *Sandbox) outOfGap(epochs []replay.Epoch) (list []string) {
	for _, e := range epochs {
		if e.By == "lease.transfer" && s.due(e.First) && s.due(e.First-1) {
			list = append(list, fmt.Sprintf("the handoff to %s, epoch %d, fell into our window, at its slot %d of 12", e.Holder, e.Epoch, e.First%12+1))
		}
	}
	return slices.Clip(list)
}
