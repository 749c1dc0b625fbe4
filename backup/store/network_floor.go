package store

import (
	"maps"
	"sync"
	"time"
)

const (
	// floorPeriod is the interval between floor adjustments. It smooths out the bursts that follow a lost packet.
	floorPeriod = 2 * time.Second
	// probeGain and drainGain set the floor relative to the last period's rate.
	probeGain = 1.35
	drainGain = 0.8
)

// floor is a lower bound on the window size. Windows shrink as the RTT grows, so without a floor, delay caused by other
// traffic would starve a transfer. If slowing down does not reduce the delay, the floor holds the rate near that of the
// last period. It raises the rate as long as throughput keeps rising. Then it lowers the rate until throughput has
// fallen, which shows that our own queue has drained.
//
// All connections to a store share one floor per direction. It is safe for concurrent use.
type floor struct {
	// overriddenBy is the other direction's floor, or nil. While that direction is throttled, this floor is off: both
	// see the same RTT, so each floor would mistake the other direction's queue for unrelated traffic and rise.
	overriddenBy *floor

	mu      sync.Mutex
	gain    float64               // multiplier for the current period; 0: no floor
	rate    float64               // bytes per second, before gain is applied
	rtt     time.Duration         // sampled when the period began, as later samples include our queue
	active  map[*window]time.Time // when each window last delivered data
	began   time.Time             // start of the current period
	bytes   uint64                // bytes delivered in that period
	yielded time.Time             // when a persistent delay last throttled a window
}

// minSize records the bytes that w delivered since its last update, and returns w's share of the floor.
func (f *floor) minSize(w *window, delivered uint64) int {
	now := w.last.at
	needed := f.yielding(now) && (f.overriddenBy == nil || !f.overriddenBy.yielding(now))
	f.mu.Lock()
	defer f.mu.Unlock()
	maps.DeleteFunc(f.active, func(_ *window, at time.Time) bool {
		return now.Sub(at) > max(floorPeriod, 2*w.last.rtt)
	})
	if len(f.active) == 0 { // after a pause, nothing is known about the link
		f.active = map[*window]time.Time{}
		f.began = now
		f.bytes = 0
		f.gain = 0
		f.rate = 0
	}
	f.active[w] = now
	f.bytes += delivered
	if elapsed := now.Sub(f.began); elapsed >= max(floorPeriod, 4*w.last.rtt) {
		smallest := float64(len(f.active)*minWindow*w.last.segment) / w.last.rtt.Seconds()
		f.endPeriod(needed, float64(f.bytes)/elapsed.Seconds(), smallest)
		f.began = now
		f.bytes = 0
		f.rtt = w.last.rtt
	}
	rtt := f.rtt
	if f.gain == drainGain {
		rtt = min(rtt, w.last.rtt)
	}
	return int(f.gain*f.rate*rtt.Seconds()) / len(f.active)
}

// endPeriod ends a period that achieved the given rate. smallest is the lowest possible rate, with every window at its
// minimum size.
func (f *floor) endPeriod(needed bool, rate, smallest float64) {
	switch {
	case !needed: // remember the rate for the few periods that it takes to notice a delay
		f.gain = 0
		f.rate = max(rate, f.rate*drainGain)
	case f.gain == 0:
		f.gain = drainGain
		f.rate = max(rate, f.rate*drainGain)
	case f.gain == probeGain && rate > 1.1*f.rate:
		f.rate = rate
	case f.gain == drainGain && (rate < 0.95*f.rate || rate < 2*smallest):
		f.gain = probeGain
		f.rate = max(rate, min(f.rate, rate/drainGain))
	default:
		f.gain = drainGain
		f.rate = rate
	}
}

func (f *floor) recordYielding(now time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.yielded = now
}

func (f *floor) yielding(now time.Time) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return now.Sub(f.yielded) < 3*floorPeriod
}

// Yielding reports whether transfers are throttling themselves because of a persistent delay on the link.
func (b *Bucket) Yielding() bool {
	c := b.driver.asCloud()
	return c != nil && (c.transport.up.yielding(time.Now()) || c.transport.down.yielding(time.Now()))
}
