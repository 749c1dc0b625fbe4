package control

import (
	"testing"

	"roundtable/fsm"
)

// A grant from before entry version 6 was stored without details, and its reason must give the same ones.
// Otherwise a late foreign block would count against a lease that an operator has taken over (grantedAfter).
func TestAGrantsReasonImpliesItsDetails(t *testing.T) {
	away := &fsm.Yielded{From: 900}
	for name, c := range map[string]struct {
		change func(*leaseInput)
		want   fsm.Cause
	}{
		"failover": {func(*leaseInput) {}, fsm.CauseFailover},
		"release":  {func(in *leaseInput) { in.state.Lease.Released = true }, fsm.CauseFailover},
		"takeover": {func(in *leaseInput) { in.takeOver = true }, fsm.CauseTakeOver},
		"reclaim":  {func(in *leaseInput) { in.takeOver, in.state.Yielded = true, away }, fsm.CauseTakeOver},
		"renewal":  {func(in *leaseInput) { in.state.Lease.Holder = "b" }, ""},
	} {
		s, peers := world()
		in := leaseInput{state: s, peers: peers, now: 105, at: testNow}
		c.change(&in)
		typed := *newGrant(in, "b")
		plain := typed
		plain.Details = fsm.Details{}
		stored := func(g fsm.Grant) fsm.Details {
			next, r := s.Apply(fsm.Entry{Index: s.Index + 1, Command: g})
			if r.Err != nil {
				t.Fatalf("%s: got %v, want the grant to be accepted", name, r.Err)
			}
			return grantDetails(next, g.Epoch)
		}
		if typed.Details.Cause != c.want || stored(typed).Cause != c.want || stored(plain) != stored(typed) {
			t.Errorf("%s: %+v is stored as %+v, and without details as %+v", name, typed, stored(typed), stored(plain))
		}
	}
}

func TestAGrantTellsWhyTheLeaseWasReleased(t *testing.T) {
	released := func(cause fsm.ReleaseCause, reason string) func(*scene) {
		return all(leaseReleased, func(c *scene) { c.s.Lease.Cause, c.s.Lease.Reason = cause, reason })
	}
	rows[string]{
		"at a hard fork":  {released(fsm.ReleaseFork, "block 7"), "the first lease after a hard fork."},
		"by a fault":      {released(fsm.ReleaseFault, "tired"), "the lease was released: tired.failover"},
		"without a cause": {leaseReleased, "the lease was released.failover"},
	}.check(t, atSlot(110), func(c *scene) string {
		text, details := grantReason(c.input(), "b")
		return text + "." + string(details.Cause)
	})
}
