package operations

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/cluster/control"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

const forkBlock = 100_000

// forkAt returns a hard fork of all three members at a step, some blocks before its block.
func forkAt(step string, before uint32, members ...string) *operationFixture {
	w := rollingAt(fsm.KindUpgrade, step, members...).head(forkBlock - before)
	w.op.Roll.Upgrade.HardFork = true
	w.op.Roll.Upgrade.AtBlock = forkBlock
	w.op.Started = w.at.Add(-time.Hour).UnixMilli()
	return w
}

// joinedLater makes a member one that joined after the operation began.
func (w *operationFixture) joinedLater(id string) *operationFixture {
	m := w.s.Members[id]
	m.Joined = w.at.Add(-time.Minute).UnixMilli()
	w.s.Members[id] = m
	w.op.Roll.Members = slices.DeleteFunc(w.op.Roll.Members, func(other string) bool { return other == id })
	return w
}

func (w *operationFixture) lost(id string) *operationFixture { return w.dead(id).gone(id, time.Hour) }

func (w *operationFixture) apply(t *testing.T, c fsm.Command) {
	t.Helper()
	next, result := w.s.Apply(fsm.Entry{Index: w.s.Index + 1, At: w.at.UnixMilli(), By: "a", Command: c})
	if result.Err != nil {
		t.Fatalf("%s: %v", c.Kind(), result.Err)
	}
	w.s = next
	w.op, _ = w.s.Operation(rolledID)
}

// playFork lets the live members do their parts and the leader plan, on the real state machine, until the fork has ended.
func (w *operationFixture) playFork(t *testing.T) {
	t.Helper()
	w.s.Operations = []fsm.Operation{w.op}
	w.s.Index = 100
	for head := w.peers["a"].Report.Head.Num; head < forkBlock+600 && w.op.Outcome == fsm.Running; head += 2 {
		w.later(time.Second).head(head)
		awaited := map[string]uint32{fsm.StepTrigger: forkBlock - armBlocks, fsm.StepFork: forkBlock}[w.op.Current().Name]
		for _, part := range w.op.Current().Assignments {
			if part.Ended == 0 && w.peers[part.Member].Alive && head >= awaited {
				w.apply(t, fsm.ReportOperation{
					ID: rolledID, Number: w.op.StepNumber(), Member: part.Member, Incarnation: part.Incarnation, Ended: true,
				})
			}
		}
		switch d := planRolling(planInput{state: w.s, op: w.op, peers: w.peers, at: w.at, since: w.since}); {
		case d.advance != nil:
			w.apply(t, *d.advance)
		case d.giveUp != nil:
			w.apply(t, *d.giveUp)
		case d.finish != nil:
			w.apply(t, *d.finish)
		}
	}
}

func TestAHardForkGoesOnWithoutAMemberAndNamesIt(t *testing.T) {
	noVersion := func(w *operationFixture) { w.s.Homes["c"] = fsm.Home{} }
	for name, c := range map[string]struct {
		w       *operationFixture
		outcome fsm.Outcome
		reason  string
		wanted  string // the version that the state prescribes for c
	}{
		"lost before the request": {forkAt(fsm.StepValidate, 800).lost("c"), fsm.Failed, "c: it has not reported", "v2"},
		"lost while staging": {
			forkAt(fsm.StepStage, 800, "a", "b", "c").lost("c"), fsm.Failed, "c: it has not reported", "v2",
		},
		"lost in the wait": {
			forkAt(fsm.StepTrigger, 800, "a", "b", "c").lost("c"), fsm.Failed, "c: it has not reported", "v2",
		},
		"lost just before the block": {
			forkAt(fsm.StepArm, 50, "a", "b", "c").dead("c"), fsm.Failed, "c did not bring its node back", "v2",
		},
		"its node has never started": {
			forkAt(fsm.StepTrigger, 800, "a", "b", "c").with(noVersion), fsm.Failed, "the node of c was not switched", "",
		},
		"added": {
			forkAt(fsm.StepTrigger, 800, "a", "b").joinedLater("c"), fsm.Done, "upgraded next if possible: c", "",
		},
	} {
		t.Run(name, func(t *testing.T) {
			c.w.playFork(t)
			o := c.w.op
			if o.Outcome != c.outcome || !strings.Contains(o.Reason, c.reason) {
				t.Errorf("got %s: %s, want %s: %s", o.Outcome, o.Reason, c.outcome, c.reason)
			}
			if !slices.Equal(o.Roll.Done, []string{"a", "b"}) {
				t.Errorf("got %v switched, want a and b", o.Roll.Done)
			}
			if got := c.w.s.Homes["c"].Tag; got != c.wanted {
				t.Errorf("got version %q prescribed for c, want %q", got, c.wanted)
			}
			c.w.lost("a").lost("b").report("c", func(p *health.Peer) { p.Alive, p.Seen = true, c.w.at })
			if got := control.Unfit(c.w.s, "c", c.w.peers["c"], 0, c.w.at, false); !strings.Contains(got, "hard fork") {
				t.Errorf("got %q against c as the holder, want its version", got)
			}
		})
	}
}

