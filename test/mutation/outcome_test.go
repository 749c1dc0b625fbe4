package mutation_test

// The rules that judge production by the chain, and members by what they do.
const (
	byOutcome   = "a holder whose blocks are lost gives way [L18]"
	keepsFinal  = "no lease without our final blocks [L17]"
	ordinaryDay = "an ordinary day costs nothing"
	takesTurns  = "the sides of a recovery take turns"
	byDeeds     = "members are judged by what they do"
)

// caughtIn is a mutant that one test of a package must notice.
func caughtIn(pkg, test, guard, name, file, old, changed, world string) mutant {
	return mutant{name: name, guard: guard, file: file, edits: []string{old, changed}, pkg: pkg, by: []string{test}, world: world}
}

var _ = register(
	inControl(byOutcome, "holder: ignores a damaged window", "lease_lost_blocks.go",
		"if total <= health.ToleratedLoss {", "if true {", "TestPlanGiveWay", "it loses blocks in every round, beside fit standbys"),
	inControl(byOutcome, "holder: gives way to a member that did no better", "lease_lost_blocks.go",
		"lost[id] < lost", "lost[id] <= lost", "TestPlanGiveWay", "a shared fault moves the lease in every round"),
	inControl(byOutcome, "holder: believes one standby", "lease_lost_blocks.go",
		"len(missing) < 2 &&", "len(missing) < 1 &&", "TestPlanUndelivered", "a standby that gets no blocks takes over"),
	caughtIn("test/sim", "TestAHolderGivesWayWithinItsWindow", byOutcome, "holder: does not act on the outcome",
		"cluster/control/lease_release.go", "return fsm.ReleaseFault, in.lossReason", `return "", ""`, "its blocks reach nobody, and it keeps the lease"),
	inControl(byOutcome, "member: takes a minority's fork for the chain", "chain_isolation.go",
		" && 3*found.Absent <= len(n.Schedule)", "", "TestPlanIsolation", "status says ok on a fork of two producers"),
	inControl(keepsFinal, "leader: grants to a node behind the final block", "lease_final_block.go",
		"r.Forked || r.Head.Slot < finalSlot(s)", "r.Forked", "TestNoGrantWithoutTheFinalBlocks",
		"a stale standby replaces final blocks"),
	inControl(keepsFinal, "leader: does not wait for the last holder's node", "lease_cold_start.go",
		"if !l.Open() ||", "if true ||", "TestNoGrantWithoutTheFinalBlocks", "its last blocks are replaced"),
	inControl(keepsFinal, "leader: lets a handoff give up final blocks", "handoff_without_holder.go",
		"in.peers[to].Report, true)", "in.peers[to].Report, false)", "TestNoGrantWithoutTheFinalBlocks",
		"a rolling restart rolls the chain back"),
	inControl(keepsFinal, "member: gives up another block than the one named", "lease_give_up.go",
		"atStake != in.giveUp.block {", "false {", "TestOnlyTheNamedBlockIsGivenUp", "an old command is run again, and costs newer blocks"),
	caughtIn("test/sim", "TestStaleNodesDoNotReplaceFinalBlocks", keepsFinal, "holder: records no final block",
		"cluster/control/lease_final_block.go", "max(s.Final.Num, 1) || m.forked(s, n)", "max(s.Final.Num, 1) || m.forked(s, n) || true", "the final blocks of the present window are replaced"),
	inControl(ordinaryDay, "holder: forgets a stall within minutes", "lease_stalls.go",
		"24*time.Hour", "5*time.Minute", "TestWhichDelaysAreStalls", "a host that often stalls goes unnoticed"),
	inControl(ordinaryDay, "holder: takes an election for a stall", "lease_extend.go", "if leader == c.leader {", "if true {",
		"TestASlowCommitIsAStallAndAnElectionIsNot", "calm hosts are reported as stalling"),
	inControl(ordinaryDay, "holder: takes the blame for a microfork", "lease_lost_blocks.go", "if !punctual {", "if true {",
		"TestAForkWithANeighborIsNotTheHoldersFault", "a late neighbor moves the lease"),

	caughtIn("fsm/model", "TestOnlyOneSideOfARecoveryBegins", takesTurns, "fence: both sides use the same window",
		"cluster/control/recovery_turns.go", "RecoverySide(first/c.Round%2) == side && ", "", "both sign the next one"),
	caughtIn("test/sim", "TestTheFenceWhileVotedOut", takesTurns, "survivor: waits only for a time",
		"cluster/control/lease_outside_producer.go", "return m.turnWaitReason(s, n, now)", `return ""`, "12 slots are signed twice"),
	caughtIn("test/sim", "TestASlowDiskStillElects", byDeeds, "member: elections do not back off",
		"cluster/election_backoff.go", "maxElectionFactor = 8", "maxElectionFactor = 1", "one slow disk repeats elections forever"),
	caughtIn("api/status", "TestMembersAreJudgedByWhatTheyDo", byDeeds, "status: counts a voter whose log is stuck",
		"api/status/rules_members.go", `case s.logProblem(m.ID) != "":`, "case false:", "a planned reboot stops production"),
	caughtIn("api/status", "TestALostChain", byOutcome, "status: sends the heartbeat from our own fork",
		"api/status/rules_heartbeat.go", "s.chainIsolation(); lost {", "s.chainIsolation(); lost && false {",
		"nobody is woken up"),
)
