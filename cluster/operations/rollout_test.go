package operations

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"roundtable/cluster/control"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

func TestPlanRollout(t *testing.T) {
	offering := func(s *fsm.State, ids ...string) {
		s.Homes = map[string]fsm.Home{}
		for _, id := range ids {
			s.Homes[id] = fsm.Home{Reported: fsm.NodeReport{Config: "old", OfferedConfig: "new", Auto: true}}
		}
	}
	home := func(s *fsm.State, id string, change func(*fsm.Home)) {
		h := s.Homes[id]
		change(&h)
		s.Homes[id] = h
	}
	before := func(outcome fsm.Outcome, config string, ago time.Duration) func(*fsm.State, map[string]health.Peer) {
		return func(s *fsm.State, _ map[string]health.Peer) {
			s.Operations = []fsm.Operation{{
				Kind: fsm.KindRollout, Roll: &fsm.Roll{Configs: map[string]string{"b": config}}, Outcome: outcome, Ended: testNow.Add(-ago).UnixMilli(),
			}}
		}
	}
	failedBy := func(cause fsm.Cause) func(*fsm.State, map[string]health.Peer) {
		return func(s *fsm.State, p map[string]health.Peer) {
			before(fsm.Failed, "new", time.Hour)(s, p)
			s.Operations[0].Steps = []fsm.Step{{Name: fsm.StepRestart, Assignments: []fsm.Assignment{{Member: "b", Cause: cause}}}}
		}
	}
	for name, c := range map[string]struct {
		change func(*fsm.State, map[string]health.Peer)
		want   string
	}{
		"all that offer":      {nil, "b c"},
		"not who is gone":     {func(_ *fsm.State, p map[string]health.Peer) { p["b"] = health.Peer{} }, "c"},
		"not who was removed": {func(s *fsm.State, _ map[string]health.Peer) { delete(s.Members, "b") }, "c"},
		"not by hand": {func(s *fsm.State, _ map[string]health.Peer) {
			home(s, "b", func(h *fsm.Home) { h.Reported.Auto = false })
		}, "c"},
		"not what was refused": {func(s *fsm.State, _ map[string]health.Peer) {
			home(s, "b", func(h *fsm.Home) { h.RefusedConfig = "new" })
		}, ""}, // nor by other members while the failed one is still on disk
		"nor while it runs there": {func(s *fsm.State, p map[string]health.Peer) {
			home(s, "b", func(h *fsm.Home) { h.RefusedConfig, h.Reported.Config, h.Reported.OfferedConfig = "other", "other", "" })
			p["b"] = health.Peer{}
		}, ""},
		"another one, though": {func(s *fsm.State, _ map[string]health.Peer) {
			home(s, "b", func(h *fsm.Home) { h.RefusedConfig = "newer" })
		}, "b c"},
		"not what it runs": {func(s *fsm.State, _ map[string]health.Peer) {
			home(s, "b", func(h *fsm.Home) { h.Reported.Config = "new" })
		}, "c"},
		"not what is not with the present overlay": {func(s *fsm.State, _ map[string]health.Peer) {
			s.Cluster.OverlayRevision = 9
			home(s, "c", func(h *fsm.Home) { h.Reported.OverlayRevision = 9 })
		}, "c"},
		"nobody after damage":          {failedBy(fsm.CauseDamaged), ""},
		"nobody after a crash":         {failedBy(fsm.CauseCrashed), ""},
		"all after a harmless failure": {failedBy(fsm.CauseGivenUp), "b c"},
		"not what was canceled long ago": {func(s *fsm.State, p map[string]health.Peer) {
			before(fsm.Canceled, "new", time.Hour)(s, p)
			s.Operations, s.Decisions = nil, s.Operations
		}, "c"},
		"not what was canceled":    {before(fsm.Canceled, "new", time.Hour), "c"},
		"not what has just failed": {before(fsm.Failed, "new", 9*time.Second), "c"},
		"nor what was just done":   {before(fsm.Done, "new", 9*time.Second), "c"},
		"but later":                {before(fsm.Expired, "new", 11*time.Second), "b c"},
		"later still after a second failure": {func(s *fsm.State, p map[string]health.Peer) {
			before(fsm.Failed, "new", 19*time.Second)(s, p)
			s.Operations = append(s.Operations, s.Operations[0])
		}, "c"},
		"a cancel ends with its overlay": {func(s *fsm.State, p map[string]health.Peer) {
			before(fsm.Canceled, "new", time.Second)(s, p)
			s.Cluster.OverlayRevision = 9
			home(s, "b", func(h *fsm.Home) { h.Reported.OverlayRevision = 9 })
		}, "b"},
		"and what is another one": {before(fsm.Canceled, "other", time.Minute), "b c"},
		"not in maintenance":      {func(s *fsm.State, _ map[string]health.Peer) { s.Cluster.Maintenance = true }, ""},
		"not while others work": {func(s *fsm.State, _ map[string]health.Peer) {
			s.Operations = []fsm.Operation{{Kind: fsm.KindHandoff, Handoff: &fsm.Handoff{}, Outcome: fsm.Running, Steps: []fsm.Step{{Name: fsm.StepAwait}}}}
		}, ""},
		"one that only waits is no matter": {func(s *fsm.State, _ map[string]health.Peer) {
			s.Operations = []fsm.Operation{{Kind: fsm.KindUpgrade, Roll: &fsm.Roll{}, Outcome: fsm.Running, Steps: []fsm.Step{{Name: fsm.StepTrigger}}}}
		}, "b c"},
	} {
		s, peers := world()
		offering(s, "b", "c")
		if c.change != nil {
			c.change(s, peers)
		}
		var got []string
		for _, id := range []string{"a", "b", "c"} {
			if planRollout(s, peers, testNow)[id] == "new" {
				got = append(got, id)
			}
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: %v, want %s", name, got, c.want)
		}
	}
}

