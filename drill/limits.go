package drill

import (
	"context"
	"time"

	"roundtable/chain"
)

// limits are the most slots that one fault may cost in a settled cluster.
type limits struct {
	adaptive, fixed         int
	adaptiveFull, fixedFull int // with full blocks
}

var (
	holderLost     = &limits{adaptive: 2, fixed: 7, adaptiveFull: 3, fixedFull: 12}
	holderCannot   = &limits{adaptive: 3, fixed: 6, adaptiveFull: 3, fixedFull: 12} // its node or its signer
	holderDiskHung = &limits{adaptive: 3, fixed: 4, adaptiveFull: 3, fixedFull: 12}
	leaderDiskHung = &limits{adaptive: 0, fixed: 4, adaptiveFull: 0, fixedFull: 12}
)

// nearby is the longest one-way latency for which the adaptive limits hold. Beyond it the reserve grows towards the
// fixed lease.
const nearby = 20 * time.Millisecond

// in returns the limit for a sandbox.
func (l *limits) in(o Options) int {
	switch fixed := o.FixedLease || o.Latency > nearby; {
	case fixed && o.FullBlocks:
		return l.fixedFull
	case fixed:
		return l.fixed
	case o.FullBlocks:
		return l.adaptiveFull
	}
	return l.adaptive
}

// noteLease adds to an event what decides the cost of losing the holder. It returns the holder; "" if that is unknown.
func (d *drill) noteLease(ctx context.Context, e *Event) string {
	v, err := d.look(ctx)
	if err != nil {
		return ""
	}
	e.HolderLed, e.ReserveMs = v.Leader == v.Holder && d.system == (ours{}), v.reserve.Ms
	return v.Holder
}

// allowed returns how many slots an event may miss, given its limit in a quiet cluster. On a busy machine the holder has
// rightly taken a longer reserve, and a holder that leads needs an election first. Neither costs more than the fixed
// lease does, and what must cost nothing stays free.
func (e Event) allowed(limit int) int {
	more := 0
	switch {
	case limit <= 0:
		return limit
	case e.HolderLed:
		more = holderLost.fixed
	case e.ReserveMs != nil:
		more = int(*e.ReserveMs / chain.SlotMillis)
	}
	return max(limit, min(limit+more, holderLost.fixed))
}
