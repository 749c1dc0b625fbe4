package due

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/robfig/cron/v3"
)

// forms returns every value and every range of a field, and steps, lists and names of each.
func forms(f cronField, high int) []string {
	all := []string{"*", fmt.Sprintf("0%d", f.low), fmt.Sprintf("%d,%d-%d/2,%d", high, f.low, high/2, f.low+1)}
	for first := f.low; first <= high; first++ {
		all = append(all, fmt.Sprint(first), fmt.Sprintf("*/%d", first+1), fmt.Sprintf("%d/3", first))
		for last := first; last <= high; last++ {
			all = append(all, fmt.Sprintf("%d-%d", first, last), fmt.Sprintf("%d-%d/%d", first, last, 2+last%5))
		}
	}
	for i, name := range f.names {
		all = append(all, name, strings.ToUpper(name), f.names[0]+"-"+name, f.names[i/2]+"-"+name+"/2", name+",3")
	}
	return all
}

// expectSame compares the next due times of an expression with those of a second implementation.
func expectSame(t *testing.T, expr, theirs string) {
	t.Helper()
	other, err := cron.ParseStandard("TZ=UTC " + theirs)
	if err != nil {
		t.Fatal(err)
	}
	at := time.Date(2027, 12, 27, 22, 58, 30, 0, time.UTC)
	for range 64 {
		got, err := Cron(expr, time.UTC, at)
		if want := other.Next(at); err != nil || !got.Equal(want) {
			t.Fatalf("%q after %s: %s (%v), want %s", expr, at, got, err, want)
		}
		at = got
	}
}

func TestEveryFormOfEveryField(t *testing.T) {
	for i, f := range cronFields {
		fields, high := strings.Fields("* * * * *"), f.high
		for finer := range min(i, monthDay) {
			fields[finer] = "5"
		}
		switch i {
		case month:
			fields[monthDay] = "9"
		case weekday:
			high-- // the other implementation has no 7
		}
		for _, form := range forms(f, high) {
			expr := strings.Join(slices.Replace(slices.Clone(fields), i, i+1, form), " ")
			expectSame(t, expr, expr)
		}
	}
}

// The second expression of each pair says the same in the dialect of the other implementation.
func TestWhatOnlyACrontabSays(t *testing.T) {
	for expr, same := range map[string]string{
		"0 9 * * 7": "0 9 * * 0", "0 9 * * 1-7": "0 9 * * *", "0 9 * * 6-7": "0 9 * * 0,6", "0 9 * * 0-7": "0 9 * * *",
		"0 9 * * 1-7/2": "0 9 * * 0,1,3,5", "0 9 * * 2,7": "0 9 * * 0,2", "0 9 * * fri-sun": "0 9 * * 0,5,6",
		"0 9 1,15 * 5": "0 9 1,15 * 5", "0 9 1-9/2 * mon": "0 9 1-9/2 * mon", "0 9 1-31 * 1": "0 9 * * *",
		"@daily": "@daily", "@midnight": "@midnight", "@hourly": "@hourly", "@weekly": "@weekly", "@monthly": "@monthly",
		"@yearly": "@yearly", "@annually": "@annually", "0 9 ? * 1": "0 9 * * 1",
		"0 9 0/2 * *": "0 9 2/2 * *", "0 9 1 0/3 *": "0 9 1 3/3 *",
	} {
		expectSame(t, expr, same)
	}
}

func TestDaysThatMustBothMatch(t *testing.T) {
	for expr, want := range map[string]string{
		"0 0 */2 * 1":  "2027-01-11", // a day that begins with * narrows the other one
		"0 0 13 * */5": "2027-06-13",
		"0 0 L * *":    "2027-01-31", // these three are not from a crontab
		"0 0 * * 1#3":  "2027-01-18",
		"0 0 2W * *":   "2027-02-02",
	} {
		got, err := Cron(expr, time.UTC, time.Date(2027, 1, 3, 12, 0, 0, 0, time.UTC))
		if err != nil || got.Format(time.DateOnly) != want {
			t.Errorf("%q: %s (%v), want %s", expr, got, err, want)
		}
	}
}

func TestAListWithAnInvalidItemIsRefusedAtAnyTime(t *testing.T) {
	// One of each field's values is the current one, at which a reader could stop.
	for i, f := range cronFields {
		for value := f.low; value <= f.high; value++ {
			fields := strings.Fields("* * * * *")
			fields[i] = fmt.Sprint(value, ",", f.high+1)
			if _, err := parseCron(strings.Join(fields, " ")); err == nil {
				t.Errorf("%q: got no error, want it to be refused", fields)
			}
		}
	}
}

func TestATimeOfDayThatNeverComesIsRefusedWithoutASearch(t *testing.T) {
	for expr, want := range map[string]bool{"60/5 * * * *": false, "0 24/2 * * *": false, "? ? * * *": true} {
		if _, err := parseCron(expr); (err == nil) != want {
			t.Errorf("%q: got %v, want valid = %t", expr, err, want)
		}
	}
}

func TestADayOutOfRangeIsRefusedButStaysDue(t *testing.T) {
	for expr, want := range map[string]string{
		"0 0 32W * *": "2027-01-29", "0 0 0W * *": "2027-02-01", "0 0 15W,40W * *": "2027-01-15",
		"0 0 * * 8L": "2027-01-25", "0 0 * * 1#1,1#6": "2027-01-04", "0 0 15 * mon#6": "2027-01-15",
	} {
		got, err := Cron(expr, time.UTC, time.Date(2027, 1, 3, 12, 0, 0, 0, time.UTC))
		if err != nil || got.Format(time.DateOnly) != want {
			t.Errorf("%q: got %s and %v, want %s", expr, got, err, want)
		}
		if CheckCron(expr) == nil {
			t.Errorf("%q: got no error, want a new definition to be refused", expr)
		}
	}
}
