package control

import (
	"testing"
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
