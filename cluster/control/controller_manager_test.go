package control

import (
	"context"
	"testing"

	"roundtable/fsm"
)

// cancelableGroup is a group that proposes nothing once the context has ended.
type cancelableGroup struct{ *group }

func (g cancelableGroup) Propose(ctx context.Context, c fsm.Command, key string) (uint64, error) {
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	return g.group.Propose(ctx, c, key)
}

func TestStepAsideReleasesTheLeaseWhenItsTimeIsUp(t *testing.T) {
	c := newScene(t)
	all(dead("b"), dead("c"))(c)
	c.SetCluster(cancelableGroup{c.group})
	ctx, cancel := context.WithTimeout(t.Context(), reportPropagationDelay/4)
	defer cancel()
	err := c.GiveUpLease(ctx)
	if l := c.group.State.Lease; !l.Released {
		t.Errorf("got the lease %+v and the error %v, want a released lease", l, err)
	}
}
