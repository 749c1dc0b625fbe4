package attach

import (
	"context"
	"slices"
	"time"

	"roundtable/chain"
	"roundtable/internal/clock"
	"roundtable/internal/textutil"
)

// Round holds the chain's active schedule and our accounts.
type Round struct{ Schedule, Ours []string }

func (r Round) ours(account string) bool { return slices.Contains(r.Ours, account) }

func (r Round) hasOthers() bool {
	return slices.ContainsFunc(r.Schedule, func(account string) bool { return !r.ours(account) })
}

// gap returns the longest time between two of our windows; 0 if all slots or none are ours.
func (r Round) gap() time.Duration {
	if !slices.ContainsFunc(r.Schedule, r.ours) {
		return 0
	}
	longest := 0
	streak := 0
	for i := range 2 * len(r.Schedule) {
		streak++
		if r.ours(r.Schedule[i%len(r.Schedule)]) {
			streak = 0
		}
		longest = max(longest, streak)
	}
	return time.Duration(longest*chain.WindowSlots*chain.SlotMillis) * time.Millisecond
}

// gapStart returns when the next gap between our windows starts, or the current slot's time if at least three quarters
// of a gap remain.
func (r Round) gapStart(now time.Time) time.Time {
	slots := int64(r.gap() / (chain.SlotMillis * time.Millisecond))
	if slots == 0 {
		return now
	}
	for at := chain.SlotAt(now.UnixMilli()); ; at++ {
		if next, _ := at.Next(r.Schedule, r.ours); (int64(next)-int64(at))*4 >= slots*3 {
			// Our last block is sent before its slot time.
			return time.UnixMilli(at.UnixMilli()).Add(chain.SlotMillis / 2 * time.Millisecond)
		}
	}
}

// awaitGap waits for the start of a gap, which gives a stopped node the most time to restart.
func (s *Steps) awaitGap(ctx context.Context, r Round) error {
	wait := r.gapStart(s.Now()).Sub(s.Now())
	if wait > time.Second {
		s.Say("waiting %s for the end of our window", textutil.FormatDuration(wait))
	}
	return clock.Sleep(ctx, wait)
}