func TestAnUpgradeThatHasWaited(t *testing.T) {
	atBlock := func(step string, members ...string) *operationFixture {
		w := forkAt(step, 0, members...)
		w.op.Roll.Upgrade.HardFork = false
		return w
	}
	triggered := func() *operationFixture { return atBlock(fsm.StepTrigger, "a", "b", "c").ended("a", "") }
	halted := func(w *operationFixture) {
		m := w.s.Members["c"]
		m.Maintenance = true
		w.s.Members["c"] = m
		w.down("c")
	}
	allOrNone := func(w *operationFixture) { w.op.Roll.Upgrade.UndoAll = true }
	removed := func(w *operationFixture) {
		w.op.Steps[0] = fsm.Step{Name: fsm.StepStage, Assignments: []fsm.Assignment{{Member: "gone"}}}
	}
	emptied := func(w *operationFixture) { w.op.Roll.Members = nil }
	staging := func() *operationFixture { // only the holder's snapshot is missing
		w := forkAt(fsm.StepStage, 9000, "a", "b", "c").ended("b", "").ended("c", "")
		w.now().Assignments[0].Cause = fsm.CauseHoldsLease
		w.op.Deadline += stageTimeout.Milliseconds()
		return w
	}
	last := func() *operationFixture {
		return atBlock(fsm.StepSwitch, "a").ended("a", "").done("b", "a").holder("b")
	}
	for name, c := range map[string]struct {
		w    *operationFixture
		want string
	}{
		"skips a lost member":          {triggered().lost("c"), "turn switch of b"},
		"skips a node in maintenance":  {triggered().with(halted), "turn switch of b"},
		"waits for a brief absence":    {triggered().dead("c"), "wait: c is not alive"},
		"skips nobody with --undo all": {triggered().lost("c").with(allOrNone), "wait: c is not alive"},
		"names the skipped member":     {last().lost("c"), "failed: not upgraded: c has not reported for 1m0s; done: b, a"},
		"names an added member":        {last().joinedLater("c"), "done: added meanwhile, and not upgraded: c"},
		"names a removed member":       {last().done("c", "b", "a").with(removed), "done: removed meanwhile: gone"},
		"fails without members":        {atBlock(fsm.StepTrigger).with(emptied), "failed: all of its members were removed"},
		"outlasts a slow chain": {
			forkAt(fsm.StepTrigger, 9000, "a", "b", "c").later(maxWait), "wait: await trigger",
		},
		"lets no stopped node hold up the staging": {
			forkAt(fsm.StepStage, 9000, "a", "b", "c").later(silenceLimit).down("c"), "give up c: its node is not running",
		},
		"waits for other work before the holder's snapshot": {
			staging().beside(fsm.KindRestart, fsm.StepRestart).later(10 * time.Minute), "wait: restart 40 must finish first",
		},
		"ends a wait that no member ends": {forkAt(fsm.StepTrigger, 500, "a", "b", "c"), "give up a"},
	} {
		if got := c.w.decide(); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestAHardForkThatHasLostAllMembersIsRequestedAgain(t *testing.T) {
	w := forkAt(fsm.StepTrigger, 500, "b", "c").joinedLater("a").lost("b").lost("c")
	w.playFork(t)
	view := newPlanView(planInput{state: w.s, peers: w.peers, at: w.at})
	roll := view.repeatedFork()
	if roll == nil {
		t.Fatalf("got no new request after %s: %s", w.op.Outcome, w.op.Reason)
	}
	w.apply(t, fsm.StartOperation{Name: fsm.KindUpgrade, Roll: roll, Deadline: w.at.Add(planTimeout).UnixMilli()})
	got := lastUpgrade(w.s).Roll
	if !slices.Contains(got.Members, "a") || !got.Upgrade.HardFork || got.Upgrade.AtBlock != forkBlock {
		t.Errorf("got %+v of %v, want the same hard fork with a", got.Upgrade, got.Members)
	}
}

func TestAnUpgradeThatCannotSucceedIsRefused(t *testing.T) {
	const head = 50
	for name, c := range map[string]struct {
		upgrade fsm.Upgrade
		waiting bool // another upgrade waits for forkBlock
		want    error
	}{
		"a hard fork in 29 days":    {fsm.Upgrade{HardFork: true, AtBlock: head + 29*daySlots}, false, nil},
		"a hard fork in six weeks":  {fsm.Upgrade{HardFork: true, AtBlock: head + 42*daySlots}, false, ErrUpgrade},
		"a block in six weeks":      {fsm.Upgrade{AtBlock: head + 42*daySlots}, false, ErrUpgrade},
		"a hard fork in the past":   {fsm.Upgrade{HardFork: true, AtBlock: head - 1}, false, ErrUpgrade},
		"queued for a later block":  {fsm.Upgrade{HardFork: true, AtBlock: 2 * forkBlock}, true, nil},
		"queued for a sooner block": {fsm.Upgrade{HardFork: true, AtBlock: forkBlock / 2}, true, fsm.ErrBusy},
	} {
		s, peers := world()
		if c.waiting {
			s.Operations = []fsm.Operation{forkAt(fsm.StepTrigger, 9000, "a").op}
			s.Index = 100
		}
		c.upgrade.Tag = "v2"
		m := newMachine(t, newGroup(s, peers), "a", incA)
		if _, got := m.Upgrade(t.Context(), c.upgrade, nil, RequestOptions{Queue: 48 * time.Hour}); !errors.Is(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestADamagedNodeIsRestoredWhileAnUpgradeWaits(t *testing.T) {
	w := forkAt(fsm.StepTrigger, 9000, "a", "b", "c")
	w.s.Operations = []fsm.Operation{w.op}
	if _, got := planDirty(w.s, "b", nil, 0, nodeLogs{}); strings.Contains(got, "upgrade") {
		t.Errorf("got %q, want the upgrade not to matter", got)
	}
}
