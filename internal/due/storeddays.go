package due

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Stored jobs and plans may have days that gronx now refuses, such as 32W. They keep running: 0W, 32W, 33W and 8L stand
// for the days on which they used to be due, and 40W or 1#6 for none. CheckCron keeps such days out of new definitions.

var (
	nearestWorkday = regexp.MustCompile(`^(\d+)W$`)
	lastWeekday    = regexp.MustCompile(`^(\d+)L$`)
	nthWeekday     = regexp.MustCompile(`^(\d+|SUN|MON|TUE|WED|THU|FRI|SAT)#\d+$`)
)

// CheckCron returns an error for an expression that Cron cannot read, or that only a stored job or plan may have.
func CheckCron(expr string) error {
	table, err := parseCron(expr)
	return cmp.Or(err, table.flaw)
}

// parseStoredDays is parseNonstandard for a field with days that are out of range.
func parseStoredDays(field int, list string) (matches func(time.Time) bool, ok bool) {
	var items []string
	for item := range strings.SplitSeq(strings.ToUpper(list), ",") {
		if day, isDue := dayInRange(field, item); isDue {
			items = append(items, day)
		}
	}
	if len(items) == 0 {
		return func(time.Time) bool { return false }, true
	}
	return parseNonstandard(field, strings.Join(items, ","))
}

// dayInRange returns the item that takes the place of a day out of range, and any other item as it is.
func dayInRange(field int, item string) (_ string, isDue bool) {
	const lastDay, longestShift, daysPerWeek = 31, 2, 7
	n, _ := strconv.Atoi(strings.TrimRight(item, "WL")) // it is only used if the item has that form
	switch {
	case field == monthDay && nearestWorkday.MatchString(item):
		return fmt.Sprintf("%dW", min(max(n, 1), lastDay)), n <= lastDay+longestShift
	case field == weekday && lastWeekday.MatchString(item):
		return fmt.Sprintf("%dL", n%daysPerWeek), true
	case field == weekday && nthWeekday.MatchString(item):
		_, isValid := parseNonstandard(field, item)
		return item, isValid
	}
	return item, true
}
