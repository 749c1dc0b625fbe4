// Package pulse forwards to roundtable/clock.
//
// Deprecated: use roundtable/clock.
package pulse

import (
	"time"

	"roundtable/clock"
)

// Until is clock.UntilTick.
//
// Deprecated: use clock.UntilTick.
func Until(now time.Time, every time.Duration) time.Duration { return clock.UntilTick(now, every) }

// Next is clock.NextTick.
//
// Deprecated: use clock.NextTick.
func Next(every time.Duration) time.Duration { return clock.NextTick(every) }

// Fit is clock.TickPeriod.
//
// Deprecated: use clock.TickPeriod.
func Fit(whole, most time.Duration) time.Duration { return clock.TickPeriod(whole, most) }
