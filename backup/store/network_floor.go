package store

import (
	"maps"
	"sync"
	"time"
)

const (
	// floorPeriod is how long the floor keeps a size. It evens out the bursts that follow a lost packet.
	floorPeriod = 2 * time.Second
	// floorStep is the factor by which it rises or falls.
	floorStep = 1.35
	// clearChange is the factor by which the rate must follow a step.
	clearChange = 1.12
)

// floor keeps delay that others cause from starving a transfer. While yielding does not shorten the delay, it holds the
// bytes in flight at a size that it moves step by step: up for as long as the rate follows, and down for as long as it
// does not. So it stays near the point from which more data would only queue.
//
// All connections to a store share one for each direction. It is safe for concurrent use.
type floor struct {
	// precedent, if not nil, turns this floor off while it is needed itself. Both directions share one round trip, so
	// each would take the other's queue for a reason to rise.
	precedent *floor

	mu      sync.Mutex
	size    float64               // bytes in flight on all connections; 0: no floor
	rose    bool                  // at the last step
	rate    float64               // bytes per second in the last period
	active  map[*window]time.Time // when each last delivered data
	began   time.Time             // of the current period
	bytes   uint64                // delivered in it
	yielded time.Time             // when a lasting delay last held a window down
}

// leastSize records a window's round, and returns its part of the floor.
func (f *floor) leastSize(w *window, delivered uint64) int {
	now := w.last.at
	needed := f.yielding(now) && (f.precedent == nil || !f.precedent.yielding(now))
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.active == nil {
		f.active, f.began = map[*window]time.Time{}, now
	}
	f.active[w] = now
	maps.DeleteFunc(f.active, func(_ *window, at time.Time) bool { return now.Sub(at) > floorPeriod })
	f.bytes += delivered
	if elapsed := now.Sub(f.began); elapsed >= max(floorPeriod, 4*w.last.trip) {
		rate := float64(f.bytes) / elapsed.Seconds()
		if needed && rate > f.rate/2 {
			f.step(rate, float64(len(f.active)*leastWindow*w.last.segment))
		} else { // the delay is gone, or the line has changed
			f.size, f.rose = 0, false
		}
		f.began, f.bytes, f.rate = now, 0, rate
	}
	return int(f.size) / len(f.active)
}

// step ends a period. smallest is what the connections have in flight without a floor.
func (f *floor) step(rate, smallest float64) {
	switch {
	case f.size <= smallest, f.rose && rate > f.rate*clearChange, !f.rose && rate < f.rate/clearChange:
		f.size, f.rose = max(f.size*floorStep, max(f.size, smallest)+smallest), true
	case f.rose:
		f.size, f.rose = min(f.size/floorStep, f.size-smallest), false
	default: // less data has cost no speed, so the queue is ours
		f.size /= 2
	}
}

func (f *floor) noteYielding(now time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.yielded = now
}

func (f *floor) yielding(now time.Time) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return now.Sub(f.yielded) < 3*floorPeriod
}

// Yielding reports whether transfers are holding back because of a lasting delay on the line.
func (b *Bucket) Yielding() bool {
	c, ok := b.driver.(*cloud)
	return ok && (c.transport.up.yielding(time.Now()) || c.transport.down.yielding(time.Now()))
}
