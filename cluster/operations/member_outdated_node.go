package operations

import (
	"context"
	"errors"

	"roundtable/cluster/control"
)

// A manager that is replaced during a step finds the node already restarted, perhaps with settings that config.toml no
// longer has. Such a node must not sign. If it is the only one, no block comes, the health check cannot pass, and the
// step holds up the rollout that would correct the node. So the step restarts it again. The new manager may still be
// examining the node when the step resumes, which is why the node is watched during the check.

var errOutdated = errors.New("its node runs with outdated settings")

// proveUnlessOutdated runs the node's health check, and gives up once the node is known to be outdated.
func (c *rollingMember) proveUnlessOutdated(ctx context.Context, report func(percent int, text string)) error {
	return runUnless(ctx, errOutdated, c.awaitOutdated, func(ctx context.Context) error { return c.awaitHealthy(ctx, report) })
}

// awaitOutdated returns errOutdated, or the error of ctx.
func (c *rollingMember) awaitOutdated(ctx context.Context) error {
	for !c.node.View().Outdated {
		if !control.Sleep(ctx, stopPollInterval) {
			return ctx.Err()
		}
	}
	return errOutdated
}
