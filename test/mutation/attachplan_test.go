package mutation_test

const (
	whoProduces = "attach reads from evidence who produces"
	beforeStop  = "attach checks before the old node stops"
)

// planMutant removes a guard of attach's plan.
func planMutant(name, guard, file, old, mutated, test, world string) mutant {
	return mutant{
		name: name, guard: guard, file: "node/attach/" + file, edits: []string{old, mutated},
		pkg: "node/attach", by: []string{test}, world: world,
	}
}

var _ = register(
	planMutant("any key makes a producer", whoProduces, "role.go", "case with == 0:", "case false:",
		"TestStandbyWithASpareKey", "the cluster takes over from a standby with a spare key, beside the real producer"),
	planMutant("a silent producer API counts as not paused", whoProduces, "role.go",
		"case e.paused == unknown:", "case false:",
		"TestSilentProducerAPI", "the cluster takes over from a paused standby, beside the real producer"),
	planMutant("the pause flag is read at the chain API", whoProduces, "addresses.go", `find("producer_ro")`, `find("chain_ro")`,
		"TestProducerAPIOnItsOwnAddress", "a standby with a split API is never seen to be paused"),
	planMutant("an edited config.ini is trusted", whoProduces, "role.go", "case e.edited:", "case false:",
		"TestWhoProduces", "a standby whose file already has the live key is taken for the producer"),
	planMutant("a node out of sync is trusted", whoProduces, "role.go", "case !e.inSync:", "case false:",
		"TestWhoProduces", "an outdated schedule makes a former producer the producer"),
	planMutant("a schedule change is ignored", whoProduces, "role.go", "case with > 0 && without > 0:", "case false:",
		"TestWhoProduces", "during a failover by regproducer, the cluster signs beside the other host"),
	planMutant("another node's block is ignored", whoProduces, "role.go", "case e.signedHere == no:", "case false:",
		"TestWhoProduces", "the cluster takes over although the log shows a second signer"),
	planMutant("the plan never gets stale", whoProduces, "plan.go", "paused != p.evidence.paused {", "paused != paused {",
		"TestRecheck", "after a failover by hand during the prompt, the cluster signs beside the new producer"),
	planMutant("keys are not compared with the schedule", beforeStop, "keys.go",
		"if !hasKey(e.Producer, keys) {", "if false {",
		"TestKeysAreCheckedAgainstEverySchedule", "the old node is stopped for a member that cannot sign"),
	planMutant("finalizer keys are not compared", beforeStop, "keys.go",
		"if slices.Contains(p.finalizers,", "if false && slices.Contains(p.finalizers,",
		"TestVerifyAgainstTheCluster", "the producer is stopped for a node that the cluster refuses"),
	planMutant("options for one start are kept", beforeStop, "template.go",
		"case slices.Contains(oneTimeOptions, s.Key):", "case false:",
		"TestOptionsForOneStartAreLeftOut", "the new node is configured to delete or replay the chain"),
	planMutant("the trial run uses the live folders", beforeStop, "rehearsalconfig.go",
		`s.Value = "trial-" + s.Key`, `_ = s.Key`,
		"TestRehearsalTouchesNothingLive", "a second nodeos opens the running node's state"),
	planMutant("each folder is a mount of its own", beforeStop, "service.go", "all = append(all, parent)", "_ = parent",
		"TestRenamesStayOnOneMount", "nodeos stops at its first stride, long after attach"),
)
