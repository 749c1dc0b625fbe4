package due

import (
	"strings"
	"testing"
	"time"
)

func TestStep(t *testing.T) {
	for after, want := range map[int64]int64{0: 100, 99: 100, 100: 110, 109: 110, 1234: 1240} {
		if got := Step(100, 10, after); got != want {
			t.Errorf("after %d: %d, want %d", after, got, want)
		}
	}
}

func TestCron(t *testing.T) {
	const layout = "2006-01-02T15:04"
	for _, c := range []struct{ name, zone, expr, times string }{ // in UTC: a moment, then the following due times
		{"a skipped time", "Europe/Berlin", "30 2 * * *", "2027-03-27T01:30 2027-03-28T01:00 2027-03-29T00:30"},
		{"skipped times fire once", "Europe/Berlin", "0,30 2,3 * * *",
			"2027-03-28T00:00 2027-03-28T01:00 2027-03-28T01:30 2027-03-29T00:00"},
		{"a repeated time", "Europe/Berlin", "30 2 * * *", "2027-10-30T00:30 2027-10-31T00:30 2027-11-01T01:30"},
		{"from within the repeated hour", "Europe/Berlin", "30 2 * * *", "2027-10-31T01:10 2027-11-01T01:30"},
		{"hourly in autumn", "Europe/Berlin", "30 * * * *",
			"2027-10-30T23:30 2027-10-31T00:30 2027-10-31T01:30 2027-10-31T02:30"},
		{"hourly in spring", "Europe/Berlin", "30 * * * *",
			"2027-03-27T23:30 2027-03-28T00:30 2027-03-28T01:30 2027-03-28T02:30"},
		{"a skipped midnight", "America/Havana", "0 0 * * *", "2027-03-13T05:00 2027-03-14T05:00 2027-03-15T04:00"},
		{"the end of a leap year", "America/New_York", "0 12 * * *", "2040-12-30T17:00 2040-12-31T17:00 2041-01-01T17:00"},
		{"a leap day", "Europe/Berlin", "0 0 29 2 *", "2027-01-01T00:00 2028-02-28T23:00 2032-02-28T23:00"},
		{"short months", "", "0 0 31 * *", "2027-01-31T00:00 2027-03-31T00:00 2027-05-31T00:00"},
	} {
		zone, err := Zone(c.zone)
		if err != nil {
			t.Fatal(err)
		}
		times := strings.Fields(c.times)
		for i, want := range times[1:] {
			after, _ := time.Parse(layout, times[i])
			if got, err := Cron(c.expr, zone, after); err != nil || got.Format(layout) != want {
				t.Errorf("%s, after %s: %s, %v; want %s", c.name, times[i], got.Format(layout), err, want)
			}
		}
	}
}

func TestBadInput(t *testing.T) {
	for _, expr := range []string{"", "* * * * * *", "61 * * * *", "0 0 30 2 *"} {
		if at, err := Cron(expr, time.UTC, time.Unix(1_800_000_000, 0)); err == nil {
			t.Errorf("%q is due at %s", expr, at)
		}
	}
	for _, name := range []string{"Local", "Mars/Olympus", "../UTC"} {
		if _, err := Zone(name); err == nil {
			t.Errorf("%q is a zone", name)
		}
	}
}
