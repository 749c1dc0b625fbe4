package mutation_test

// historyMutants remove what keeps plans from firing twice and the history from telling what did not happen.
var historyMutants = []mutant{
	{
		name: "fire: a planned handoff stays planned", guard: firesOnce, file: "fsm/planned.go",
		edits: []string{"\ts.Handoffs = without(s.Handoffs, c.ID)\n", ""},
		pkg:   "fsm", by: []string{"TestAPlannedHandoffFiresOnce", "TestRules"},
		world: "each look of the leader hands production over once more, for three minutes",
	},
	{
		name: "end: of a maintenance that was prolonged", guard: toldOnce, file: "fsm/maintenance.go",
		edits: []string{"case c.Until == 0 || c.Until != until:", "case c.Until == 0 || until == 0:"},
		pkg:   "fsm", by: []string{"TestRules"},
		world: "an operator who needs more time is overruled: production moves to a node that is being worked on",
	},
	{
		name: "a window that is counted again counts twice", guard: toldOnce, file: "fsm/round.go",
		edits: []string{"	if before.Slots == \"\" {\n		before = Window{}", "	if true {\n		before = Window{}"},
		pkg:   "fsm", by: []string{"TestHoursAreTheSumOfTheirWindows"},
		world: "more slots are said to be missed last night than there were",
	},
	{
		name: "an incident is told by everybody who knows of it", guard: toldOnce, file: "fsm/incident.go",
		edits: []string{"case c.Joins == 0 && last.Kind == c.Name &&", "case false &&"},
		pkg:   "fsm", by: []string{"TestRules"},
		world: "after a change of leaders the same outage stands in the history again",
	},
}

const incidentsStay = "routine lines evict no incident"

var _ = register(
	mutant{
		name: "history: the oldest line is dropped whatever it is", guard: incidentsStay, file: "fsm/retention.go",
		edits: []string{"case classOf(history[n-1]) == classRoutine:", "case true:"},
		pkg:   "fsm", by: []string{"TestFloodsEvictNoIncident"},
		world: "171 operations erase the alarm about a doubled block",
	},
	mutant{
		name: "history: a flood of alarms evicts those of another kind", guard: incidentsStay, file: "fsm/retention.go",
		edits: []string{"return perKind[r.lines[i].Kind] == most", "return most > 0"},
		pkg:   "fsm", by: []string{"TestFloodsEvictNoIncident"},
		world: "refused joins hide the alarm about a node that cannot start",
	},
	mutant{
		name: "history: a failover loses its end", guard: incidentsStay, file: "fsm/retention.go",
		edits: []string{"\t\tr.keepLossAndReturn(i, r.details[i].Lost)\n", ""},
		pkg:   "fsm", by: []string{"TestFloodsEvictNoIncident"},
		world: "the incident no longer says that the lost member came back",
	},
	mutant{
		name: "history: details and old lines beside an older program", guard: allRead, file: "fsm/event.go",
		edits: []string{"if s.Level < detailsVersion {", "if false {"},
		pkg:   "fsm", by: []string{"TestNothingIsRetainedBelowVersion6", "TestEveryVersionStaysReadable"},
		world: "replicas differ during an upgrade, and the older members cannot read a snapshot",
	},
)