func TestADiscardedOverlayRepeatsNoCrashedOrCanceledRollout(t *testing.T) {
	const overlaid = 30
	for name, c := range map[string]struct {
		discarded uint64
		want      string
	}{
		"the overlay was discarded":       {overlaid, RolloutFailed},
		"an operator changed the overlay": {0, RolloutDue},
	} {
		s, peers := world()
		s.Cluster.OverlayRevision = overlaid
		unchanged := fsm.Home{Config: "old", Reported: fsm.NodeReport{Config: "old", OverlayRevision: overlaid}}
		s.Homes = map[string]fsm.Home{"a": unchanged, "c": unchanged, "b": {
			RefusedConfig: "bad with overlay", Reported: fsm.NodeReport{Config: "old", OfferedConfig: "bad", Auto: true, OverlayRevision: overlaid},
		}}
		crashed := func(id uint64, config string) fsm.Operation {
			return fsm.Operation{ID: id, Kind: fsm.KindRollout, Outcome: fsm.Failed, Roll: &fsm.Roll{
				Configs: map[string]string{"b": config}, Crashed: map[string]string{"b": "signal 6"},
			}}
		}
		second := crashed(20, "bad with overlay")
		second.Roll.OverlayRevision, second.Roll.Discarded = 15, c.discarded
		canceled := crashed(10, "bad")
		canceled.Outcome, canceled.Roll.Crashed = fsm.Canceled, nil
		for _, first := range []fsm.Operation{crashed(10, "bad"), canceled} {
			s.Operations = []fsm.Operation{first, second}
			if got := StatusOfRollout(s, peers, testNow); got.State != c.want {
				t.Errorf("%s after a %s rollout: got %+v, want the state %q", name, first.Outcome, got, c.want)
			}
		}
	}
}

// TestRolloutAfter: a generator that writes the current time into a configuration must not keep the nodes restarting.
func TestRolloutAfter(t *testing.T) {
	many := func(count int, every time.Duration, change func(*fsm.Operation)) *fsm.State {
		s, _ := world()
		s.Homes = map[string]fsm.Home{"b": {Reported: fsm.NodeReport{Config: "old", OfferedConfig: "new", Auto: true}}}
		for i := range count {
			o := fsm.Operation{
				Kind: fsm.KindRollout, Roll: &fsm.Roll{Configs: map[string]string{"b": fmt.Sprint(i)}, Done: []string{"b"}}, Outcome: fsm.Done,
				Ended: testNow.Add(-time.Duration(count-i) * every).UnixMilli(),
			}
			change(&o)
			s.Operations = append(s.Operations, o)
		}
		return s
	}
	for name, c := range map[string]struct {
		s    *fsm.State
		rest time.Duration // remaining pause; 0: none
	}{
		"an operator at work": {many(maxHourlyRollouts-1, time.Minute, func(*fsm.Operation) {}), 0},
		"again and again": {many(maxHourlyRollouts, time.Minute, func(*fsm.Operation) {}),
			rolloutCooldown - time.Minute},
		"again after ten minutes": {many(maxHourlyRollouts, rolloutCooldown, func(*fsm.Operation) {}), 0},
		"now and then":            {many(maxHourlyRollouts, 21*time.Minute, func(*fsm.Operation) {}), 0},
		"they were asked for": {many(maxHourlyRollouts, time.Minute, func(o *fsm.Operation) { o.Actor = "alice" }),
			0},
		"they did not come to it": {many(maxHourlyRollouts, time.Minute, func(o *fsm.Operation) { o.Roll.Done = nil }),
			0},
	} {
		rest := max(RolloutAfter(c.s, "b").Sub(testNow), 0)
		if rest != c.rest {
			t.Errorf("%s: %s, want %s", name, rest, c.rest)
		}
		_, peers := world()
		if got := planRollout(c.s, peers, testNow)["b"] == "new"; got != (c.rest == 0) {
			t.Errorf("%s: rolled out %v", name, got)
		}
	}
}

