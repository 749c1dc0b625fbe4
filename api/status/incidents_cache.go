package status

import (
	"math"
	"sync"

	"roundtable/fsm"
)

// incidentCache keeps the incidents of the latest history. Alerts are evaluated every second, but a history seldom
// changes, and a long one is costly to condense. Safe for concurrent use.
type incidentCache struct {
	mu      sync.Mutex
	history []fsm.Event
	list    []*incident
}

// of returns a history's incidents, which the caller must not change. An incident that has not ended has no end here,
// so that the result does not depend on the time.
func (c *incidentCache) of(history []fsm.Event) []*incident {
	if len(history) == 0 {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	same := len(c.history) == len(history) && &c.history[0] == &history[0] // a state copies whatever it changes
	if !same {
		c.history = history
		c.list = incidents(history, math.MaxInt64)
	}
	return c.list
}
