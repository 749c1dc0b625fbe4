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
			return leaseDetails(next, "lease.granted", g.Epoch)
		}
		if typed.Details.Cause != c.want || stored(typed).Cause != c.want || stored(plain) != stored(typed) {
			t.Errorf("%s: %+v is stored as %+v, and without details as %+v", name, typed, stored(typed), stored(plain))
		}
	}
}

func TestAReleaseAtAHardForkIsNoFailover(t *testing.T) {
	for name, c := range map[string]struct {
		releasedAt int64
		done       []string
		want       fsm.Cause
	}{
		"at the block":          {releasedAt: 150, done: []string{"a", "b"}},
		"after the hard fork":   {releasedAt: 250, done: []string{"a", "b"}, want: fsm.CauseFailover},
		"by a node that failed": {releasedAt: 150, done: []string{"b"}, want: fsm.CauseFailover},
	} {
		s, peers := world()
		holder := s.Lease.Holder
		s, r := s.Apply(fsm.Entry{Index: s.Index + 1, Command: fsm.Release{
			Epoch: s.Lease.Epoch, Incarnation: s.Lease.Incarnation, Signed: s.Lease.First,
		}})
		if r.Err != nil {
			t.Fatal(r.Err)
		}
		s.History[len(s.History)-1].At = c.releasedAt
		s.Operations = append(s.Operations, fsm.Operation{
			ID: 50, Kind: fsm.KindUpgrade, Outcome: fsm.Done,
			Roll:  &fsm.Roll{Upgrade: &fsm.Upgrade{Tag: "v2", HardFork: true}, Done: c.done},
			Steps: []fsm.Step{{Name: fsm.StepFork, Since: 100, Assignments: []fsm.Assignment{{Member: holder, Ended: 200}}}},
		})
		text, got := grantReason(leaseInput{state: s, peers: peers, now: 105, at: testNow}, "b")
		if got.Cause != c.want {
			t.Errorf("%s: got the cause %q (%s), want %q", name, got.Cause, text, c.want)
		}
	}
}
