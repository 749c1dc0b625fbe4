package store

import (
	"maps"
	"sync"
	"time"
)

const (
	// floorShare is the part of its best rate that a transfer keeps, whatever the delay. The line has carried that
	// rate, so even two transfers at their floors cannot build a queue by themselves.
	floorShare = 0.4
	// contestedShare replaces floorShare once yielding has failed to shorten the delay. A transfer that began beside
	// others needs that much, since it has never had the whole line.
	contestedShare = 0.8
	// ratePeriod is how long a rate is measured. It evens out the bursts that follow a lost packet.
	ratePeriod = 2 * time.Second
	// harmfulQueue is a delay that comes close to causing an election.
	harmfulQueue = 200 * time.Millisecond
	// slowPeriods is how many periods in a row must miss the floor, with a harmful queue, before the line counts as
	// slower than it was.
	slowPeriods = 3
)

// floor keeps delay that others cause from starving a transfer. All connections to a store share one for each
// direction. It is safe for concurrent use.
type floor struct {
	mu      sync.Mutex
	best    float64               // bytes per second
	active  map[*window]time.Time // when each last delivered data
	began   time.Time             // of the current period
	bytes   uint64                // delivered in it
	slow    int                   // periods in a row that missed the floor
	yielded time.Time             // when a lasting delay last held a window down
}

// share records a window's round, and returns its part of the floor in bytes per second. empty is the round
// trip of the empty line.
func (f *floor) share(w *window, delivered uint64, empty time.Duration) float64 {
	now, queue := w.last.at, w.last.trip-empty
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.active == nil {
		f.active, f.began = map[*window]time.Time{}, now
	}
	f.active[w] = now
	maps.DeleteFunc(f.active, func(_ *window, at time.Time) bool { return now.Sub(at) > ratePeriod })
	f.bytes += delivered
	share := floorShare
	if w.usual > empty {
		share = contestedShare
	}
	if elapsed := now.Sub(f.began); elapsed >= ratePeriod {
		f.endPeriod(float64(f.bytes)/elapsed.Seconds(), share*f.best, queue)
		f.began, f.bytes = now, 0
	}
	return share * f.best / float64(len(f.active))
}

func (f *floor) endPeriod(rate, least float64, queue time.Duration) {
	if f.slow++; queue < harmfulQueue || rate > least*3/4 {
		f.slow = 0
	}
	if rate > f.best || f.slow >= slowPeriods {
		f.best = rate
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
	return now.Sub(f.yielded) < 2*ratePeriod
}

// Yielding reports whether transfers are holding back because of a lasting delay on the line.
func (b *Bucket) Yielding() bool {
	c, ok := b.driver.(*cloud)
	return ok && (c.transport.up.yielding(time.Now()) || c.transport.down.yielding(time.Now()))
}
