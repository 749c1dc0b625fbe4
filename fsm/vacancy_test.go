package fsm

import "testing"

// atHandoffStep is a handoff from a, which holds slots 100..107, to b. Its id is 7.
func atHandoffStep(step string) func(testing.TB) *State {
	return func(t testing.TB) *State {
		s, _ := duringHandoff(t, step)
		return s
	}
}

func vacated(t testing.TB) *State {
	return must(t, leased(t), releaseOf(1, inc("a", 0), 103, block(103), ""))
}

func vacantHandoff(to string) StartOperation {
	return StartOperation{Name: KindHandoff, Handoff: &Handoff{To: to, When: "now"}, Deadline: 20_000, Vacant: true}
}

func grantHandoff(change func(*GrantHandoff)) GrantHandoff {
	c := GrantHandoff{Grant: grantOf(2, "b", inc("b", 0), 108, 112, ""), Operation: 7, Deadline: 60_000}
	if change != nil {
		change(&c)
	}
	return c
}

func startsOnB(s *State) bool {
	step := s.RunningOperations()[0].Current()
	return step.Name == StepStart && step.Assignee == "b" && s.Lease.Holder == "b" && s.Lease.First == 108 && s.Level == 6
}

var vacancyRules = []rule{
	{name: "a handoff of a released lease", on: vacated, do: vacantHandoff("b"),
		check: func(s *State) bool { return s.Level == 6 && s.RunningOperations()[0].Vacant }},
	{name: "back to the member that released it", on: vacated, do: vacantHandoff("a")},
	{name: "to the holder", on: leased, do: vacantHandoff("a"), want: ErrHandoff},
	{name: "granted at validate", on: atHandoffStep(StepValidate), do: grantHandoff(nil), check: startsOnB},
	{name: "granted at await", on: atHandoffStep(StepAwait), do: grantHandoff(nil), check: startsOnB},
	{name: "granted at stop", on: atHandoffStep(StepStop), do: grantHandoff(nil), check: startsOnB},
	{name: "within the holder's range", on: atHandoffStep(StepAwait), want: ErrRange,
		do: grantHandoff(func(c *GrantHandoff) { c.Grant.First = 107 })},
	{name: "to another member", on: atHandoffStep(StepAwait), want: ErrHandoff,
		do: grantHandoff(func(c *GrantHandoff) { c.Grant.Holder, c.Grant.Incarnation = "c", inc("c", 0) })},
	{name: "after the transfer", on: atHandoffStep(StepStart), want: ErrHandoff,
		do: grantHandoff(func(c *GrantHandoff) { c.Grant.Epoch = 3 })},
	{name: "without a handoff", on: leased, do: grantHandoff(nil), want: ErrOperation},
	{name: "after its cancellation", do: grantHandoff(nil), want: ErrEnded, on: func(t testing.TB) *State {
		return must(t, atHandoffStep(StepAwait)(t), FinishOperation{ID: 7, Outcome: Canceled})
	}},
}
