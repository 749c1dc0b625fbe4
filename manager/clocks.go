package manager

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"roundtable/chain"
	"roundtable/internal/clock"
)

// clockCheckInterval is how often the machine's clocks are compared: once per slot.
const clockCheckInterval = chain.SlotMillis * time.Millisecond

// watchClocks returns an error when check reports a clock jump. After a jump, only a new process, with a new
// incarnation ID, may sign or lead [S9].
func watchClocks(ctx context.Context, check func() time.Duration) error {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		timer.Reset(clock.NextTick(clockCheckInterval))
		select {
		case <-ctx.Done():
			return nil
		case <-timer.C:
			if jump := check(); jump != 0 {
				return fmt.Errorf("%w by %v", errClockJump, jump.Round(time.Millisecond))
			}
		}
	}
}

var errClockJump = errors.New("the wall clock jumped relative to the time since boot")

// jumpDetector detects clock jumps on a witness, which has no gate to do so. A witness signs nothing, but as leader it
// uses its clock to grant slots. It is safe for concurrent use.
type jumpDetector struct {
	mu     sync.Mutex
	jumps  *clock.Jumps
	jumped time.Duration
}

// check returns the first jump ever detected, or 0.
func (c *jumpDetector) check() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	jump := c.jumps.Look()
	c.jumped = cmp.Or(c.jumped, jump)
	return c.jumped
}
