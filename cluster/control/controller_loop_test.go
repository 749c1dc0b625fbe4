package control

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/fsm"
)

// refusedController is a controller whose proposals are always refused.
type refusedController struct{ cluster Cluster }

func (*refusedController) Name() string { return "stubborn" }

func (c *refusedController) Reconcile(ctx context.Context, _ *fsm.State) (time.Duration, error) {
	return 0, Propose(ctx, c.cluster, fsm.ExpireOperation{ID: 99}, "")
}

func TestARefusedControllerDoesNotFloodTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(fsm.New(), nil)
		m := newTestManager(t, Config{Record: fsm.Member{ID: "m1"}, Cluster: g})
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		m.Loop(ctx, &refusedController{g})
		s, _ := g.View()
		if s.Index < 500 || s.Index > 610 {
			t.Errorf("%d entries in 10 minutes, want about one a second", s.Index)
		}
	})
}

func TestRefused(t *testing.T) {
	lost := errors.New("lost")
	for _, c := range []struct {
		err  error
		want bool
	}{
		{nil, false},
		{lost, false},
		{fsm.ErrEnded, true},
		{fmt.Errorf("transfer: %w", fsm.ErrEnded), true},
		{errors.Join(fsm.ErrEnded, fsm.ErrStep), true},
		{errors.Join(fsm.ErrEnded, lost), false}, // the other error must not be hidden
	} {
		if got := OnlyRefusals(c.err); got != c.want {
			t.Errorf("Refused(%v) = %v", c.err, got)
		}
	}
}
