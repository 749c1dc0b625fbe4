package operations

import (
	"strings"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

func (w *operationFixture) stability(id string, change func(*health.Stability)) *operationFixture {
	return w.report(id, func(p *health.Peer) { change(&p.Report.Stability) })
}

// beforeTrial is an operation that has changed b and c, which have yet to sign. The holder a is left.
func beforeTrial(kind string) *operationFixture {
	step := map[bool]string{true: fsm.StepSwitch, false: fsm.StepRestart}[kind == fsm.KindUpgrade]
	w := rollingAt(kind, step, "b", "c").ended("b", "").ended("c", "").done("b", "c")
	for i, id := range w.op.Roll.Done {
		w.now().Assignments[i].Cause = fsm.CauseNewProgram
		w.proving(4*time.Minute, id).stability(id, func(s *health.Stability) { s.Untried = true })
	}
	return w.stability("a", func(s *health.Stability) { s.Replaced = true })
}

func (w *operationFixture) handingOver() *operationFixture {
	w.op.Steps = append(w.op.Steps, fsm.Step{Name: fsm.StepHandOver, Since: w.at.UnixMilli()})
	w.op.Deadline = w.at.Add(maxStabilityWait).UnixMilli()
	return w.after(time.Second)
}

func (w *operationFixture) after(d time.Duration) *operationFixture {
	return w.later(d).with(followChain)
}

func (w *operationFixture) failedOverTo(id string) *operationFixture {
	w.s.Past = append(w.s.Past, w.s.Lease)
	w.s.Lease = fsm.Lease{Epoch: w.s.Lease.Epoch + 1, First: w.s.Lease.Last + 1}
	return w.holder(id).after(2 * time.Second)
}

func (w *operationFixture) handedOverTo(id string) *operationFixture {
	w.tried(fsm.Done, id).s.Lease.Released = true
	w.s.Operations[len(w.s.Operations)-1].Started = w.at.UnixMilli()
	return w.failedOverTo(id)
}

// window lets the next window pass.
func (w *operationFixture) window(signed int) *operationFixture {
	w.s.Round.Windows = append(w.s.Round.Windows, fsm.Window{
		First: w.s.Lease.Last.WindowLast() + 1, Due: chain.WindowSlots, Signed: signed, Missed: chain.WindowSlots - signed,
	})
	return w.after(15 * time.Second)
}

func TestAChangedNodeSignsAWindowBeforeTheLastGoodNode(t *testing.T) {
	const upgrade, restart = fsm.KindUpgrade, fsm.KindRestart
	onTrial := func(kind string) *operationFixture { return beforeTrial(kind).handingOver().handedOverTo("b") }
	lost := func() *operationFixture { return onTrial(upgrade).failedOverTo("a").after(leaseLossReportTimeout) }
	signed := func(s *health.Stability) { s.Untried = false }
	runsOld := func(s *health.Stability) { s.Program = 1 }
	ranLong := func(s *health.Stability) { s.NotYetStable = false }
	killed := func(w *operationFixture) {
		w.stability("b", func(s *health.Stability) { s.EndedAt = w.at.UnixMilli() })
	}
	noted := func(w *operationFixture) { w.op.Roll.Crashed = map[string]string{"b": "sigabrt"} }
	blamed := func(w *operationFixture) { w.op.Roll.Verdict = &fsm.TrialFailure{Member: "b", Reason: "it hangs"} }
	votedOut := func(w *operationFixture) { w.s.Round.Schedule = []string{"other"} }
	alone := func(w *operationFixture) { w.op.Roll.Members, w.op.Roll.Done = []string{"a"}, nil }
	const (
		forWindow = "wait: waits for b to sign a window, since a is the last good node"
		forTime   = "for b to run without a crash"
	)
	for name, c := range map[string]struct {
		*operationFixture
		want string
	}{
		"it hands over before the wait": {beforeTrial(upgrade), "turn hand over"},
		"to a changed node":             {beforeTrial(upgrade).handingOver(), "handoff to b"},
		"an upgrade":                    {onTrial(upgrade), forWindow},
		"a rollout of its own":          {onTrial(fsm.KindRollout).with(alone), forWindow},
		"a replaced program":            {onTrial(restart), forWindow},
		"a plain restart": {
			onTrial(restart).stability("a", func(s *health.Stability) { s.Replaced = false }), "turn restart of a",
		},
		"the way back has missed a host": {
			beforeTrial(restart).stability("a", runsOld).stability("b", runsOld), "failed: a already runs the same program",
		},
		"the time alone is not enough": {onTrial(upgrade).stability("b", ranLong), forWindow},
		"nor is the window":            {onTrial(upgrade).window(11).stability("b", signed), forTime},
		"both are":                     {onTrial(upgrade).stability("b", signed).stability("c", ranLong), "turn switch of a"},
		"outside the schedule":         {beforeTrial(upgrade).with(votedOut), forTime},
		"the old node signs nothing":   {beforeTrial(upgrade).window(0).window(0), forTime},
		"the chain had halted": {
			beforeTrial(upgrade).later(time.Minute).with(func(w *operationFixture) { w.holder("b") }), "turn switch of a",
		},
		"a crash is rolled back":         {lost().with(noted), "turn roll back of b"},
		"after production has gone back": {onTrial(upgrade).failedOverTo("c").with(noted), "handoff to a"},
		"a program that crashes": {
			onTrial(restart).failedOverTo("a").crashed("b", time.Second), "verdict: b: its node passed the health check",
		},
		"one kill":               {lost().with(killed), "verdict: b: its node died"},
		"a hang":                 {lost().sick("b"), "verdict: b: its node failed"},
		"the report may be late": {onTrial(upgrade).failedOverTo("a"), "wait: b has lost the lease"},
		"one stall of the host":  {lost(), "handoff to "},
		"a power cut in its window": {
			onTrial(upgrade).window(6).failedOverTo("a").after(leaseLossReportTimeout), "handoff to ",
		},
		"a second failover": {lost().handedOverTo("c").failedOverTo("a").after(leaseLossReportTimeout),
			"verdict: c: it lost"},
		"its blocks are missing": {onTrial(upgrade).window(2), "verdict: b: its node missed 10 of 12"},
		"it halts the chain":     {onTrial(upgrade).later(time.Minute), "verdict: b: the chain halted"},
		"others halt the chain": {
			onTrial(upgrade).later(time.Minute).with(func(w *operationFixture) {
				w.s.Round.Schedule = []string{"bp", "bp", "bp"}
				w.s.Round.Schedule[(w.look().best + 1).Owner(3)] = "other"
			}), "wait: ",
		},
		"only the changed node lacks votes": {
			onTrial(upgrade).window(2).report("b", func(p *health.Peer) { p.Report.Withheld = "no recent votes" }), "verdict: b",
		},
		"a changed standby needs a restore": {
			onTrial(upgrade).down("c").report("c", func(p *health.Peer) { p.Report.Problems = health.NodeDamaged }),
			"handoff to a",
		},
		"no window comes":      {onTrial(upgrade).stability("b", ranLong).after(10 * time.Minute), "has not signed a full"},
		"production goes back": {onTrial(upgrade).with(blamed), "handoff to a"},
		"and then the node":    {onTrial(upgrade).with(blamed).handedOverTo("a"), "turn roll back of b"},
		"a restart just fails": {onTrial(restart).with(blamed).handedOverTo("a"), "failed: it hangs; to go back"},
		"an earlier trial's missed windows waive nothing": {
			beforeTrial(upgrade).failedOverTo("b").window(0).window(0).failedOverTo("a"), "turn hand over",
		},
	} {
		if got := c.decide(); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestAFailoverInATrialGoesToTheUnchangedNode(t *testing.T) {
	w := beforeTrial(fsm.KindUpgrade).handingOver().handedOverTo("b").down("b")
	preferred := w.s.Members["c"]
	preferred.Priority = 9
	w.s.Members["c"], w.s.Lease.Released = preferred, true
	check := func(situation, want string) {
		t.Helper()
		if got := control.Rank(w.s, w.peers, w.at, false)[0].ID; got != want {
			t.Errorf("%s: got %s as the next holder, want %s", situation, got, want)
		}
	}
	check("without a trial", "c")
	w.s.Operations = []fsm.Operation{w.op}
	check("during the operation", "a")
	w.s.Operations = nil
	w.s.Homes["b"], w.s.Homes["c"] = fsm.Home{Trial: fsm.Trial{Operation: 5}}, fsm.Home{Trial: fsm.Trial{Operation: 5}}
	check("after a cancel", "a")
	w.s.Homes["b"], w.s.Homes["c"] = fsm.Home{}, fsm.Home{Trial: fsm.Trial{Operation: 5, Failed: true}}
	w.s.Lease.Released = false
	check("after a failed trial", "a")
}

func TestAFailedTrialIsNotRepeatedAutomatically(t *testing.T) {
	for name, c := range map[string]struct {
		verdict *fsm.TrialFailure
		want    bool
	}{
		"after a verdict":       {&fsm.TrialFailure{Member: "b"}, false},
		"after another failure": {nil, true},
	} {
		w := beforeTrial(fsm.KindRollout).handingOver()
		w.op.Outcome, w.op.Roll.Verdict = fsm.Failed, c.verdict
		w.s.Operations, w.s.Homes["a"] = []fsm.Operation{w.op}, fsm.Home{Reported: fsm.NodeReport{OfferedConfig: "x", Auto: true}}
		if got := planRollout(w.s, w.peers, w.at); len(got) > 0 != c.want {
			t.Errorf("%s: got the rollout %v, want one: %t", name, got, c.want)
		}
	}
}

func TestWhatCountsAsASignedWindow(t *testing.T) {
	holds := func() *operationFixture { return beforeTrial(fsm.KindUpgrade).handedOverTo("b") }
	for name, c := range map[string]struct {
		*operationFixture
		want bool
	}{
		"most of its blocks":       {holds().window(10), true},
		"followed by a handoff":    {holds().window(12).handedOverTo("a"), true},
		"followed by a failover":   {holds().window(12).failedOverTo("a"), false},
		"followed by a missed one": {holds().window(12).window(6), false},
		"that of the last holder":  {beforeTrial(fsm.KindUpgrade).window(12).handedOverTo("b"), false},
	} {
		if got := health.TrialPassed(c.s, "b", 0); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

func TestATrialAfterTheEndOfItsOperation(t *testing.T) {
	const note, end, stays = "operation.crash", "home.end_trial", "nothing"
	crash := health.Stability{NotYetStable: true, Untried: true, CrashedAt: testNow.UnixMilli()}
	early, untried := crash, health.Stability{Untried: true}
	early.Early = true
	afterApt := early
	afterApt.ChangedAt = testNow.UnixMilli()
	for name, c := range map[string]struct {
		own    health.Stability
		config string
		failed bool
		age    time.Duration
		want   string
	}{
		"an early crash":                {own: early, config: "x", want: note},
		"one with a later file's text":  {own: early, config: "y", want: stays},
		"the crash of a proven node":    {own: crash, config: "x", want: stays},
		"unless it has failed to sign":  {own: crash, config: "x", failed: true, want: note},
		"one with a later program":      {own: afterApt, config: "x", want: stays},
		"it has signed":                 {config: "x", want: end},
		"it may still get a window":     {own: untried, config: "x", want: stays},
		"it has stayed a standby":       {own: untried, config: "x", age: maxStabilityWait, want: end},
		"a failed trial has no timeout": {own: untried, config: "x", failed: true, age: maxStabilityWait, want: stays},
	} {
		w := beforeTrial(fsm.KindRollout).after(c.age).stability("b", func(s *health.Stability) { *s = c.own })
		w.op.Outcome = fsm.Done
		w.s.Operations, w.s.Homes["b"] = []fsm.Operation{w.op}, fsm.Home{
			Reported: fsm.NodeReport{Config: c.config},
			Trial:    fsm.Trial{Operation: w.op.ID, Since: w.now().Since, Config: "x", Failed: c.failed},
		}
		got, view := stays, newPlanView(planInput{state: w.s, peers: w.peers, at: w.at})
		if command := view.trialUpdate("b"); command != nil {
			got = command.Kind()
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
