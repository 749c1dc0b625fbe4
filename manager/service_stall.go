package manager

import (
	"time"

	"roundtable/node"
)

// stallWatch tells a node that hangs from one that is slow. The monitor's requests time out on both.
type stallWatch struct {
	stuckAt    time.Time // the last look at which the main thread had not answered
	workedAt   time.Time // the last sign of its main thread
	answeredAt time.Time // the last sign of any of its threads
	answers    uint64    // to public requests, at the last look
}

// look returns for how long the main thread, and the whole node, have shown no sign of life. answers counts the public
// requests that the node has answered.
func (s *stallWatch) look(view *node.View, answers uint64, now time.Time) (stuck, mute time.Duration) {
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
		s.answeredAt, s.answers = now, answers
	}
	stuck = now.Sub(s.workedAt)
	return stuck, min(stuck, now.Sub(s.answeredAt))
}
