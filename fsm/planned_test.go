package fsm

import "testing"

// withPlannedHandoff is leased with a handoff to b that is due at second 20.
func withPlannedHandoff(t testing.TB) *State { return must(t, leased(t), planHandoff("b")) }

func planHandoff(to string) PlanHandoff {
	return PlanHandoff{PlannedHandoff{To: to, When: "safe", At: 20_000}}
}

func fireHandoff(to string) FireHandoff {
	return FireHandoff{ID: "handoff-7", Start: &StartOperation{Name: KindHandoff, Handoff: &Handoff{To: to, When: "safe"}, Deadline: 25_000}}
}

var plannedRules = []rule{
	{name: "put", on: leased, do: planHandoff("b"), check: func(s *State) bool {
		return s.Handoffs["handoff-7"] == PlannedHandoff{To: "b", When: "safe", At: 20_000, By: "a"} && len(s.Operations) == 0 && history(s).Text == "handoff to b at 1970-01-01 00:00:20 UTC"
	}},
	{name: "put, to the best", on: leased, do: planHandoff(""), check: func(s *State) bool { return len(s.Handoffs) == 1 }},
	{name: "put, to a stranger", on: leased, do: planHandoff("x"), want: ErrMember},
	{name: "put, to a witness", on: leased, do: planHandoff("w"), want: ErrHolder},
	{name: "put, too late", on: leased, do: PlanHandoff{PlannedHandoff{When: "now", At: 7000}}, want: ErrPlan},
	{name: "put, some time", on: leased, do: PlanHandoff{PlannedHandoff{When: "soon", At: 20_000}}, want: ErrHandoff},
	{name: "put, once too often", on: then(leased, func(t testing.TB, s *State) *State {
		for range maxHandoffs {
			s = must(t, s, PlanHandoff{PlannedHandoff{When: "now", At: 99_000}})
		}
		return s
	}), do: PlanHandoff{PlannedHandoff{When: "now", At: 99_000}}, want: ErrPlan},
	{name: "another plan of that name", on: then(withVersions, with(PlanHandoff{PlannedHandoff{When: "now", At: 99_000}})), do: PutPlan{planned(func(p *Plan) { p.ID = "handoff-10" })}, want: ErrPlan},
	{name: "removed", on: withPlannedHandoff, do: RemovePlan{"handoff-7"}, check: func(s *State) bool { return s.Handoffs == nil && history(s).Kind == "plan.removed" }},
	{name: "it blocks nothing", on: withPlannedHandoff, do: StartOperation{Name: KindHandoff, Handoff: &Handoff{To: "c", When: "now"}, Deadline: 9000}, check: func(s *State) bool { return len(s.Handoffs) == 1 }},

	{name: "fire", on: withPlannedHandoff, at: 20_000, do: fireHandoff("b"), check: func(s *State) bool {
		return s.Handoffs == nil && len(s.RunningOperations()) == 1 && s.Operations[0].Handoff.To == "b" && s.Operations[0].ID == 8
	}},
	{name: "fire too early", on: withPlannedHandoff, at: 19_999, do: fireHandoff("b"), want: ErrPlan},
	{name: "fire to another", on: withPlannedHandoff, at: 20_000, do: fireHandoff("c"), want: ErrPlan},
	{name: "fire, removed", on: then(withPlannedHandoff, with(RemovePlan{"handoff-7"})), at: 20_000, do: fireHandoff("b"), want: ErrNoPlan},
	{name: "fire during another", on: then(withPlannedHandoff, with(StartOperation{Name: KindHandoff, Handoff: &Handoff{To: "c", When: "now"}, Deadline: 9000})), at: 20_000, do: fireHandoff("b"), want: ErrBusy},
	{name: "fire and skip", on: withPlannedHandoff, at: 20_000, do: change(fireHandoff("b"), func(c *FireHandoff) { c.Skip = "x" }), want: ErrPlan},
	{name: "skip", on: withPlannedHandoff, at: 20_000, do: FireHandoff{ID: "handoff-7", Skip: "nobody led"}, check: func(s *State) bool {
		return s.Handoffs == nil && len(s.Operations) == 0 && history(s).Kind == "plan.skipped" && history(s).Text == "nobody led"
	}},
}

// TestAPlannedHandoffFiresOnce: several members believe that they lead.
func TestAPlannedHandoffFiresOnce(t *testing.T) {
	s := withPlannedHandoff(t)
	s, r := s.Apply(Entry{Index: 8, At: 20_000, By: "a", Command: fireHandoff("b")})
	if r.Err != nil {
		t.Fatal(r.Err)
	}
	s = must(t, s, FinishOperation{ID: 8, Step: StepValidate, Outcome: Failed})
	if _, r := s.Apply(Entry{Index: 10, At: 20_000, By: "c", Command: fireHandoff("b")}); refusal(r) == nil || refusal(r).Rule != ErrNoPlan.Rule {
		t.Errorf("it fired again: %v", r.Err)
	}
}

// TestNothingIsWrittenThatAMemberCannotRead: one member of the cluster runs an older program.
func TestNothingIsWrittenThatAMemberCannotRead(t *testing.T) {
	old := member("b", 1)
	old.EntryVersion = 4
	s := must(t, leased(t), PutMember{old})
	for kind, k := range kinds {
		c, err := k.decode([]byte("{}"))
		if err != nil {
			t.Fatal(err)
		}
		if err := s.CheckAllCanDecode(c); (err != nil) != (k.since > 4) {
			t.Errorf("%s, of version %d: %v", kind, k.since, err)
		}
	}
	for _, c := range []Command{
		PatchCluster{Maintenance: ptr(true), Until: 1}, SetMember{ID: "b", Maintenance: ptr(true), Until: 1}, PutWindow{Window{Slots: "s"}}, PutMember{Member{Until: 1}}, SetCluster{Cluster{MaintenanceUntil: 1}},
	} {
		if s.CheckAllCanDecode(c) == nil {
			t.Errorf("%s is written, with a field that b does not know", c.Kind())
		}
		if err := withPlannedHandoff(t).CheckAllCanDecode(c); err != nil {
			t.Errorf("all members know it: %v", err)
		}
	}
}
