package backoff

import (
	"net/http"
	"strconv"
	"time"
)

// RetryAfter returns the delay that a response asks for, or 0. The header has either seconds, with an optional
// fraction, or a time by the server's own clock.
func RetryAfter(h http.Header) time.Duration {
	const maxSeconds = 1e6 // avoids an overflow
	text := h.Get("Retry-After")
	if seconds, err := strconv.ParseFloat(text, 64); err == nil && seconds > 0 {
		return time.Duration(min(seconds, maxSeconds) * float64(time.Second))
	}
	at, err := http.ParseTime(text)
	if err != nil {
		return 0
	}
	now, err := http.ParseTime(h.Get("Date"))
	if err != nil {
		now = time.Now()
	}
	return max(at.Sub(now), 0)
}
