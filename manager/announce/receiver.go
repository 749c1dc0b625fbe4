package announce

import (
	"context"
	"errors"
	"slices"
	"time"

	"roundtable/internal/backoff"
)

const (
	maxQueued  = 64
	firstRetry = 5 * time.Second // doubled with each failure
	maxRetry   = 10 * time.Minute
)

// sendFunc delivers a message and returns the receiver's response in one line.
type sendFunc func(context.Context, Message) (string, error)

// receiver is the queue of one destination. Only the announcer's goroutine uses it; send runs in a separate one.
type receiver struct {
	name     string
	send     sendFunc
	queue    []notification
	dropped  uint64 // since the last delivered message
	failures int
	problem  error     // of the last attempt
	next     time.Time // earliest time of the next attempt
	busy     bool
}

// add queues notifications and returns how many older ones were dropped to make room.
func (r *receiver) add(list []notification) (dropped uint64) {
	for _, n := range list {
		r.queue = slices.DeleteFunc(r.queue, func(old notification) bool { return n.replaces != 0 && old.id == n.replaces })
		if len(r.queue) >= maxQueued {
			r.queue = slices.Delete(r.queue, 0, 1)
			dropped++
		}
		r.queue = append(r.queue, n)
	}
	r.dropped += dropped
	return dropped
}

// dropExpired drops notifications that are too old, and returns their number.
func (r *receiver) dropExpired(now time.Time) (dropped uint64) {
	before := len(r.queue)
	r.queue = slices.DeleteFunc(r.queue, func(n notification) bool { return now.Sub(n.at) > maxEventAge })
	dropped = uint64(before - len(r.queue))
	r.dropped += dropped
	return dropped
}

// removeSent removes the notifications that other members have sent.
func (r *receiver) removeSent(sent map[eventID]bool) {
	r.queue = slices.DeleteFunc(r.queue, func(n notification) bool { return sent[n.id] })
}

// result is the outcome of one send.
type result struct {
	to      *receiver
	sent    []notification
	dropped uint64 // as reported in the message
	answer  string
	err     error
}

// done records a result and schedules the retry after a failure.
func (r *receiver) done(res result, now time.Time) {
	r.busy, r.problem = false, res.err
	if res.err == nil {
		r.failures, r.next = 0, now
		r.dropped -= min(r.dropped, res.dropped)
		r.queue = slices.DeleteFunc(r.queue, func(n notification) bool {
			return slices.ContainsFunc(res.sent, func(s notification) bool { return s.id == n.id && s.at.Equal(n.at) })
		})
		return
	}
	wait := backoff.Delay(firstRetry, maxRetry, r.failures)
	var postErr *postError
	if errors.As(res.err, &postErr) {
		wait = max(wait, postErr.retryAfter)
	}
	r.failures++
	r.next = now.Add(wait)
}
