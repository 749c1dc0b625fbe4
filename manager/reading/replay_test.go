package reading

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/api/wire"
	"roundtable/cluster/control/controltest"
	"roundtable/fsm"
	"roundtable/node"
)

var errTooOld = errors.New("too old")

func TestWhenToReplay(t *testing.T) {
	const never = 0
	other := fsm.Member{Reader: true, Firehose: "c:1"}
	for name, test := range map[string]struct {
		change func(*replayInput)
		after  time.Duration
	}{
		"alone":               {func(*replayInput) {}, storeFillDelay},
		"with another reader": {func(in *replayInput) { in.state.Members["c"] = other }, peerFillDelay},
		"the gap shrinks":     {func(in *replayInput) { in.child.last.Gaps[0].From = uint32(in.now.Unix()) }, never},
		"no gap":              {func(in *replayInput) { in.child.last.Gaps = nil }, never},
		"a silent child":      {func(in *replayInput) { in.child.lastReport = in.now.Add(-staleAfter) }, never},
		"unread lines":        {func(in *replayInput) { in.child.last.BacklogBytes = caughtUpBacklog }, never},
		"held":                {func(in *replayInput) { in.held = true }, never},
		"the node starts":     {func(in *replayInput) { in.node = node.StateStarting }, never},
		"no state":            {func(in *replayInput) { in.state = nil }, never},
		"maintenance":         {func(in *replayInput) { in.state.Members["b"] = fsm.Member{Maintenance: true} }, never},
		"an operation": {func(in *replayInput) {
			in.state.Operations = []fsm.Operation{{
				Kind: fsm.KindRestart, Outcome: fsm.Running, Roll: &fsm.Roll{}, Steps: []fsm.Step{{Name: fsm.StepRestart}},
			}}
		}, never},
	} {
		var p replayPlanner
		var got time.Duration
		for passed := time.Duration(0); passed < 2*peerFillDelay && got == never; passed += time.Second {
			now := time.Unix(1000, 0).Add(passed)
			in := replayInput{node: node.StateRunning, self: "b", now: now}
			in.child = childState{lastReport: now, last: wire.Reader{Gaps: []wire.BlockRange{{From: 10, To: 9000}}}}
			in.state, _ = controltest.World()
			if test.change(&in); len(p.plan(in)) > 0 {
				got = passed
			}
		}
		if got != test.after {
			t.Errorf("%s: after %s, want %s", name, got, test.after)
		}
	}
}

func TestEachGapGetsOneReplay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.admit(t)
		const long = 2 * replayRetryDelay
		r.pass(long, func() {
			r.oldestLog, r.says.Gaps = 100, []wire.BlockRange{{From: 10, To: 20}, {From: 200, To: 220}, {From: 300, To: 320}}
		})
		if s := r.Status(); !s.Replaying || !strings.Contains(s.FillError, "blocks 10 to 20: too old") {
			t.Errorf("%+v", s)
		}
		r.pass(long, func() { r.state, r.says.Gaps[1].From = node.StateRunning, 210 })
		if r.Status().Replaying {
			t.Error("the replay never ends")
		}
		r.stop()
		r.start(t)
		if r.pass(long, nil); !slices.Equal(r.rewinds, []uint32{200}) {
			t.Errorf("replays for %v", r.rewinds)
		}
		r.pass(long, func() { r.oldestLog = 1 })
		if !slices.Equal(r.rewinds, []uint32{200, 10}) || r.Status().FillError != "" {
			t.Errorf("once older blocks are there: replays for %v, %+v", r.rewinds, r.Status())
		}
	})
}

func TestANewGapDoesNotInheritTheObstacleOfAFilledOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.admit(t)
		r.pass(2*replayRetryDelay, func() {
			r.oldestLog = 100
			r.says.Gaps = []wire.BlockRange{{From: 10, To: 20}}
		})
		if got := r.Status().FillError; !strings.Contains(got, "blocks 10 to 20") {
			t.Fatalf("got %q, want the obstacle of blocks 10 to 20", got)
		}
		r.pass(2*replayRetryDelay, func() { r.says.Gaps = nil })
		r.pass(storeFillDelay/2, func() { r.says.Gaps = []wire.BlockRange{{From: 200, To: 220}} })
		if got := r.Status().FillError; got != "" {
			t.Errorf("got %q, want no obstacle", got)
		}
	})
}
