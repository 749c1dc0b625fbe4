package control

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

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

func TestAStopTriesEachStandbyOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newScene(t)
		stopped := make(chan error)
		go func() { stopped <- c.GiveUpLease(t.Context()) }()
		for _, want := range []string{"b", "c"} {
			time.Sleep(time.Second)
			s, _ := c.group.View()
			o, ok := s.HandoffOf("a")
			if !ok || o.Handoff.To != want {
				t.Fatalf("got the handoff %+v and the lease %+v, want a handoff to %s", o.Handoff, s.Lease, want)
			}
			if err := c.finish(t.Context(), o, fsm.Failed, "the leader does not hear it"); err != nil {
				t.Fatal(err)
			}
		}
		err := <-stopped
		if s := c.group.State; err != nil || !s.Lease.Released || len(s.Operations) != 2 {
			t.Errorf("got the error %v, the lease %+v and %d handoffs, want a release after two", err, s.Lease, len(s.Operations))
		}
	})
}

func TestAStopGivesUpALeaseThatWasOnItsWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newScene(t)
		all(dead("b"), dead("c"))(c)
		granted := c.s.Lease
		noLeaseYet(c)
		c.group.CatchUp = func() { c.group.Set(func(s *fsm.State) { s.Lease = granted }) }
		err := c.GiveUpLease(t.Context())
		if l := c.group.State.Lease; err != nil || !l.Released {
			t.Errorf("got the lease %+v and the error %v, want a released lease", l, err)
		}
	})
}

// The holder may be dead, or may have closed its gate already.
func TestAStopWaitsBrieflyForATransfer(t *testing.T) {
	for step, want := range map[string]time.Duration{
		fsm.StepAwait: reportPropagationDelay,
		fsm.StepStop:  reportPropagationDelay + Fresh,
	} {
		synctest.Test(t, func(t *testing.T) {
			c := newScene(t)
			c.s.Lease.Holder = "b"
			handoffRuns(c)
			c.s.Operations[0].Handoff = &fsm.Handoff{From: "b", To: "a"}
			c.s.Operations[0].Steps = []fsm.Step{{Name: step}}
			began := time.Now()
			err := c.GiveUpLease(t.Context())
			if took := time.Since(began); err != nil || took != want {
				t.Errorf("at %q: got the error %v after %v, want none after %v", step, err, took, want)
			}
		})
	}
}
