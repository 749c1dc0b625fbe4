package metrics

import (
	"sync"
	"sync/atomic"
	"time"
)

// A scrape must not delay the lease, so this file counts latencies in buckets and events by name without locks.

// LatencyBuckets are the bucket bounds for local work, such as a signature or a small write.
var LatencyBuckets = []time.Duration{
	50 * time.Microsecond, 100 * time.Microsecond, 200 * time.Microsecond, 500 * time.Microsecond,
	time.Millisecond, 2 * time.Millisecond, 5 * time.Millisecond, 10 * time.Millisecond, 20 * time.Millisecond,
	50 * time.Millisecond, 100 * time.Millisecond, 200 * time.Millisecond, 500 * time.Millisecond, time.Second,
}

// CommitBuckets are the bucket bounds for raft commits; they include 250 and 500 ms (half a slot and a slot).
var CommitBuckets = []time.Duration{
	500 * time.Microsecond, time.Millisecond, 2 * time.Millisecond, 5 * time.Millisecond,
	10 * time.Millisecond, 20 * time.Millisecond, 50 * time.Millisecond, 100 * time.Millisecond,
	250 * time.Millisecond, 500 * time.Millisecond, time.Second, 2500 * time.Millisecond,
}

// Histogram counts durations in buckets. It is safe for concurrent use. Create it with NewHistogram.
type Histogram struct {
	bounds []time.Duration
	counts []atomic.Uint64
	sum    atomic.Int64
}

// NewHistogram creates a histogram with these upper bounds, ascending; an additional bucket counts longer durations.
func NewHistogram(bounds []time.Duration) *Histogram {
	return &Histogram{bounds: bounds, counts: make([]atomic.Uint64, len(bounds)+1)}
}

// Observe counts a duration.
func (h *Histogram) Observe(d time.Duration) {
	i := 0
	for i < len(h.bounds) && d > h.bounds[i] {
		i++
	}
	h.counts[i].Add(1)
	h.sum.Add(int64(d))
}

// Distribution is a snapshot of a histogram. Counts[i] is the number of durations <= Bounds[i] and > Bounds[i-1].
// Counts has one more element than Bounds, for longer durations.
type Distribution struct {
	Bounds []time.Duration `json:"bounds"`
	Counts []uint64        `json:"counts"`
	Count  uint64          `json:"count"`
	Sum    time.Duration   `json:"sum"`
}

// Read returns a snapshot. Count agrees with Counts, but Sum may not yet include a duration that they count.
func (h *Histogram) Read() Distribution {
	d := Distribution{Bounds: h.bounds, Counts: make([]uint64, len(h.counts)), Sum: time.Duration(h.sum.Load())}
	for i := range h.counts {
		d.Counts[i] = h.counts[i].Load()
		d.Count += d.Counts[i]
	}
	return d
}

// OtherName is the name under which a Tally counts events once it has too many names.
const OtherName = "other"

// maxNames limits the names in a Tally, because each becomes a time series.
const maxNames = 64

// Tally counts events by name. The zero Tally is ready for use, and safe for concurrent use. Names should come from the
// program and not from requests; their number is limited in any case.
type Tally struct {
	counts sync.Map // string -> *atomic.Uint64
	names  atomic.Int64
}

// Add counts n events; n = 0 registers the name before its first event.
func (t *Tally) Add(name string, n uint64) {
	c, ok := t.counts.Load(name)
	if !ok {
		if t.names.Load() >= maxNames {
			name = OtherName
		}
		if c, ok = t.counts.LoadOrStore(name, new(atomic.Uint64)); !ok {
			t.names.Add(1)
		}
	}
	c.(*atomic.Uint64).Add(n)
}

// Read returns the counts by name; the caller owns the map.
func (t *Tally) Read() map[string]uint64 {
	all := map[string]uint64{}
	t.counts.Range(func(name, c any) bool {
		all[name.(string)] = c.(*atomic.Uint64).Load()
		return true
	})
	return all
}
