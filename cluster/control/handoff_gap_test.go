package control

import (
	"testing"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// Each step of a handoff is a commit, and a new slot may begin during any of them.
func TestASafeHandoffFindsAGapWheneverItStarts(t *testing.T) {
	const round = 3 * chain.WindowSlots
	for start := chain.Slot(108); start < 108+round; start++ {
		c := newScene(t)
		all(amongOthers, atSlot(start))(c)
		c.s.Lease.Last = start + 2*round
		id, err := c.Handoff(t.Context(), "b", "safe", "")
		if err != nil {
			t.Fatal(err)
		}
		c.reconcile(t, &handoffLeader{c.Manager})

		o, _ := c.group.State.Operation(id)
		for o.Outcome == fsm.Running && o.Current().Name != fsm.StepStart {
			c.slot++
			c.group.Report(func(_ string, p *health.Peer) {
				p.Seen = c.now()
				p.Report.At = c.now().UnixMilli()
				p.Report.Head = blockOf(c.slot - 1)
			})
			c.reconcile(t, &handoffLeader{c.Manager})
			c.reconcile(t, &handoffMember{c.Manager})
			o, _ = c.group.State.Operation(id)
		}
		if o.Outcome != fsm.Running {
			t.Errorf("started in slot %d: got the outcome %s (%s), want a transfer", start, o.Outcome, o.Reason)
			continue
		}
		next, _ := c.slot.Next(c.s.Round.Schedule, c.s.Cluster.Ours)
		if next <= c.slot+safeGapSlots {
			t.Errorf("started in slot %d: got a transfer in slot %d, want one over %d slots before our slot %d",
				start, c.slot, safeGapSlots, next)
		}
	}
}

// The leader set the deadline for this gap if it runs an earlier release, or if its commit was slow.
func TestASafeHandoffDoesNotWaitPastItsDeadline(t *testing.T) {
	const start chain.Slot = 108
	c := newScene(t)
	all(amongOthers, atSlot(start))(c)
	window, _ := (start.WindowLast() + 1).Next(c.s.Round.Schedule, c.s.Cluster.Ours)
	atSlot(window - safeGapSlots - 1)(c) // the last slot of the gap in which the holder may stop
	c.s.Lease.Last = window + chain.WindowSlots
	id, err := c.Handoff(t.Context(), "b", "safe", "")
	if err != nil {
		t.Fatal(err)
	}
	o, _ := c.group.State.Operation(id)
	if err := c.advance(t.Context(), o, fsm.StepValidate, fsm.StepAwait, o.Handoff.From, stopTimeout); err != nil {
		t.Fatal(err)
	}

	c.reconcile(t, &handoffMember{c.Manager})

	o, _ = c.group.State.Operation(id)
	if got := o.Current().Name; got != fsm.StepStop {
		t.Errorf("got the step %q, want %q", got, fsm.StepStop)
	}
}
