package control

import (
	"testing"
	"testing/synctest"
	"time"

	"roundtable/cluster/health"
	"roundtable/fsm"
)

func TestAHandoffWaitsForTheTargetsNextReport(t *testing.T) {
	for _, step := range []string{fsm.StepValidate, fsm.StepStop} {
		m := newExtending(t, func(*fsm.State) {}).machine
		var controller Controller = &handoffLeader{Manager: m.Manager}
		if step == fsm.StepStop {
			controller = &handoffMember{m.Manager}
		}
		id, err := m.Handoff(t.Context(), "b", "now", "")
		if err != nil {
			t.Fatal(err)
		}
		m.group.Set(func(s *fsm.State) {
			s.Operations[0].Steps = []fsm.Step{{Name: step, Assignee: "a", Since: m.now().UnixMilli()}}
		})
		for _, want := range []fsm.Outcome{fsm.Running, fsm.Failed} {
			m.group.Report(func(id string, p *health.Peer) {
				if p.Seen = m.now(); id == "b" {
					p.Report.Head.Slot -= 7
				}
			})
			m.reconcile(t, controller)
			if o, _ := m.group.State.Operation(id); o.Outcome != want || len(o.Steps) > 1 {
				t.Errorf("%s after %s: got %+v, want it %s in that step", step, m.offset, o, want)
			}
			m.offset += Fresh + time.Millisecond
		}
	}
}

// With two nodes and a witness, no other node can see the target's blocks once the old holder has stopped.
func TestAHandoffIsDoneAlthoughTheOnlyOtherNodeHasStopped(t *testing.T) {
	verifying := func(c *scene) {
		c.s.Lease = fsm.Lease{Epoch: 2, Holder: "b", Incarnation: incB, First: 101, Last: 104}
		c.s.Operations = []fsm.Operation{{
			ID: 9, Kind: fsm.KindHandoff, Outcome: fsm.Running, Handoff: &fsm.Handoff{From: "a", To: "b", Epoch: 1},
			Steps: []fsm.Step{{Name: fsm.StepVerify, Since: c.now().UnixMilli()}}, Deadline: c.now().UnixMilli() + 5000,
		}}
	}
	signed := reports("b", func(r *health.Report) {
		r.Head = blockOf(101)
		r.Signed = r.Head
		r.Confirmed = r.Head
	})
	rows[fsm.Outcome]{
		"the old holder has stopped":     {all(signed, dead("a")), fsm.Done},
		"it runs, and lacks the block":   {signed, fsm.Running},
		"the target has signed no block": {dead("a"), fsm.Running},
	}.check(t, all(atSlot(101), verifying, nodeOf("c", "none")), func(c *scene) fsm.Outcome {
		c.reconcile(t, &handoffLeader{c.Manager})
		o, _ := c.group.State.Operation(9)
		return o.Outcome
	})
}

func TestTheHolderChecksTheTargetAfterItsLastBlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newScene(t)
		c.s.Operations = []fsm.Operation{{
			ID: 9, Kind: fsm.KindHandoff, Outcome: fsm.Running, Steps: []fsm.Step{{Name: fsm.StepStop, Assignee: "a"}},
			Handoff: &fsm.Handoff{From: "a", To: "b", When: "now", Epoch: c.s.Lease.Epoch},
		}}
		time.AfterFunc(blockTimeout/2, func() {
			c.group.Report(func(id string, p *health.Peer) { p.Report.Fit = id != "b" })
		})
		c.reconcile(t, &handoffMember{c.Manager})
		o, _ := c.group.State.Operation(9)
		if closed := c.gate.View().Closed; o.Outcome != fsm.Failed || closed != 0 {
			t.Errorf("got a handoff that is %s and a gate closed for epoch %d, want a failure and an open gate", o.Outcome, closed)
		}
	})
}
