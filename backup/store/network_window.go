package store

import "time"

const (
	// queueTarget is how much delay transfers may add to a link. Raft messages and blocks wait in the same queue, and a
	// leader is replaced after 240 ms of silence.
	queueTarget = 25 * time.Millisecond
	// maxSlack bounds the extra delay that is attributed to jitter or to other traffic.
	maxSlack = 3 * queueTarget
	// persistentRounds is how many rounds (window updates) a delay must last to count as persistent. By then our other
	// connections have drained their share of the queue.
	persistentRounds = 20
	// baseAge is the minimum time for which the shortest RTT is remembered. It expires because routes can change.
	baseAge = time.Minute

	// Window sizes, in TCP segments.
	initialWindow = 20
	minWindow     = 8
)

// flow is the kernel's view of one direction of a connection.
type flow struct {
	at      time.Time
	bytes   uint64        // delivered so far
	rtt     time.Duration // the current round trip; 0: unknown
	minRTT  time.Duration // the shortest recent round trip of data that we sent
	segment int           // bytes
}

// window limits the bytes in flight in one direction of a connection. Plain TCP speeds up until it overflows the link's
// buffer, which can take a second to drain. A window instead shrinks as soon as the round-trip time grows.
type window struct {
	floor   *floor // nil: the window is off
	lowest  bool   // the window is at its minimum size
	size    int    // bytes; 0: no limit
	last    flow   // the sample taken at the start of this round
	settled bool   // a queue was seen, so the rate is near the link's capacity
	shrunk  bool   // the window shrank in the last round

	rate float64 // bytes per second in the last round
	// ambientRTT is a round-trip time that persisted even with the smallest window. Slowing down because of it would
	// only starve the transfer.
	ambientRTT time.Duration
	delayed    int // consecutive rounds with queuing delay

	shortest [2]time.Duration // shortest round trips in the current and previous baseAge periods
	period   time.Time        // when the current period began
}

// round returns the interval between updates.
func (w *window) round() time.Duration { return max(w.last.rtt, queueTarget) }

func (w *window) due() bool { return time.Since(w.last.at) >= w.round() }

// update ends a round, and sizes the window from that round's throughput.
func (w *window) update(f flow) {
	elapsed := f.at.Sub(w.last.at)
	delivered := f.bytes - w.last.bytes
	w.last = f
	if w.floor == nil || f.rtt == 0 || f.minRTT == 0 {
		return
	}
	if w.size == 0 {
		w.size = initialWindow * f.segment
	}
	base := w.base(f)
	base = min(max(base, w.ambientRTT), base+maxSlack)
	if elapsed > 4*w.round() { // the connection was idle, so its rate says nothing about the link
		return
	}
	previous := w.rate
	w.rate = float64(delivered) / elapsed.Seconds()
	bytesIn := func(d time.Duration) int { return int(w.rate * d.Seconds()) }
	queue := f.rtt - base
	least := minWindow * f.segment
	if delivered > uint64(f.segment) { // bulk data, not just a request or response
		least = max(least, w.floor.minSize(w, delivered))
	}
	w.delayed++
	if queue <= queueTarget {
		w.delayed = 0
	}
	switch {
	case w.shrunk: // the effect takes a round trip to show
		w.shrunk = false
	case queue > queueTarget && w.rate < previous/4: // the store has paused, as it does before an object's first byte
	case w.delayed > persistentRounds && w.lowest:
		w.delayed = 0
		w.ambientRTT = base + queueTarget
	case queue > queueTarget: // drain the queue completely, or its delay would inflate the base RTT
		w.shrunk = true
		w.settled = true
		w.size = min(w.size, bytesIn(base))
		w.lowest = w.size <= least
	case w.settled:
		w.size = max(w.size, bytesIn(base+queueTarget)*17/16)
	default: // stay ahead of TCP's slow start
		w.size = max(w.size, 4*bytesIn(base+queueTarget))
	}
	w.size = max(w.size, least)
	// The floor is needed only at a high RTT; w.ambientRTT handles smaller delays. The queuing delay alone is
	// unreliable: a connection opened while the link was busy has never measured the idle RTT.
	if w.lowest && w.delayed > persistentRounds/2 && f.rtt > maxSlack+queueTarget {
		w.floor.recordYielding(f.at)
	}
}

// base records an RTT sample, and returns the idle link's RTT.
func (w *window) base(f flow) time.Duration {
	if w.period.IsZero() {
		w.shortest[0] = f.rtt
	}
	if f.at.Sub(w.period) > baseAge {
		w.shortest = [2]time.Duration{f.rtt, w.shortest[0]}
		w.period = f.at
		w.ambientRTT = max(w.ambientRTT-queueTarget, 0)
	}
	w.shortest[0] = min(w.shortest[0], f.rtt)
	return min(w.shortest[0], w.shortest[1], f.minRTT)
}