func TestRunsWrong(t *testing.T) {
	for _, c := range []struct {
		want fsm.Home
		runs fsm.NodeReport
		is   bool
	}{
		{fsm.Home{}, fsm.NodeReport{Tag: "v1", Config: "c1"}, false},
		{fsm.Home{Tag: "v1"}, fsm.NodeReport{Tag: "v1"}, false},
		{fsm.Home{Tag: "v1"}, fsm.NodeReport{Tag: "v2"}, true},
		{fsm.Home{Config: "c1"}, fsm.NodeReport{Config: "c2"}, false}, // an operator started it with another one
		{fsm.Home{Config: "c1", RefusedConfig: "c2"}, fsm.NodeReport{Config: "c2"}, true},
		{fsm.Home{Config: "c1", RefusedConfig: "c2"}, fsm.NodeReport{Config: "c3"}, false},
		{fsm.Home{RefusedConfig: "c2"}, fsm.NodeReport{Config: "c2"}, false}, // no other configuration is known
	} {
		if got := runsWrong(c.want, c.runs); got != c.is {
			t.Errorf("%+v, %+v: %v", c.want, c.runs, got)
		}
	}
}

// TestRefusals: an impossible request is refused before anything changes, with the reason and a hint.
func TestRefusals(t *testing.T) {
	restart := func(member string) func(*machine) error {
		return func(m *machine) error {
			_, err := m.Restart(t.Context(), member, RequestOptions{})
			return err
		}
	}
	upgrade := func(u fsm.Upgrade, members ...string) func(*machine) error {
		return func(m *machine) error { _, err := m.Upgrade(t.Context(), u, members, RequestOptions{}); return err }
	}
	rollout := func(m *machine) error { _, err := m.Rollout(t.Context(), RequestOptions{}); return err }
	dead := func(id string) func(*fsm.State, map[string]health.Peer) {
		return func(_ *fsm.State, p map[string]health.Peer) { p[id] = health.Peer{} }
	}
	alone := func(_ *fsm.State, p map[string]health.Peer) {
		for _, id := range []string{"b", "c"} {
			peer := p[id]
			peer.Report.Fit = false
			p[id] = peer
		}
	}
	for name, c := range map[string]struct {
		change func(*fsm.State, map[string]health.Peer)
		ask    func(*machine) error
		rule   *fsm.Refusal
		text   string
	}{
		"all":                 {nil, restart(""), nil, ""},
		"one":                 {nil, restart("b"), nil, ""},
		"one is dead":         {dead("c"), restart(""), ErrRestart, "not alive: c"},
		"another one is dead": {dead("c"), restart("b"), nil, ""},
		"nobody else is fit":  {alone, restart(""), ErrRestart, "no standby could take over from a: b: its node is not fit; c"},
		"there is nobody else": {func(s *fsm.State, _ map[string]health.Peer) {
			delete(s.Members, "b")
			delete(s.Members, "c")
		}, restart(""), ErrDowntime, "your slots are missed while a is unavailable"},
		"nor for the holder":        {alone, restart("a"), ErrRestart, "no standby could take over from a"},
		"a standby that is not fit": {alone, restart("b"), nil, ""},
		"nobody produces":           {func(s *fsm.State, _ map[string]health.Peer) { s.Lease.Released = true }, restart("b"), ErrRestart, "nobody holds the lease"},
		"another node produces": {func(s *fsm.State, _ map[string]health.Peer) {
			s.Lease.Released, s.Yielded = true, &fsm.Yielded{From: s.Lease.Last + 1}
		}, restart(""), nil, ""},
		"the holder is dead": {dead("a"), restart("b"), ErrRestart, "the holder a is not alive"},
		"nobody knows it":    {nil, restart("x"), fsm.ErrMember, `"x"`},
		"a witness": {func(s *fsm.State, _ map[string]health.Peer) {
			m := s.Members["c"]
			m.Witness = true
			s.Members["c"] = m
		}, restart("c"), fsm.ErrMember, "witness"},
		"an upgrade":                 {nil, upgrade(fsm.Upgrade{Tag: "v2"}), nil, ""},
		"one is dead for an upgrade": {dead("c"), upgrade(fsm.Upgrade{Tag: "v2"}), ErrUpgrade, "not alive: c"},
		"a hard fork":                {nil, upgrade(fsm.Upgrade{Tag: "v2", HardFork: true, AtBlock: 1000}), nil, ""},
		"a hard fork too soon":       {nil, upgrade(fsm.Upgrade{Tag: "v2", HardFork: true, AtBlock: 70}), ErrUpgrade, "the hard fork at block 70 is too close or has passed: the head is block 50"},
		"a hard fork of some":        {nil, upgrade(fsm.Upgrade{Tag: "v2", HardFork: true, AtBlock: 1000}, "a"), ErrUpgrade, "all members"},
		"nothing to roll out":        {nil, rollout, ErrRollout, "no member has a pending configuration"},
		"a rejected configuration": {func(_ *fsm.State, p map[string]health.Peer) {
			b := p["b"]
			b.Report.Problems = health.NodeConfigInvalid
			p["b"] = b
		}, rollout, ErrRollout, "the configuration of b has a problem"},
		"what was refused, by hand": {func(s *fsm.State, _ map[string]health.Peer) {
			s.Homes = map[string]fsm.Home{"b": {RefusedConfig: "n", Reported: fsm.NodeReport{Config: "o", OfferedConfig: "n"}}}
		}, rollout, nil, ""},
		"a rollout to one that is dead": {func(s *fsm.State, p map[string]health.Peer) {
			s.Homes = map[string]fsm.Home{"b": {Reported: fsm.NodeReport{Config: "o", OfferedConfig: "n"}}}
			p["b"] = health.Peer{}
		}, rollout, ErrRollout, "not alive: b"},
	} {
		s, peers := world()
		if c.change != nil {
			c.change(s, peers)
		}
		g := newGroup(s, peers)
		err := c.ask(newMachine(t, g, "a", incA))
		switch {
		case c.rule == nil && err != nil, c.rule != nil && (!errors.Is(err, c.rule) || !strings.Contains(err.Error(), c.text)):
			t.Errorf("%s: %v", name, err)
		case c.rule == nil && len(g.State.RunningOperations()) != 1, c.rule != nil && len(g.State.Operations) != 0:
			t.Errorf("%s: %+v", name, g.State.Operations)
		}
	}
}

