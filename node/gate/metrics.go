package gate

import (
	"sync/atomic"
	"time"

	"roundtable/internal/metrics"
)

// counters holds the gate's metrics, which are read without its lock.
type counters struct {
	signatures, mismatches, oddities, dropped atomic.Uint64
	refused                                   metrics.Tally
	latency, waits                            *metrics.Histogram
	signingState                              atomic.Pointer[signingState] // set by notify

	lastRequest time.Time // protected by g.mu, like the next field
	lastReason  string
}

type signingState struct {
	open   bool
	sealed string
}

func (c *counters) begin() {
	c.latency = metrics.NewHistogram(metrics.LatencyBuckets)
	c.waits = metrics.NewHistogram(metrics.LatencyBuckets)
	c.signingState.Store(&signingState{})
	for _, reason := range reasons {
		c.refused.Add(reason, 0)
	}
}

func (c *counters) setSigningState(open bool, sealed string) {
	if now := c.signingState.Load(); now.open != open || now.sealed != sealed {
		c.signingState.Store(&signingState{open, sealed})
	}
}

// Metrics are the gate's counters since its creation, and whether it may sign.
type Metrics struct {
	Open        bool   // a block in the permit's range could be signed
	Sealed      string // why the gate is sealed; "" if it is not
	Signatures  uint64
	Refused     map[string]uint64    // by reason; every reason is present
	Mismatches  uint64               // blocks that did not match the record in Produced or Confirm
	Oddities    uint64               // packets on stdout that violate the line format
	Dropped     uint64               // lines dropped because OnLine was too slow
	SignSeconds metrics.Distribution // request latency, excluding waits for a lease extension
	WaitSeconds metrics.Distribution // time spent waiting for a lease extension, whatever the outcome
}

// Metrics returns the counters without taking a lock, so that an exporter cannot delay a signature.
func (g *Gate) Metrics() Metrics {
	now := g.count.signingState.Load()
	return Metrics{
		Open: now.open, Sealed: now.sealed, Signatures: g.count.signatures.Load(), Refused: g.count.refused.Read(),
		Mismatches: g.count.mismatches.Load(), Oddities: g.count.oddities.Load(), Dropped: g.count.dropped.Load(), SignSeconds: g.count.latency.Read(),
		WaitSeconds: g.count.waits.Read(),
	}
}
