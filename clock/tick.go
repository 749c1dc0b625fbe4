package clock

import "time"

// An idle manager's cost is dominated by wake-ups: one costs a hundred times as much as most periodic work, and ten
// timers that fire together need only one. So periodic work waits for the next multiple of its period, and periods
// divide a slot or are multiples of it. This only saves wake-ups: nothing may depend on the order of the timers.

// tickSlack is how early a timer may fire and still count for its tick, because timers and wall clock drift apart.
const tickSlack = time.Millisecond

// UntilTick returns the time from now to the next tick, the next multiple of period since the Unix epoch, like slots. It is greater than 0
// and at most period plus a millisecond.
func UntilTick(now time.Time, period time.Duration) time.Duration {
	d := period - time.Duration(now.UnixNano()%int64(period))
	if d < tickSlack {
		d += period
	}
	return d
}

// NextTick is UntilTick for the system's current time.
func NextTick(period time.Duration) time.Duration { return UntilTick(time.Now(), period) }

// TickPeriod returns the longest integer fraction of whole that is at most limit.
func TickPeriod(whole, limit time.Duration) time.Duration {
	return whole / max(1, (whole+limit-1)/limit)
}
