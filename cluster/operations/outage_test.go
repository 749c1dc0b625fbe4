package operations

import (
	"strings"
	"testing"

	"roundtable/cluster/health"
	"roundtable/fsm"
)

func TestNothingIsRefusedToProtectStoppedProduction(t *testing.T) {
	all := []string{"a", "b", "c"}
	starting := func(actor string) *operationFixture {
		w := rollingAt(fsm.KindRollout, fsm.StepValidate).outage()
		w.s.Lease.Released, w.op.Actor, w.op.Started = true, actor, w.at.UnixMilli()
		for _, id := range all {
			w.report(id, func(p *health.Peer) { p.Report.Node, p.Report.Fit = "starting", false })
		}
		return w
	}
	full := func(p *health.Peer) { p.Report.Watch.Rooms = []health.LowSpace{{Exhausted: true}} }
	signed := func(p *health.Peer) { p.Report.Signed.Slot = 1 << 30 }
	earlier := func(w *operationFixture) { w.op.Started = w.s.Lease.Last.UnixMilli() - 1 }
	for name, c := range map[string]struct {
		*operationFixture
		want string
	}{
		"an operator interrupts a start": {starting("alice"), "turn restart of"},
		"an automatic rollout does not":  {starting(""), "wait: nobody holds the lease"},
		"the last signer goes first":     {starting("alice").report("b", signed), "turn restart of b"},
		"a full state dooms a start":     {starting("").report("c", full), "turn restart of c"},
		"an earlier request waits":       {starting("alice").with(earlier), "wait: nobody holds the lease"},
	} {
		if got := c.decide(); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
	request := starting("").look()
	request.requested = true
	if roll, restore := request.rollBlocker(all), request.backupStopBlocker("b"); roll != "" || restore != "" {
		t.Errorf("got %q for a rollout and %q for a restore, want no refusal", roll, restore)
	}
}

func TestARolloutThatKeptANodeDownIsNotRepeated(t *testing.T) {
	rejected := []fsm.Assignment{{Member: "b", Ended: 1, Fault: "no memory", Cause: fsm.CauseRejected}}
	o := fsm.Operation{Kind: fsm.KindRollout, Outcome: fsm.Failed, Roll: &fsm.Roll{Members: []string{"b"}}}
	o.Steps = []fsm.Step{{Name: fsm.StepRestart, Assignments: rejected}, {Name: fsm.StepUndo, Assignments: rejected}}
	if !harmedNode(o) {
		t.Error("got a harmless failure, want one that only an operator repeats")
	}
}
