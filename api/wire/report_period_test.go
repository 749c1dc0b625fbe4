package wire

import (
	"testing"
	"time"
)

func TestTheDaysOfAPeriod(t *testing.T) {
	now := time.Date(2027, 1, 1, 1, 0, 0, 0, time.FixedZone("east", 7200)) // still December in UTC
	for period, want := range map[Period]string{
		{}:                                     "2026-12-01 2026-12-31",
		{Month: "2024-02"}:                     "2024-02-01 2024-02-29",
		{From: "2026-12-14"}:                   "2026-12-14 2026-12-31",
		{From: "2026-12-14", To: "2026-12-14"}: "2026-12-14 2026-12-14",
		{From: "2026-12-14", To: "2026-12-13"}: "the range ends on 2026-12-13, before it begins on 2026-12-14",
		{From: "2026-02-30"}:                   `"2026-02-30" is not a day`,
		{From: "2001-01-01"}:                   "a report covers at most 3660 days",
		{From: "2027-01-01"}:                   "2027-01-01 has not begun yet in UTC",
		{To: "2026-12-14"}:                     "the range has no first day",
		{Month: "2027-01"}:                     "2027-01 has not begun yet in UTC",
		{Month: "December"}:                    `"December" is not a month`,
		{Month: "2026-12", To: "2026-12-14"}:   "a report covers either a month or a range of days",
	} {
		from, to, err := period.Days(now)
		got := from.Format(time.DateOnly) + " " + to.Format(time.DateOnly)
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%+v: got %q, want %q", period, got, want)
		}
	}
}
