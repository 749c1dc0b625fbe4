package backoff

import (
	"net/http"
	"strconv"
	"time"
)

// RetryAfter returns the delay that a response requests, or 0. The header holds either seconds, possibly fractional, or
// a time on the server's clock.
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
