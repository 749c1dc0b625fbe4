package operations

import (
	"context"

	"roundtable/cluster/control"
)

// maxLostSnapshots limits the requests for a snapshot, since writing it may be what crashes the node.
const maxLostSnapshots = 3

// repeatLostSnapshot calls request, which makes nodeos write a chain snapshot. A node that stops or crashes drops the
// request, so it is repeated once the node is back.
func (c *stepRunner) repeatLostSnapshot(ctx context.Context, j *stepRun, request func() error) error {
	for attempt := 1; ; attempt++ {
		before := c.node.View()
		err := request()
		if err == nil || attempt == maxLostSnapshots || !c.awaitRestart(ctx, j, before) {
			return err
		}
		j.report(0, "starting over, because the node was restarted")
	}
}

// awaitRestart reports whether the node has stopped or started since an earlier view, and waits until it runs again. It
// returns false if the node does not come back in the time that a restart may take.
func (c *stepRunner) awaitRestart(ctx context.Context, j *stepRun, before control.NodeView) bool {
	ctx, cancel := c.withNodeStallTimeout(ctx, c.limit(0))
	defer cancel()
	for control.Sleep(ctx, stopPollInterval) { // a request fails a moment before the supervisor sees the exit
		switch n := c.node.View(); n.State {
		case "running":
			return n.Run != before.Run || before.State != "running"
		case "failed":
			return false
		}
		j.report(0, "waits for its node to come back")
	}
	return false
}
