package operations

import (
	"strings"
	"testing"
	"time"

	"roundtable/cluster/health"
	"roundtable/fsm"
)

func TestAnUnavailableMemberIsGivenUp(t *testing.T) {
	after := func(d time.Duration, w *operationFixture) *operationFixture {
		w.op.Deadline += time.Hour.Milliseconds()
		return w.later(d)
	}
	paused := func(w *operationFixture) *operationFixture {
		w.now().Assignments[0].Cause = fsm.CauseHoldsLease
		return w.holder("b")
	}
	upload := func() *operationFixture { return backup(fsm.CopiesData, fsm.StepStore, "b") }
	prepared := func() *operationFixture { return backup(fsm.CopiesData, fsm.StepPrepare, "b").ended("b", "") }
	restart := func() *operationFixture { return rollingAt(fsm.KindRestart, fsm.StepRestart, "b").done("c") }
	damaged := func(w *operationFixture) {
		peer := w.peers["b"]
		peer.Report.Problems = health.NodeDamaged
		w.peers["b"] = peer
	}
	const long = 61 * time.Second
	for name, c := range map[string]struct {
		w    *operationFixture
		want string
	}{
		"silent in a restart":    {after(long, restart()).gone("b", long), "give up b: it has not reported for 1m0s"},
		"briefly silent":         {after(long, restart()).gone("b", 59*time.Second), "wait: restart: b"},
		"silent in a rollback":   {after(long, rollingAt(fsm.KindRollout, fsm.StepUndo, "b")).gone("b", long), "give up b"},
		"silent between steps":   {after(long, prepared()).gone("b", long), "failed: b has not reported"},
		"its cover is silent":    {after(long, prepared()).gone("c", long), "failed: no fit standby would be left"},
		"silent at the trigger":  {after(long, rollingAt(fsm.KindUpgrade, fsm.StepTrigger, "a", "b")).gone("b", long), "wait:"},
		"holder in an upload":    {after(long, paused(upload())), "give up b: it has become the holder"},
		"briefly the holder":     {after(time.Second, paused(upload())), "wait: store: b"},
		"holder in a restart":    {after(long, paused(restart())).sick("a").sick("c"), "give up b: it has become the holder"},
		"holder between steps":   {after(long, prepared()).holder("b"), "failed: b has become the holder"},
		"damaged at a hard fork": {rollingAt(fsm.KindUpgrade, fsm.StepFork, "a", "b").with(damaged), "give up b: it has a node that"},
		"damaged in a restart":   {restart().with(damaged), "wait: restart: b"},
		"canceled": {
			restart().with(func(w *operationFixture) { w.op.EndBy, w.now().Assignee = w.at.UnixMilli()-1, "b" }),
			`canceled: by an operator, 1 of 3 were done: c; not done: a; b was interrupted at "restart"`,
		},
	} {
		if got := c.w.decide(); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// A new leader may have had no link with a member for long, while that member has worked with the last leader.
func TestAMemberBeyondACutLinkIsNotGivenUp(t *testing.T) {
	const long = silenceLimit + time.Second
	reachesB := func(p *health.Peer) { p.Report.Links = []string{"a", "b", "c"} }
	silent := func() *operationFixture {
		w := rollingAt(fsm.KindRestart, fsm.StepRestart, "b").done("c")
		w.op.Deadline += time.Hour.Milliseconds()
		return w.later(long).gone("b", long).report("c", reachesB)
	}
	revokeVote := func(w *operationFixture) {
		m := w.s.Members["c"]
		m.Nonvoter = true
		w.s.Members["c"] = m
	}
	for name, c := range map[string]struct {
		w    *operationFixture
		want string
	}{
		"a voter reaches it":            {silent(), "wait: restart: b"},
		"that voter is silent too":      {silent().gone("c", long), "give up b"},
		"only a nonvoter reaches it":    {silent().with(revokeVote), "give up b"},
		"it is linked, but has no news": {silent().report("b", func(p *health.Peer) { p.Linked = true }), "give up b"},
	} {
		if got := c.w.decide(); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
