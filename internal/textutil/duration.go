package textutil

import (
	"regexp"
	"strconv"
	"strings"
	"time"
)

// A duration must mean the same wherever a user writes it: in config.toml, job files, flags and requests. So all of
// them go through ParseDuration.

var daysOrWeeks = regexp.MustCompile(`^(\d{1,9})([dw])(\d.*)?$`)

// ParseDuration is time.ParseDuration with leading whole days or weeks, such as "30d", "2w" and "1d12h".
func ParseDuration(text string) (time.Duration, error) {
	if m := daysOrWeeks.FindStringSubmatch(text); m != nil {
		days, _ := strconv.ParseInt(m[1], 10, 64) // at most nine digits
		if m[2] == "w" {
			days *= 7
		}
		text = strconv.FormatInt(24*days, 10) + "h" + m[3]
	}
	return time.ParseDuration(text)
}

// FormatExactDuration is time.Duration.String without trailing zero units: "720h", not "720h0m0s".
func FormatExactDuration(d time.Duration) string {
	switch {
	case d == 0 || d%time.Minute != 0:
		return d.String()
	case d%time.Hour == 0:
		return strings.TrimSuffix(d.String(), "0m0s")
	}
	return strings.TrimSuffix(d.String(), "0s")
}
