package clock

import "time"

// An idle manager's CPU cost is dominated by wake-ups: a wake-up costs a hundred times as much as most periodic work,
// and ten timers that fire together need only one. So periodic work waits for the next multiple of its period, and
// periods divide a slot or are multiples of it. This only saves wake-ups: nothing may depend on the order of the
// timers.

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
