package netfault

import (
	"cmp"
	"net/http"
	"strconv"
	"time"

	"roundtable/internal/backoff"
)

// Answer is what an unsuccessful response says about a retry.
type Answer struct {
	Status      int
	Kind        Kind
	RateLimited bool          // the client has made too many requests
	After       time.Duration // the delay that the server asks for; 0: none
}

// Error returns the text of the status.
func (a *Answer) Error() string {
	if a.RateLimited {
		return "the rate limit is used up"
	}
	return cmp.Or(http.StatusText(a.Status), "unknown status")
}

// OfResponse judges a response by its status and headers. GitHub, among others, reports its rate limit as 403.
func OfResponse(resp *http.Response) *Answer {
	a := &Answer{Status: resp.StatusCode, Kind: OfStatus(resp.StatusCode), After: backoff.RetryAfter(resp.Header)}
	usedUp := resp.Header.Get("X-Ratelimit-Remaining") == "0"
	switch a.Status {
	case http.StatusTooManyRequests:
		a.RateLimited = true
	case http.StatusForbidden:
		a.RateLimited = usedUp || a.After > 0
	}
	if !a.RateLimited {
		return a
	}
	a.Kind = Busy
	if usedUp && a.After == 0 {
		a.After = untilReset(resp.Header)
	}
	return a
}

// untilReset returns the time until a rate limit starts over, by the server's clock, or 0 if that is unknown.
func untilReset(h http.Header) time.Duration {
	seconds, err := strconv.ParseInt(h.Get("X-Ratelimit-Reset"), 10, 64)
	if err != nil {
		return 0
	}
	now, err := http.ParseTime(h.Get("Date"))
	if err != nil {
		now = time.Now()
	}
	return max(time.Unix(seconds, 0).Sub(now), 0)
}
