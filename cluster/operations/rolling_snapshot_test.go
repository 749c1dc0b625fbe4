package operations

import (
	"strings"
	"testing"

	"roundtable/cluster/health"
	"roundtable/fsm"
)

func TestPlanOfSnapshots(t *testing.T) {
	staging := func(text string) *operationFixture {
		w := rollingAt(fsm.KindUpgrade, fsm.StepStage, "a", "b", "c")
		for i := range w.now().Assignments {
			w.now().Assignments[i].Text = text
		}
		return w.ended("b", "").ended("c", "")
	}
	failedHandoffs := func(w *operationFixture) {
		w.tried(fsm.Failed, "b", "c", "b")
		for i := range w.s.Operations {
			w.s.Operations[i].Parent, w.s.Operations[i].Started = 0, w.at.UnixMilli()
		}
	}
	for name, c := range map[string]struct {
		w    *operationFixture
		want string
	}{
		"time for a snapshot":     {staging(needsSnapshot).ended("a", ""), "turn switch of c for 31m0s"},
		"a member that says none": {staging("v2 says v2").ended("a", ""), "turn switch of c for 1m0s"},
		"the holder still stages": {staging("fetching"), "wait: stage: a"},
		"the holder waits":        {staging(holdsReason), "handoff"},
		"one handoff at a time":   {staging(holdsReason).beside(fsm.KindHandoff, fsm.StepValidate), "wait: handoff 40 must finish first"},
		"nobody takes over": {staging(holdsReason).sick("b").sick("c").
			with(func(w *operationFixture) { w.op.Deadline += 3_600_000 }).later(planTimeout),
			"failed: a needs a chain snapshot, but no standby"},
		"handoffs fail":          {staging(holdsReason).with(failedHandoffs), "failed: a needs a chain snapshot, but production"},
		"another one has failed": {staging(holdsReason).ended("b", "no room"), "failed: b: no room"},
	} {
		if got := c.w.decide(); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

// TestUpgradeIsDoneOnlyIfSeen: neither a node that is down nor one that stays before a hard fork counts as upgraded.
func TestUpgradeIsDoneOnlyIfSeen(t *testing.T) {
	w := rollingAt(fsm.KindUpgrade, fsm.StepValidate).homes("abc", func(h *fsm.Home) { h.Reported.Tag = "v2" }).down("c")
	if got := w.decide(); !strings.HasPrefix(got, "turn stage") {
		t.Errorf("with a node that is down: %s", got)
	}
	w = rollingAt(fsm.KindUpgrade, fsm.StepResume).done("a", "b", "c").head(101)
	w.op.Roll.Upgrade.AtBlock, w.op.Roll.Upgrade.HardFork = 100, true
	w.report("c", func(p *health.Peer) { p.Report.Head.Num = 100 }).later(planTimeout)
	if got := w.decide(); got != "failed: the chain has passed the hard fork at block 100, but not on c" {
		t.Errorf("with a node that stays behind: %s", got)
	}
}

func TestSnapshotDelay(t *testing.T) {
	all := rollingAt(fsm.KindUpgrade, fsm.StepStage, "a", "b", "c")
	only := rollingAt(fsm.KindUpgrade, fsm.StepStage, "a")
	for _, c := range []struct {
		w        *operationFixture
		id, want string
	}{{all, "a", holdsReason}, {all, "b", ""}, {all, "c", "waits for the chain snapshot of b"}, {only, "a", ""}} {
		if got := snapshotDelayReason(c.w.s, c.w.op, c.id); got != c.want {
			t.Errorf("%s of %d: %q, want %q", c.id, len(c.w.now().Assignments), got, c.want)
		}
	}
}
