package api

import (
	"strconv"
	"strings"
	"time"
)

const day = 24 * time.Hour

// parseDuration is time.ParseDuration plus whole days and weeks, such as 30d and 2w.
func parseDuration(text string) (time.Duration, error) {
	for suffix, unit := range map[string]time.Duration{"d": day, "w": 7 * day} {
		number, ok := strings.CutSuffix(text, suffix)
		if n, err := strconv.ParseUint(number, 10, 16); ok && err == nil {
			return time.Duration(n) * unit, nil
		}
	}
	return time.ParseDuration(text)
}

// durationField parses an optional field and checks its range. It returns 0 if the field is empty.
func durationField(field, text string, least, most time.Duration) (time.Duration, error) {
	if text == "" {
		return 0, nil
	}
	d, err := parseDuration(text)
	if err != nil || d < least || d > most {
		return 0, badInput("such as 10m", "%q must be a duration from %s to %s, not %.32q", field, least, most, text)
	}
	return d, nil
}

// Range of the lifetime of a token or an invite.
const (
	minTTL = time.Minute
	maxTTL = 3650 * day
)

// ttlField parses the lifetime of a token or an invite. It returns 0 if the field is empty.
func ttlField(text string, most time.Duration) (time.Duration, error) {
	if text == "" {
		return 0, nil
	}
	d, err := time.ParseDuration(text)
	if err != nil || d < minTTL || d > most {
		return 0, badInput("such as 1h or 720h", `"ttl" must be a duration from %s to %s, not %.32q`, minTTL, most, text)
	}
	return d, nil
}
