package wire

import (
	"cmp"
	"errors"
	"fmt"
	"time"
)

const (
	monthLayout = "2006-01"
	// maxPeriodDays is as many days as the cluster keeps totals for.
	maxPeriodDays = 3660
)

// Period selects the days of a SlotReport, in UTC: a Month such as 2026-12, or the days From one To another, such as
// 2026-12-14. To defaults to today, and the zero value is the present month.
type Period struct{ Month, From, To string }

// Days returns the midnights at which the period's first and last day begin.
func (p Period) Days(now time.Time) (from, to time.Time, err error) {
	now = now.UTC()
	switch {
	case p.From == "" && p.To == "":
		from, err = time.Parse(monthLayout, cmp.Or(p.Month, now.Format(monthLayout)))
		if err != nil {
			return from, to, fmt.Errorf("%.32q is not a month", p.Month)
		}
		to = from.AddDate(0, 1, -1)
	case p.Month != "":
		return from, to, errors.New("a report covers either a month or a range of days")
	case p.From == "":
		return from, to, errors.New("the range has no first day")
	default:
		if from, err = parseDay(p.From); err != nil {
			return from, to, err
		}
		if to, err = parseDay(cmp.Or(p.To, now.Format(time.DateOnly))); err != nil {
			return from, to, err
		}
	}
	switch {
	case from.After(now):
		err = fmt.Errorf("%s has not begun yet in UTC", cmp.Or(p.Month, p.From))
	case to.Before(from):
		err = fmt.Errorf("the range ends on %s, before it begins on %s", p.To, p.From)
	case to.After(from.AddDate(0, 0, maxPeriodDays-1)):
		err = fmt.Errorf("a report covers at most %d days", maxPeriodDays)
	}
	return from, to, err
}

func parseDay(text string) (time.Time, error) {
	day, err := time.Parse(time.DateOnly, text)
	if err != nil {
		return day, fmt.Errorf("%.32q is not a day", text)
	}
	return day, nil
}
