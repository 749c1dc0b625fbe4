package status

import (
	"testing"

	"roundtable/api/wire"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

func TestNodesThatWaitForAHardForkAreNoProblem(t *testing.T) {
	f := newFixture(t)
	f.State.Operations = append(f.State.Operations, fsm.Operation{
		ID: 50, Kind: fsm.KindUpgrade, Outcome: fsm.Running,
		Roll:  &fsm.Roll{Members: []string{"a", "b", "c"}, Upgrade: &fsm.Upgrade{Tag: "v2", AtBlock: 1500, HardFork: true}},
		Steps: []fsm.Step{{Name: fsm.StepFork, Assignments: []fsm.Assignment{{Member: "a"}, {Member: "b"}, {Member: "c"}}}},
	})
	f.unfit("its node switches at the hard fork", "a", "b", "c")
	check := func(want bool) {
		t.Helper()
		alive, _ := f.Vitals()
		unfit, noStandby := f.hasAlert(wire.AlertHolderUnfit), f.hasAlert(wire.AlertNoStandby)
		if alive == want || unfit != want || noStandby != want {
			t.Errorf("got heartbeat %t, unfit holder %t and no standby %t, want problems: %t", alive, unfit, noStandby, want)
		}
	}
	check(false)
	f.report(func(r *health.Report) { r.Fit = false }, "a", "b", "c")
	check(true)
}
