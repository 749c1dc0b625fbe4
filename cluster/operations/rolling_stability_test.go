package operations

import (
	"strings"
	"testing"
	"time"

	"roundtable/cluster/health"
	"roundtable/fsm"
)

// proving reports nodes that have to run for some more time.
func (w *operationFixture) proving(left time.Duration, ids ...string) *operationFixture {
	for _, id := range ids {
		w.report(id, func(p *health.Peer) {
			p.Report.Stability = health.Stability{NotYetStable: left > 0, ReadyAt: w.at.Add(left).UnixMilli()}
		})
	}
	return w
}

// crashed reports a node that has crashed, and is running again.
func (w *operationFixture) crashed(id string, ago time.Duration) *operationFixture {
	return w.proving(5*time.Minute, id).report(id, func(p *health.Peer) {
		p.Report.Stability.CrashedAt, p.Report.Stability.Exit = w.at.Add(-ago).UnixMilli(), "sigsegv"
	})
}

func (w *operationFixture) atVersion(version uint32) *operationFixture {
	for id, m := range w.s.Members {
		m.EntryVersion = version
		w.s.Members[id] = m
	}
	return w
}

func TestAChangeProvesItselfBeforeTheLastGoodNode(t *testing.T) {
	// Both standbys have the change, and only the holder a is left.
	twoDone := func(kind string) *operationFixture {
		step := map[bool]string{true: fsm.StepSwitch, false: fsm.StepRestart}[kind == fsm.KindUpgrade]
		w := rollingAt(kind, step, "c").ended("c", "").done("b", "c").atVersion(fsm.EntryVersion)
		w.op.Started = w.at.Add(-time.Minute).UnixMilli()
		return w.proving(4*time.Minute, "b").proving(5*time.Minute, "c")
	}
	upgrade := func() *operationFixture { return twoDone(fsm.KindUpgrade) }
	noted := func(w *operationFixture) { w.op.Roll.Crashed = map[string]string{"c": "sigsegv"} }
	halted := func(w *operationFixture) {
		for id := range w.peers {
			w.report(id, func(p *health.Peer) { p.Report.Head.Slot -= 2 * haltedSlots })
		}
	}
	alone := func(w *operationFixture) { // the last of three rollouts, one for each member's file
		w.op.Roll.Members, w.op.Roll.Done, w.op.Steps = []string{"a"}, nil, w.op.Steps[:1]
	}
	hadIt := func(w *operationFixture) { w.op.Roll.Before["c"] = fsm.Home{Reported: fsm.NodeReport{Tag: "v2"}} }
	excluded := func(w *operationFixture) {
		m := w.s.Members["c"]
		m.NoFailover = true
		w.s.Members["c"] = m
	}
	refused := func(w *operationFixture) {
		w.s.Homes["b"] = fsm.Home{RefusedConfig: "x", Reported: fsm.NodeReport{Config: "x"}}
	}
	const (
		waits    = "wait: waits 4 min for b to run without a crash (upgrade.min_ready), since a is the last good node"
		goesOn   = "turn hand over"
		rollback = "turn roll back of c for 1m0s, fault: c: its node passed the health check, and then crashed with the new"
	)
	for name, c := range map[string]struct {
		*operationFixture
		want string
	}{
		"an upgrade":                     {upgrade(), waits},
		"a rollout":                      {twoDone(fsm.KindRollout), waits},
		"a rollout of its own":           {twoDone(fsm.KindRollout).with(alone), waits},
		"despite a moment of overload":   {upgrade().with(asRelays(health.Serving, health.Serving, health.Serving)).sick("a"), waits},
		"if the proven node is excluded": {upgrade().proving(-time.Second, "c").with(excluded), waits},
		"a refusal in another rollout":   {twoDone(fsm.KindRollout).with(alone).with(refused), "failed: the new configuration of b"},
		"not a restart":                  {twoDone(fsm.KindRestart), goesOn},
		"not once a node is proven":      {upgrade().proving(-time.Second, "b"), goesOn},
		"not on a halted chain":          {upgrade().with(halted), goesOn},
		"not for a node that crashes":    {upgrade().crashed("a", time.Minute), goesOn},
		"not for a node that has it":     {upgrade().with(func(w *operationFixture) { w.s.Homes["a"] = fsm.Home{Reported: fsm.NodeReport{Tag: "v2"}} }), goesOn},
		"beyond the step's deadline":     {upgrade().later(3*time.Minute).with(followChain).proving(4*time.Minute, "b", "c"), waits},
		"but not for ever":               {upgrade().later(2*time.Hour).with(followChain).proving(4*time.Minute, "b", "c"), "failed: waits 4 min"},
		"a hiccup after the wait":        {upgrade().later(4*time.Minute).with(followChain).proving(-time.Second, "b").sick("c"), "wait: c was done"},
		"a node that had it before":      {upgrade().with(noted).with(hadIt), "failed: c: its node passed"},
		"a crash goes into the log":      {upgrade().crashed("c", time.Second), "note the crash of c"},
		"and outlasts the report":        {upgrade().with(noted), rollback + " version: sigsegv"},
		"also in a rollout":              {twoDone(fsm.KindRollout).with(noted), rollback + " configuration"},
		"and after the last member":      {upgrade().with(noted).done("a", "b", "c"), rollback},
		"and after a cancel":             {upgrade().with(noted).with(func(w *operationFixture) { w.op.Roll.Cancel = true }), rollback},
		"an earlier crash is not ours":   {upgrade().crashed("c", time.Hour), waits},
		"a crash in another rollout":     {twoDone(fsm.KindRollout).with(alone).crashed("b", time.Second).crashed("c", time.Second), "failed: a is the last"},
	} {
		if got := c.decide(); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
		if got := ExplainStabilityWait(c.s, c.op, c.peers, c.at); (got != "") != (c.want == waits) {
			t.Errorf("%s: got the progress %q, want one only for the wait", name, got)
		}
	}
}

