package watchdog

import (
	"time"

	"roundtable/fsm"
	"roundtable/internal/backoff"
)

// The backoff after a request that has not restarted the node.
const (
	restartRetryDelay    = time.Minute
	maxRestartRetryDelay = 30 * time.Minute
)

// restartTracker follows the watchdog's requests for a restart. A request may be refused, and its operation may fail
// before it stops the node, so only a restart that took place uses up minRestartInterval.
type restartTracker struct {
	done     time.Time // when the last restart was seen
	next     time.Time // earliest time of the next request
	attempts int       // requests since the last restart

	// The remaining fields describe the last request.
	open      bool      // it may still take effect
	asked     time.Time // when it was made
	run       time.Time // Node.Since at that time
	accepted  bool
	operation uint64
}

// mayRequest reports whether a restart may be requested now.
func (r *restartTracker) mayRequest(now time.Time) bool {
	inProgress := r.open && r.accepted
	return !inProgress && !now.Before(r.next)
}

// doneRecently reports whether the node was restarted within minRestartInterval.
func (r *restartTracker) doneRecently(now time.Time) bool {
	return !r.done.IsZero() && now.Sub(r.done) < minRestartInterval
}

// begin records a request before it is sent. run is since when the node has been running.
func (r *restartTracker) begin(run, now time.Time) {
	if now.Sub(r.asked) > minRestartInterval { // the earlier requests were for another stall
		r.attempts = 0
	}
	r.next = now.Add(backoff.Delay(restartRetryDelay, maxRestartRetryDelay, r.attempts))
	r.attempts++
	r.open = true
	r.asked = now
	r.run = run
	r.accepted = false
}

// accept records the operation that the request has started.
func (r *restartTracker) accept(operation uint64) {
	r.accepted = true
	r.operation = operation
}

// observe finds out what has become of the last request. run is since when the node has been running.
func (r *restartTracker) observe(s *fsm.State, run, now time.Time) {
	if !r.open {
		return
	}
	o, listed := s.Operation(r.operation)
	switch {
	case !run.Equal(r.run): // even a request that timed out may have taken effect
		r.countRestart(now)
	case !r.accepted:
		r.open = now.Before(r.next)
	case s.Index < r.operation, listed && o.Outcome == fsm.Running:
	case !listed: // its outcome is gone, and a second restart could do more harm than none
		r.countRestart(now)
	case o.Outcome == fsm.Canceled: // an operator does not want it
		r.open = false
		r.next = now.Add(minRestartInterval)
	default:
		r.open = false
	}
}

func (r *restartTracker) countRestart(now time.Time) {
	r.open = false
	r.done = now
	r.next = now.Add(minRestartInterval)
	r.attempts = 0
}
