package chain

import "time"

// UTC formats Unix milliseconds for display. Times shown to others always include the time zone.
func UTC(unixMilli int64) string {
	return time.UnixMilli(unixMilli).UTC().Format("2006-01-02 15:04:05 UTC")
}

// Clock formats Unix milliseconds as a time of day, for recent events.
func Clock(unixMilli int64) string { return time.UnixMilli(unixMilli).UTC().Format(clock) }

const clock = "15:04:05 UTC"

// Span formats a period in UTC. The date appears only once if both ends share it.
func Span(since, until int64) string {
	from := time.UnixMilli(since).UTC()
	to := time.UnixMilli(until).UTC()
	end := to.Format(clock)
	if from.YearDay() != to.YearDay() || from.Year() != to.Year() {
		end = UTC(until)
	}
	return "from " + from.Format("2006-01-02 15:04:05") + " to " + end
}
