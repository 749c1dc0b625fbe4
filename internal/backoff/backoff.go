// Package backoff computes delays that double up to a limit.
package backoff

import (
	"math/rand/v2"
	"time"
)

// Delay returns first doubled n times, but at most limit. It never overflows, and a negative n counts as zero.
func Delay(first, limit time.Duration, n int) time.Duration {
	n = max(n, 0)
	if first > limit>>n {
		return limit
	}
	return first << n
}

// Jitter returns a random delay between half of d and d, so that many clients do not retry together.
func Jitter(d time.Duration) time.Duration {
	if d < 2 {
		return d
	}
	return d/2 + rand.N(d/2)
}

// Backoff holds the delays of a retry loop: First, twice that, and so on up to Max.
type Backoff struct {
	First, Max time.Duration

	retries int
}

// Next returns the delay before the next attempt.
func (b *Backoff) Next() time.Duration {
	b.retries++
	return Delay(b.First, b.Max, b.retries-1)
}

// Reset starts again from First.
func (b *Backoff) Reset() { b.retries = 0 }
