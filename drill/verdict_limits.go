package drill

import "time"

// limits holds the maximum number of slots that one fault may cost. Which limit applies depends only on the drill's
// options, never on the reserve or the roles that the cluster chose. Otherwise a bug in choosing them could loosen the
// limit that should catch it. The adaptive limits apply when the lease is not fixed.
type limits struct {
	adaptive, fixed         int
	adaptiveFull, fixedFull int  // with full blocks
	holderUnaffected        bool // the fault hits another member, so no failover is needed
}

var (
	holderLost       = &limits{adaptive: 2, fixed: 7, adaptiveFull: 3, fixedFull: 12}
	holderCannotSign = &limits{adaptive: 3, fixed: 6, adaptiveFull: 3, fixedFull: 12} // its node or its signer fails
	holderDiskHung   = &limits{adaptive: 0, fixed: 4, adaptiveFull: 0, fixedFull: 12}
	oneWindow        = &limits{adaptive: 12, fixed: 12, adaptiveFull: 12, fixedFull: 12}
	leaderDiskHung   = &limits{adaptive: 0, fixed: 4, adaptiveFull: 0, fixedFull: 12, holderUnaffected: true}
)

// maxAdaptiveLatency is the longest one-way latency for the adaptive limits. Beyond it, the fixed limits apply.
const maxAdaptiveLatency = 20 * time.Millisecond

func (l *limits) limitFor(o Options) int {
	switch fixed := o.FixedLease || o.Latency > maxAdaptiveLatency; {
	case fixed && o.FullBlocks:
		return l.fixedFull
	case fixed:
		return l.fixed
	case !l.holderUnaffected && o.tooFewForFastFailover():
		return max(holderLost.fixed, l.adaptive)
	case o.FullBlocks:
		return l.adaptiveFull
	}
	return l.adaptive
}

// assumesSteadyState reports whether the limit for these options assumes a short reserve and a holder that is not the
// raft leader.
func (l *limits) assumesSteadyState(o Options) bool {
	dependsOnReserve := l != nil && !l.holderUnaffected && l.adaptive < l.fixed
	if !dependsOnReserve || o.FixedLease {
		return false
	}
	return o.Latency <= maxAdaptiveLatency && !o.tooFewForFastFailover()
}

// tooFewForFastFailover reports whether the topology rules out a quick failover. A holder without a standby uses the
// longest reserve [L12], and with fewer than three voters it remains the leader [L14].
func (o Options) tooFewForFastFailover() bool {
	return o.Managers == 1 || (o.Managers == 2 && o.Witnesses == 0)
}
