// Package due computes due times for plans and jobs: intervals, cron expressions in a time zone, and jitter. The same
// input gives the same result on every member.
package due

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"strings"
	"time"

	"github.com/adhocore/gronx"
)

// Step returns the first of first, first+period, first+2*period... that is greater than after. The unit may be
// milliseconds or blocks.
func Step(first, period, after int64) int64 {
	if after < first {
		return first
	}
	return first + ((after-first)/period+1)*period
}

// Jitter returns a number from 0 to most, always the same for a name and a due time.
func Jitter(name string, due, most int64) int64 {
	if most <= 0 {
		return 0
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %d", name, due))
	return int64(binary.BigEndian.Uint64(sum[:8]) % uint64(most+1))
}

// cronYears is how far ahead an expression may be due: two 29ths of February are at most eight years apart.
const cronYears = 9

// Cron returns the first due time of a cron expression after a moment, in UTC. The expression is read in zone.
//
// Times that a change of the clocks skips are due once, at the change. A time that it repeats is due only the first
// time. Neither applies if the hour is "*": such an expression keeps its rhythm.
func Cron(expr string, zone *time.Location, after time.Time) (time.Time, error) {
	fields := strings.Fields(expr)
	switch {
	case len(fields) != 5:
		return time.Time{}, fmt.Errorf(
			"cron %q has not five fields: minute, hour, day of the month, month, day of the week", expr)
	case !gronx.IsValid(expr):
		return time.Time{}, fmt.Errorf("cron %q is not understood", expr)
	}
	// Each round searches a span of time in which the zone's offset is constant.
	for from := after.Truncate(time.Second).Add(time.Second); ; {
		start, end := from.In(zone).ZoneBounds()
		offset := offsetAt(from, zone)
		if !end.IsZero() && !end.After(from) { // as package time answers on the last day of a leap year
			end = from.Add(24 * time.Hour)
		}
		earliest := from.Add(offset)
		if !start.IsZero() {
			// Up to here the wall clock had come before the change.
			reached := start.Add(offsetAt(start.Add(-time.Second), zone))
			if fields[1] != "*" && (from.Equal(start) || reached.After(earliest)) {
				earliest = reached
			}
		}
		wall, err := tick(expr, earliest.UTC().Add(-time.Second))
		if err != nil {
			return time.Time{}, err
		}
		switch at := wall.Add(-offset); {
		case at.Before(from):
			return from.UTC(), nil
		case end.IsZero() || at.Before(end):
			return at, nil
		}
		from = end
	}
}

func offsetAt(t time.Time, zone *time.Location) time.Duration {
	_, seconds := t.In(zone).Zone()
	return time.Duration(seconds) * time.Second
}

// tick returns the first match after a reading of a wall clock. Both are given as UTC, which has no changes.
func tick(expr string, after time.Time) (time.Time, error) {
	for at := after; at.Before(after.AddDate(cronYears, 0, 0)); {
		var err error
		if at, err = gronx.NextTickAfter(expr, at, false); err != nil {
			return time.Time{}, fmt.Errorf("cron %q: %w", expr, err)
		}
		// gronx 1.20 returns a day of the next month if this one is too short.
		if is, err := gronx.New().IsDue(expr, at); err == nil && is {
			return at.UTC(), nil
		}
	}
	return time.Time{}, fmt.Errorf("cron %q is never due", expr)
}
