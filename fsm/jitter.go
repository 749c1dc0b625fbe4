package fsm

import "roundtable/chain"

// Jobs and plans can start after a random delay, their jitter. It must end before the next run is due.

// JitterRule is what an error says about a jitter that is too long.
const JitterRule = "must be shorter than the interval between runs"

// JitterTooLong reports whether a jitter can delay a run until the next one is due. The interval is either every or a number
// of blocks; without both, any jitter fits. Durations are in milliseconds.
func JitterTooLong(jitter, every int64, blocks uint32) bool {
	interval := max(every, int64(blocks)*chain.SlotMillis)
	return interval > 0 && jitter >= interval
}
