package clock

import "time"

// An idle manager's CPU cost is dominated by wake-ups: a wake-up costs a hundred times as much as most periodic work,
// and timers that fire together share one. So periodic work waits for the next multiple of its period, and each period
// is a divisor or a multiple of a slot. This is only an optimization: nothing may depend on the timers' order.

// tickSlack is how early a timer may fire and still count as on time, because timers drift from the wall clock.
const tickSlack = time.Millisecond

// UntilTick returns the time until the next tick. Like slots, ticks are multiples of period since the Unix epoch. The
// result is positive and at most period plus a millisecond.
func UntilTick(now time.Time, period time.Duration) time.Duration {
	d := period - time.Duration(now.UnixNano()%int64(period))
	if d < tickSlack {
		d += period
	}
	return d
}

// NextTick is UntilTick for the system's current time.
func NextTick(period time.Duration) time.Duration { return UntilTick(time.Now(), period) }

// TickPeriod returns the longest period that divides whole evenly and does not exceed limit.
func TickPeriod(whole, limit time.Duration) time.Duration {
	return whole / max(1, (whole+limit-1)/limit)
}
