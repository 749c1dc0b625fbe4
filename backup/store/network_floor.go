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
	// contestedShare replaces floorShare while yielding does not shorten the delay.
	contestedShare = 0.8
	// probingShare alternates with contestedShare, and stays while it raises the rate: a transfer that began beside
	// others has never seen what the line can carry. At worst, it lengthens the round trip by that factor.
	probingShare = 1.35
	// ratePeriod is how long a rate is measured. It evens out the bursts that follow a lost packet.
	ratePeriod = 2 * time.Second
	// harmfulQueue is a delay that comes close to causing an election.
	harmfulQueue = 200 * time.Millisecond
	// longestQueue bounds the delay that the floor makes up for, so that it cannot chase its own queue without end.
	longestQueue = time.Second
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
	probe   time.Duration         // the round trip at its start, if it probes
	slow    int                   // periods in a row that missed the floor
	yielded time.Time             // when a lasting delay last held a window down
}

// leastSize records a window's round, and returns the size that gives it its part of the floor. empty is the round trip
// of the empty line.
func (f *floor) leastSize(w *window, delivered uint64, empty time.Duration) int {
	now, trip := w.last.at, min(w.last.trip, empty+longestQueue)
	share, contested := floorShare, f.yielding(now)
	if contested {
		share = contestedShare
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.active == nil {
		f.active, f.began = map[*window]time.Time{}, now
	}
	f.active[w] = now
	maps.DeleteFunc(f.active, func(_ *window, at time.Time) bool { return now.Sub(at) > ratePeriod })
	f.bytes += delivered
	if elapsed := now.Sub(f.began); elapsed >= ratePeriod {
		rate := float64(f.bytes) / elapsed.Seconds()
		probes := rate > 1.1*f.best
		if f.probe == 0 { // begin only if the delay has outlasted a lower rate, and so is not ours
			probes = contested && w.delayed > patience/4 && rate < 0.95*f.best
		}
		if f.began, f.bytes, f.probe = now, 0, 0; probes {
			f.probe = trip
		}
		f.updateBest(rate, trip-empty >= harmfulQueue && rate < share*f.best)
	}
	inFlight := f.best * max(share*trip.Seconds(), probingShare*f.probe.Seconds())
	return int(inFlight) / len(f.active)
}

func (f *floor) updateBest(rate float64, missedFloor bool) {
	if f.slow++; !missedFloor {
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