// TestCancelOfARollingOperation: at once if no node is stopped, otherwise after the current member, and never at the
// block of a hard fork.
func TestCancelOfARollingOperation(t *testing.T) {
	forkAt1000 := func(w *operationFixture) { w.op.Roll.Upgrade.HardFork, w.op.Roll.Upgrade.AtBlock = true, 1000 }
	for _, c := range []struct {
		w    *operationFixture
		want fsm.Outcome
		err  *fsm.Refusal
	}{
		{rollingAt(fsm.KindUpgrade, fsm.StepTrigger, "a", "b", "c"), fsm.Canceled, nil},
		{rollingAt(fsm.KindRestart, fsm.StepHandOver).done("c", "b"), fsm.Canceled, nil},
		{rollingAt(fsm.KindRestart, fsm.StepRestart, "b").done("c"), fsm.Running, nil},
		{rollingAt(fsm.KindUpgrade, fsm.StepArm, "a", "b", "c"), fsm.Running, ErrLate},
		{rollingAt(fsm.KindUpgrade, fsm.StepHandOver).done("c", "b").with(func(w *operationFixture) { w.op.Roll.Fault = "x" }), fsm.Canceled, nil},
		{rollingAt(fsm.KindUpgrade, fsm.StepUndo, "b").with(func(w *operationFixture) { w.op.Roll.Fault = "x" }), fsm.Running, nil},
		{rollingAt(fsm.KindUpgrade, fsm.StepFork, "a", "b", "c").head(900).with(forkAt1000), fsm.Canceled, nil},
		{rollingAt(fsm.KindUpgrade, fsm.StepFork, "a", "b", "c").head(990).with(forkAt1000), fsm.Running, ErrLate},
	} {
		c.w.s.Operations = append(c.w.s.Operations, c.w.op)
		g := newGroup(c.w.s, c.w.peers)
		m := newMachine(t, g, "a", incA)
		for range 2 { // a repeat is no error
			_, err := m.Cancel(t.Context(), rolledID, "")
			if c.err == nil && err != nil || c.err != nil && !errors.Is(err, c.err) {
				t.Errorf("at %s: %v", c.w.now().Name, err)
			}
		}
		o, _ := g.State.Operation(rolledID)
		if o.Outcome != c.want || o.Outcome == fsm.Canceled && o.Reason != canceledText(g.State, o) {
			t.Errorf("at %s: %s: %s", c.w.now().Name, o.Outcome, o.Reason)
		}
		if o.Outcome == fsm.Running && c.err == nil && !o.Roll.Cancel {
			t.Errorf("at %s: it is not noted", c.w.now().Name)
		}
	}
}

