package mutation_test

const (
	provenChange    = "a change proves itself before it takes the last good node"
	lastingDecision = "a decision outlasts the list of operations"
)

var _ = register(mutant{
	name: "rolling: the last good node does not wait", guard: provenChange,
	file: "cluster/operations/rolling_stability.go", edits: []string{`if id == "" {`, `if id == "" || true {`},
	pkg: "cluster/operations", by: []string{"TestAChangeProvesItselfBeforeTheLastGoodNode"},
	world: "a version that crashes after three minutes reaches every node",
}, mutant{
	name: "rolling: goes on after a crash", guard: provenChange,
	file: "cluster/operations/rolling.go", edits: []string{"fault != \"\" {\n\t\treturn p.undo(fault)\n\t}\n\tif d,", "false {\n\t\treturn p.undo(fault)\n\t}\n\tif d,"},
	pkg: "cluster/operations", by: []string{"TestAChangeProvesItselfBeforeTheLastGoodNode"},
	world: "an upgrade reports success while its first node keeps crashing",
}, mutant{
	name: "rollout: repeats what damaged a node", guard: provenChange,
	file: "cluster/operations/rollout.go", edits: []string{"(harmedNode(o) ||", "(false && harmedNode(o) ||"},
	pkg: "cluster/operations", by: []string{"TestPlanRollout"},
	world: "each restore is followed by the rollout that made it necessary",
}, mutant{
	name: "operations: decisions leave with the list", guard: lastingDecision,
	file: "fsm/decisions.go", edits: []string{"s.Decisions = kept", "s.Decisions = nil"},
	pkg: "fsm", by: []string{"TestDecisionsOutlastTheListOfOperations", "TestTheBudgetOfRestoresOutlastsTheList"},
	world: "a canceled rollout comes back after a week of backups",
})

var _ = register(mutant{
	name: "rolling: the last good node waits for no window", guard: provenChange,
	file: "cluster/operations/rolling_trial.go", edits: []string{"return needed", "return needed && false"},
	pkg: "cluster/operations", by: []string{"TestAChangedNodeSignsAWindowBeforeTheLastGoodNode"},
	world: "a version that crashes when it produces reaches every node",
})
