package due

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/adhocore/gronx"
)

// maxSearchYears limits the search for a due time: February 29 falls on any given weekday at least every 40 years.
const maxSearchYears = 41

var cronMacros = map[string]string{
	"@hourly": "0 * * * *", "@daily": "0 0 * * *", "@midnight": "0 0 * * *", "@weekly": "0 0 * * 0",
	"@monthly": "0 0 1 * *", "@yearly": "0 0 1 1 *", "@annually": "0 0 1 1 *",
}

type cronField struct {
	low, high int
	names     []string // value names, starting at low
	of        func(time.Time) int
}

const minute, hour, monthDay, month, weekday = 0, 1, 2, 3, 4

var cronFields = [...]cronField{
	minute:   {0, 59, nil, time.Time.Minute},
	hour:     {0, 23, nil, time.Time.Hour},
	monthDay: {1, 31, nil, time.Time.Day},
	month: {1, 12, strings.Fields("jan feb mar apr may jun jul aug sep oct nov dec"),
		func(t time.Time) int { return int(t.Month()) }},
	weekday: {0, 7, strings.Fields("sun mon tue wed thu fri sat"), func(t time.Time) int { return int(t.Weekday()) }},
}

// crontab is a parsed expression. It works on local wall-clock times, represented as UTC.
type crontab struct {
	matches   [len(cronFields)]func(time.Time) bool
	eitherDay bool // both day fields are restricted, so either may match
	everyHour bool
	flaw      error // it has a day out of range, which only a stored expression may
}

// parseCron reads an expression as cron(8) does. Fields with nonstandard syntax, such as L for the last day of the
// month, are passed to gronx.
func parseCron(expr string) (crontab, error) {
	var c crontab
	fieldExprs := strings.Fields(cmp.Or(cronMacros[expr], expr))
	if len(fieldExprs) != len(cronFields) {
		return c, fmt.Errorf("cron %q must have five fields: minute, hour, day of the month, month, day of the week", expr)
	}
	for i, text := range fieldExprs {
		if set, ok := cronFields[i].parse(strings.ToLower(text)); ok {
			c.matches[i] = func(t time.Time) bool { return set&(1<<cronFields[i].of(t)) != 0 }
			continue
		}
		matches, ok := parseNonstandard(i, text)
		if !ok {
			c.flaw = fmt.Errorf("cron %q has an invalid field: %q", expr, text)
			matches, ok = parseStoredDays(i, text)
		}
		if !ok {
			return c, c.flaw
		}
		c.matches[i] = matches
	}
	restricted := func(text string) bool { return text[0] != '*' && text != "?" }
	c.eitherDay = restricted(fieldExprs[monthDay]) && restricted(fieldExprs[weekday])
	c.everyHour = fieldExprs[hour] == "*"
	return c, nil
}

// parseNonstandard reads one field with gronx.
func parseNonstandard(field int, list string) (matches func(time.Time) bool, ok bool) {
	fields := slices.Repeat([]string{"*"}, len(cronFields))
	fields[field] = list
	expr := strings.Join(fields, " ")
	matches = func(t time.Time) bool {
		is, err := gronx.New().IsDue(expr, t)
		return is && err == nil
	}
	return matches, gronx.IsValid(expr)
}

// parse returns the bit set for a list of *, N and N-M, each with an optional /STEP.
func (f cronField) parse(list string) (set uint64, ok bool) {
	const saturday, sunday = 6, 7 // Sunday is also 0
	isWeekday := f.high == sunday
	for item := range strings.SplitSeq(list, ",") {
		span, stepText, stepped := strings.Cut(item, "/")
		firstText, lastText, ranged := strings.Cut(span, "-")
		first := f.value(firstText)
		last := f.value(lastText)
		step := 1
		switch {
		case span == "*":
			first = f.low
			last = f.high
		case !ranged && stepped && isWeekday:
			last = max(first, saturday)
		case !ranged && stepped:
			last = f.high
		case !ranged:
			last = first
		case isWeekday && last == 0 && first > 0: // as in sat-sun
			last = sunday
		}
		if stepped {
			step, _ = strconv.Atoi(stepText) // 0 if it is not a number
		}
		isFromZero := first == 0 && stepped && !ranged // as a day or a month, 0/3 means the multiples of 3
		if (first < f.low && !isFromZero) || last > f.high || first > last || step < 1 {
			return 0, false
		}
		for v := first; v <= last; v += min(step, f.high+1) {
			set |= 1 << v
		}
	}
	if isWeekday {
		set |= set >> sunday
	}
	return set, true
}

// value parses a name or a number. It returns -1 for anything else.
func (f cronField) value(text string) int {
	if i := slices.Index(f.names, text); i >= 0 {
		return f.low + i
	}
	if n, err := strconv.ParseUint(text, 10, 16); err == nil {
		return int(n)
	}
	return -1
}

// next returns the first matching whole minute at or after from.
func (c crontab) next(from time.Time) (time.Time, bool) {
	const day = 24 * time.Hour
	end := from.AddDate(maxSearchYears, 0, 0)
	for t := from.Add(time.Minute - 1).Truncate(time.Minute); t.Before(end); {
		switch {
		case !c.matches[month](t) || !c.onDay(t):
			t = t.Truncate(day).Add(day)
		case !c.matches[hour](t):
			t = t.Truncate(time.Hour).Add(time.Hour)
		case !c.matches[minute](t):
			t = t.Add(time.Minute)
		default:
			return t, true
		}
	}
	return time.Time{}, false
}

func (c crontab) onDay(t time.Time) bool {
	if c.eitherDay {
		return c.matches[monthDay](t) || c.matches[weekday](t)
	}
	return c.matches[monthDay](t) && c.matches[weekday](t)
}