// TestWhoIsWorkedOn: a member whose node an operation works on is not chosen, planned or not, unless there is no other.
func TestWhoIsWorkedOn(t *testing.T) {
	lease := func(w *operationFixture, change ...func(*operationFixture)) string {
		for _, f := range change {
			f(w)
		}
		w.s.Operations = append(w.s.Operations, w.op)
		w.s.Lease.Released = true
		grant, reason := control.PlanGrant(w.s, w.peers, 110, testNow)
		if grant == nil {
			return reason
		}
		return grant.Holder
	}
	sick := func(ids ...string) func(*operationFixture) {
		return func(w *operationFixture) {
			for _, id := range ids {
				w.sick(id)
			}
		}
	}
	at := func(num uint32) func(*operationFixture) {
		return func(w *operationFixture) {
			w.head(num)
			w.op.Roll.Upgrade.HardFork, w.op.Roll.Upgrade.AtBlock = true, 1000
		}
	}
	ago := func(id string, d time.Duration) func(*operationFixture) {
		return func(w *operationFixture) {
			for i, part := range w.now().Assignments {
				if part.Member == id {
					w.now().Assignments[i].Ended = w.at.Add(-d).UnixMilli()
				}
			}
		}
	}
	work := func() *operationFixture { return rollingAt(fsm.KindRestart, fsm.StepRestart, "b") }
	fork := func() *operationFixture { return rollingAt(fsm.KindUpgrade, fsm.StepFork, "a", "b", "c") }
	const waits = "production waits until all nodes have passed the hard fork of operation 50"
	for _, c := range []struct{ got, want string }{
		{lease(work()), "c"},
		{lease(work(), sick("a", "c")), "b"},
		{lease(work().ended("b", ""), sick("a", "c")), "b"},
		{lease(work(), sick("a", "b", "c")), "no fit candidate: b: its node is being restarted: restart 50; c is sick; a is sick"},
		{lease(fork(), at(999)), "b"},
		{lease(fork(), at(1000)), waits},
		{lease(fork().ended("c", ""), at(999)), waits},
		{lease(fork(), at(999), func(w *operationFixture) { w.s.LastBlock.Num = 1000 }), waits}, // the holder signed it, but no report shows it yet
		{lease(fork(), at(999), func(w *operationFixture) { w.s.After.Num = 1000 }), waits},     // its successor signed nothing
		{lease(fork(), at(999), func(w *operationFixture) { w.s.LastBlock.Num = 999 }), "b"},
		{lease(fork().done("c").ended("c", ""), at(1000), ago("c", 30*time.Second)), waits},
		{lease(fork().done("c").ended("c", ""), at(1000), ago("c", 30*time.Second+time.Second)), "c"},
		{lease(fork().done("c").ended("c", ""), at(1000), ago("c", 30*time.Second+time.Second), sick("c")), "no fit candidate: c is sick"},
		{lease(fork().ended("c", "exit"), at(1000), ago("c", time.Hour)), waits},
	} {
		if c.got != c.want {
			t.Errorf("want %q, got %q", c.want, c.got)
		}
	}
	w := work()
	w.s.Operations = append(w.s.Operations, w.op)
	for _, planned := range []bool{false, true} {
		if got := control.Unfit(w.s, "b", w.peers["b"], 101, testNow, planned); got != "its node is being restarted: restart 50" {
			t.Errorf("planned %v: %q", planned, got)
		}
	}
}
