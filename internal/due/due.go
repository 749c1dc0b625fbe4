// Package due computes due times for plans and jobs: intervals, cron expressions in a time zone, and jitter. The same
// input gives the same result on every member.
package due

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math"
	"time"
)

// Step returns the smallest value first+n*period (n >= 0) that is greater than after. The unit may be
// milliseconds or blocks.
func Step(first, period, after int64) int64 {
	if after < first {
		return first
	}
	return first + ((after-first)/period+1)*period
}

// Jitter returns a number in [0, most] that is deterministic for a given name and due time.
func Jitter(name string, due, most int64) int64 {
	if most <= 0 {
		return 0
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %d", name, due))
	return int64(binary.BigEndian.Uint64(sum[:8]) % uint64(most+1))
}

// Cron returns the first due time of a cron expression after the given time, in UTC. The expression is interpreted in
// zone.
//
// Times skipped by a clock change are due once, at the change. Repeated times are due only on their first occurrence.
// Neither rule applies if the hour is "*": such an expression keeps its regular interval.
func Cron(expr string, zone *time.Location, after time.Time) (time.Time, error) {
	table, err := parseCron(expr)
	if err != nil {
		return time.Time{}, err
	}
	// Each iteration searches a period in which the zone's offset is constant.
	for from := after.Truncate(time.Second).Add(time.Second); ; {
		start, end := from.In(zone).ZoneBounds()
		offset := offsetAt(from, zone)
		if !end.IsZero() && !end.After(from) { // package time returns this on the last day of a leap year
			end = from.Add(24 * time.Hour)
		}
		earliest := from.Add(offset)
		if !start.IsZero() {
			// The wall clock's reading just before the change.
			reached := start.Add(offsetAt(start.Add(-time.Second), zone))
			if !table.everyHour && (from.Equal(start) || reached.After(earliest)) {
				earliest = reached
			}
		}
		wall, ok := table.next(earliest.UTC())
		if !ok {
			return time.Time{}, cmp.Or(table.flaw, fmt.Errorf("cron %q is never due", expr))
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

// ShortestGap returns the shortest time between two due times of a cron expression in UTC, or the first gap that is
// shorter than least. It checks the due times of a day and 366 more, up to a year ahead.
// If there are none, it returns the longest Duration.
func ShortestGap(expr string, after time.Time, least time.Duration) (time.Duration, error) {
	const day, daysPerYear = 24 * time.Hour, 366
	at, err := Cron(expr, time.UTC, after)
	if err != nil {
		return 0, err
	}
	shortest := time.Duration(math.MaxInt64)
	for range day/max(least, time.Minute) + daysPerYear {
		if shortest < least || at.Sub(after) > daysPerYear*day {
			break
		}
		next, err := Cron(expr, time.UTC, at)
		if err != nil {
			return 0, err
		}
		shortest = min(shortest, next.Sub(at))
		at = next
	}
	return shortest, nil
}

func offsetAt(t time.Time, zone *time.Location) time.Duration {
	_, seconds := t.In(zone).Zone()
	return time.Duration(seconds) * time.Second
}
