package manager

import (
	"time"

	"roundtable/node"
)

// stallWatch distinguishes a hung node from a slow one. The monitor's requests time out on both.
type stallWatch struct {
	stuckAt    time.Time // when the main thread was last seen unresponsive
	workedAt   time.Time // last sign of life from the main thread
	answeredAt time.Time // last sign of life from any thread
	answers    uint64    // public requests answered, at the last sample
}

// sample returns how long the main thread and the whole node have shown no sign of life. answers counts the public
// requests that the node has answered.
func (s *stallWatch) sample(view *node.View, answers uint64, now time.Time) (stuck, silent time.Duration) {
	if view.Stuck {
		s.stuckAt = now
	}
	if !view.Stuck || s.workedAt.IsZero() {
		s.workedAt = now
	}
	for _, at := range []time.Time{view.HeadAt, view.LastReceivedAt} {
		if at.After(s.workedAt) {
			s.workedAt = at
		}
	}
	if view.Running || answers != s.answers {
		s.answeredAt = now
		s.answers = answers
	}
	stuck = now.Sub(s.workedAt)
	return stuck, min(stuck, now.Sub(s.answeredAt))
}
