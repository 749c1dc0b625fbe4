// Package jitter has the rule for the random delay of jobs and plans: it must end before the next run is due.
package jitter

import (
	"time"

	"roundtable/chain"
	"roundtable/clock/due"
)

// Rule is what an error says about a jitter that is TooLong.
const Rule = "must be shorter than the interval between runs"

// TooLong reports whether a jitter can delay a run until the next one is due. The interval is either every or a number
// of blocks; without both, any jitter fits. Durations are in milliseconds.
func TooLong(jitter, every int64, blocks uint32) bool {
	interval := max(every, int64(blocks)*chain.SlotMillis)
	return interval > 0 && jitter >= interval
}

// TooLongForCron is TooLong for the shortest gap of a cron expression. It is false for an invalid one.
func TooLongForCron(jitter int64, cron string) bool {
	if jitter < time.Minute.Milliseconds() {
		return false
	}
	// A fixed start gives the same answer on every member and every day.
	start := time.Date(2024, time.January, 1, 0, 0, 0, 0, time.UTC)
	gap, err := due.ShortestGap(cron, start, time.Duration(jitter)*time.Millisecond)
	return err == nil && TooLong(jitter, gap.Milliseconds(), 0)
}