// justFailed adds an operation on one member that has failed at this moment.
func (w *operationFixture) justFailed(kind, id string) *operationFixture {
	w.s.Operations = append(w.s.Operations, fsm.Operation{
		ID: 40, Kind: kind, Roll: &fsm.Roll{Members: []string{id}}, Outcome: fsm.Failed, Ended: w.at.UnixMilli(),
	})
	return w
}

func TestAnUpgradeWaitsForTheRevertOfARefusedConfiguration(t *testing.T) {
	staged := func(id, config string) *operationFixture {
		w := rollingAt(fsm.KindUpgrade, fsm.StepStage, "a", "b", "c").ended("a", "").ended("b", "").ended("c", "")
		w.s.Homes[id] = fsm.Home{Config: "good", RefusedConfig: "bad", Reported: fsm.NodeReport{Tag: "v1", Config: config}}
		return w
	}
	afterTheGap := func() *operationFixture { return staged("b", "bad").later(revertStartTimeout).with(followChain) }
	const waits, goesOn = "wait: b must return to its previous configuration first", "turn switch"
	for name, c := range map[string]struct {
		*operationFixture
		want string
	}{
		"a standby runs it":             {staged("b", "bad"), waits},
		"it has been reverted":          {staged("b", "good"), goesOn},
		"the holder is never restarted": {staged("a", "bad"), goesOn},
		"no restart has begun":          {afterTheGap(), goesOn},
		"the rollout has just ended":    {afterTheGap().justFailed(fsm.KindRollout, "b"), waits},
		"the leader is new": {afterTheGap().
			with(func(w *operationFixture) { w.since = w.at.Add(-wrongVersionDelay) }), waits},
		"its restart has failed":       {staged("b", "bad").justFailed(fsm.KindRestart, "b"), goesOn},
		"another's restart has failed": {staged("b", "bad").justFailed(fsm.KindRestart, "c"), waits},
		"its manager is gone":          {staged("b", "bad").dead("b"), "wait: b is not alive"},
	} {
		if got := c.decide(); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// followChain moves all heads to the present.
func followChain(w *operationFixture) {
	for id := range w.peers {
		w.report(id, func(p *health.Peer) { p.Report.Head.Slot, p.Report.At = w.s.Lease.Last-1, w.at.UnixMilli() })
	}
}

func TestAnUnfitMemberIsNotRolledBackToAnUnknownOrCrashedVersion(t *testing.T) {
	for name, change := range map[string]func(*operationFixture){
		"unknown": func(w *operationFixture) { w.op.Roll.Before["c"] = fsm.Home{} },
		"crashed": func(w *operationFixture) {
			w.atVersion(fsm.EntryVersion)
			w.s.Homes["c"] = fsm.Home{Tag: "v2", Reported: fsm.NodeReport{Tag: "v2"}}
			earlier := &fsm.Roll{
				Members: []string{"c"}, Done: []string{"c"}, Upgrade: &fsm.Upgrade{Tag: "v1"},
				Before: map[string]fsm.Home{"c": w.s.Homes["c"]}, Crashed: map[string]string{"c": "signal 11"},
			}
			w.s.Operations = []fsm.Operation{{ID: 40, Kind: fsm.KindUpgrade, Outcome: fsm.Failed, Roll: earlier}}
		},
	} {
		w := rollingAt(fsm.KindUpgrade, fsm.StepSwitch, "c").ended("c", "").done("c").sick("c").with(change)
		want := "failed: c was done, but is no longer fit: is sick; not rolled back: the previous version of c "
		if got := w.later(planTimeout).decide(); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}
