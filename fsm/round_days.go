package fsm

import (
	"cmp"
	"slices"
)

// maxDays is ten years of days in which we had slots.
const maxDays = 3660

// Day sums the slots of one day in UTC. Since version 13.
type Day struct {
	At     int64 `json:"at"` // the earliest time that it covers, in Unix ms
	Signed int   `json:"signed,omitempty"`
	Missed int   `json:"missed,omitempty"`
	Minor  int   `json:"minor,omitempty"` // missed slots whose record was dropped
}

// Totals returns the totals of each day, oldest first. An hour is added to Round.Days only when it leaves Round.Hours,
// so the hours of an older version count without a migration.
func (r Round) Totals() []Day {
	days := slices.Clone(r.Days)
	for _, h := range r.Hours {
		days = addDay(days, h.day())
	}
	for _, o := range r.Outages {
		if o.Cause == OutageMinor {
			days = addDay(days, Day{At: o.First.UnixMilli(), Minor: o.Missed})
		}
	}
	return days
}

func (h Hour) day() Day { return Day{At: h.At, Signed: h.Signed, Missed: h.Missed} }

func (s *State) addToDay(add Day) {
	days := addDay(slices.Clone(s.Round.Days), add)
	s.Round.Days = days[max(0, len(days)-maxDays):]
}

// addDay adds slots to their day, in place.
func addDay(days []Day, add Day) []Day {
	const day = 24 * hour
	i, found := slices.BinarySearchFunc(days, add.At/day, func(d Day, n int64) int { return cmp.Compare(d.At/day, n) })
	if !found {
		return slices.Insert(days, i, add)
	}
	d := days[i]
	days[i] = Day{min(d.At, add.At), d.Signed + add.Signed, d.Missed + add.Missed, d.Minor + add.Minor}
	return days
}
