package mutation_test

// plantedRegression is the guard of mutants that leave each rule intact, but disconnect it from the running product.
// Only tests of CI's fast tier may be named here, so that such a change cannot pass CI.
const plantedRegression = "regressions that the fast tier must catch"

var _ = register(
	mutant{
		name: "regression: the manager's gate does not wait", guard: plantedRegression,
		file: "node/local/node.go", edits: []string{"Patience: leaseWaitTimeout,", ""},
		pkg: "node/local", by: []string{"TestTheGateWaitsForAnExtension"},
		world: "each election and each late extension costs slots [L4]",
	},
	mutant{
		name: "regression: the manager's cluster does not insist", guard: plantedRegression,
		file: "manager/manager.go",
		edits: []string{
			"m.control.SetCluster(m.cluster)", "m.control.SetCluster(onlyProposing{m.cluster})",
			"type manager struct {", `type onlyProposing struct{ *cluster.Cluster }

func (c onlyProposing) Insist(ctx context.Context, cmd fsm.Command, _ time.Duration) error {
	return control.Propose(ctx, c.Cluster, cmd, "")
}

type manager struct {`,
		},
		pkg: "test/drills", by: []string{"TestLeaderDiskHangs"},
		world: "a leader whose disk hangs is not replaced in time, which costs slots [L15]",
	},
	mutant{
		name: "regression: the reserve is stuck at its maximum", guard: plantedRegression,
		file:  "cluster/control/lease_extend.go",
		edits: []string{"len(successors(s, peers, at)) > 0,", "false,"},
		pkg:   "test/sim", by: []string{"TestWhatAFaultCosts"},
		world: "the death of a holder costs 5 slots instead of 2 [L12]",
	},
	mutant{
		name: "regression: the leader stays the holder", guard: plantedRegression,
		file: "cluster/control/controller_manager.go", edits: []string{"start(&placementLeader{Manager: m})", ""},
		pkg: "test/sim", by: []string{"TestWhatAFaultCosts"},
		world: "the death of a holder needs an election, and costs 3 or 4 slots [L14]",
	},
	mutant{
		name: "regression: a handoff does not wait for the last block", guard: plantedRegression,
		file: "cluster/control/production.go", edits: []string{"return granted.Add(slotTime)", "return granted"},
		pkg: "cluster/control", by: []string{"TestResumeWaitsForTheLastBlock"},
		world: "a handoff over a slow link orphans a block [L2]",
	},
)
