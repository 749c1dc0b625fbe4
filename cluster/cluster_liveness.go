package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"
)

// Alive returns nil if this member's disk and raft's main loop respond, whether or not there is a leader. It blocks while
// the main loop hangs. If ctx ends first, it leaves a waiting goroutine behind: do not call it in a hot loop or
// concurrently.
func (c *Cluster) Alive(ctx context.Context) error {
	if busy := c.disk.pendingFor(); c.Stalled() {
		return fmt.Errorf("%w for %v", ErrStalled, busy.Round(time.Millisecond))
	}
	// The main loop answers this in every raft state, and any answer will do.
	err := c.wait(ctx, func() raft.Future { return c.raft.VerifyLeader() })
	if ctx.Err() != nil || errors.Is(err, raft.ErrRaftShutdown) {
		return fmt.Errorf("cluster: raft's main loop: %w", err)
	}
	return nil
}
