package control

import (
	"sync"
	"time"
)

// heartbeats records when each running controller last began to reconcile. A healthy controller does so at least once
// per resync, so a long silence means that it is hung.
type heartbeats struct {
	mu sync.Mutex
	at map[Controller]time.Time
}

func (t *heartbeats) beat(c Controller) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.at == nil {
		t.at = map[Controller]time.Time{}
	}
	t.at[c] = time.Now()
}

// end removes a controller that is in a long wait or has stopped, as the leader's controllers do when the leadership
// ends.
func (t *heartbeats) end(c Controller) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.at, c)
}

func (t *heartbeats) slowest() (name string, ago time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for c, at := range t.at {
		if since := time.Since(at); name == "" || since > ago {
			name = c.Name()
			ago = since
		}
	}
	return name, ago
}

// StalestController returns the controller with the oldest heartbeat and its age; "" if none runs. A run takes a few seconds at
// most, so a much older heartbeat means that the controller hangs. Safe for concurrent use.
func (m *Manager) StalestController() (controller string, silent time.Duration) {
	return m.heartbeats.slowest()
}
