package standin

import (
	"sync"
	"time"
)

// Support for --sim-leap, which imitates Leap v5.0.3. See docs/design/standin.md.

const (
	leapVersion = "v5.0.3"
	// leapSyncingAge is the head age beyond which Leap starts no speculative blocks.
	leapSyncingAge = 5 * time.Second
)

// arrivals holds received blocks that the main thread has not processed yet.
type arrivals struct {
	mu     sync.Mutex
	blocks []*node
}

func (a *arrivals) add(n *node) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.blocks = append(a.blocks, n)
}

func (a *arrivals) take() (blocks []*node) {
	a.mu.Lock()
	defer a.mu.Unlock()
	blocks = a.blocks
	a.blocks = nil
	return blocks
}
