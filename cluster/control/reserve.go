package control

import (
	"math"
	"time"

	"roundtable/cluster/health"
	"roundtable/fsm"
)

// reserveHalfLife is the time after which a delay counts half.
const reserveHalfLife = 17 * time.Second

// delays remembers the longest recent delay of this member's extensions, from due to applied here.
type delays struct {
	longest time.Duration
	cause   health.ReserveCause
	at      time.Time // when it was measured
}

// faded returns what is left of the longest delay.
func (d delays) faded(now time.Time) time.Duration {
	age := max(now.Sub(d.at), 0)
	return time.Duration(float64(d.longest) * math.Exp2(-age.Seconds()/reserveHalfLife.Seconds()))
}

// add records a delay. One beyond the limit counts as the limit, so that a long outage fades as fast as a short one.
func (d *delays) add(delay time.Duration, cause health.ReserveCause, now time.Time, limit time.Duration) {
	if delay = min(delay, limit); delay >= d.faded(now) {
		*d = delays{longest: delay, cause: cause, at: now}
	}
}

// reserveLimit is the reserve at which the lease is as long as the fixed one.
func reserveLimit(s *fsm.State) time.Duration { return time.Duration(s.Cluster.Slots) * slotTime }

// planReserve returns how much earlier than one slot ahead the holder asks for a slot, and why [L12]. A short lease only
// serves a successor, so a holder without one takes the limit.
func planReserve(s *fsm.State, d delays, now time.Time, hasSuccessor bool) (time.Duration, health.ReserveCause) {
	if !hasSuccessor {
		return reserveLimit(s), health.ReserveAlone
	}
	return min(d.faded(now), reserveLimit(s)), d.cause
}
