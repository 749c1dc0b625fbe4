package announce

import (
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"roundtable/config"
	"roundtable/internal/lib/backoff"
)

const (
	maxQueued  = 64
	firstRetry = 5 * time.Second // doubled with each failure
	maxRetry   = 10 * time.Minute
)

// sendFunc delivers a message and returns the receiver's response in one line.
type sendFunc func(context.Context, Message) (string, error)

// receiver is one destination. Each has its own tracker and queue, so a delivery to one says nothing about another.
// Only the announcer's goroutine uses it; send runs in a separate one.
type receiver struct {
	name       string
	send       sendFunc
	tracker    *tracker
	rank       rank
	queue      []notification
	dropped    uint64 // since the last delivered message
	failures   int
	problem    error // of the last attempt
	failedAt   time.Time
	retryAfter time.Duration // as the destination demanded at failedAt
	busy       bool

	checkedAt time.Time // of its file, which is the program or contains the URL
	modified  time.Time
	unusable  error
}

// checkFile looks at the receiver's file now and then. A changed one is tried without waiting for the backoff.
func (r *receiver) checkFile(c *config.Config, now time.Time) {
	if now.Sub(r.checkedAt) < checkInterval {
		return
	}
	own, file := *c, c.Notify.OnEvent
	own.Notify = config.Notify{OnEvent: file}
	if r.name == webhook {
		file = c.Notify.WebhookFile
		own.Notify = config.Notify{WebhookFile: file, Format: c.Notify.Format}
	}
	r.checkedAt, r.unusable = now, own.CheckReceivers()
	if info, err := os.Stat(file); err == nil && !info.ModTime().Equal(r.modified) {
		r.modified = info.ModTime()
		r.resetBackoff()
	}
}

func (r *receiver) resetBackoff() { r.failures = 0 }

// wait returns the pause after a failure. Only the destination itself can ask for more than longest.
func (r *receiver) wait(longest time.Duration) time.Duration {
	return max(min(backoff.Delay(firstRetry, maxRetry, r.failures-1), longest), r.retryAfter)
}

// ready reports whether there is something to send, and the receiver is neither busy nor backing off.
func (r *receiver) ready(now time.Time, longestWait time.Duration) bool {
	return !r.busy && len(r.queue) > 0 && (r.failures == 0 || now.Sub(r.failedAt) >= r.wait(longestWait))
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
		r.resetBackoff()
		r.dropped -= min(r.dropped, res.dropped)
		r.queue = slices.DeleteFunc(r.queue, func(n notification) bool {
			return slices.ContainsFunc(res.sent, func(s notification) bool { return s.id == n.id && s.at.Equal(n.at) })
		})
		return
	}
	r.failures++
	r.failedAt, r.retryAfter = now, 0
	var postErr *postError
	if errors.As(res.err, &postErr) {
		r.retryAfter = postErr.retryAfter
	}
}
