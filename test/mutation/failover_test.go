package mutation_test

// The rules that make a failover cost one slot.
const (
	slotBySlot   = "one slot at a time [L11]"
	ownReserve   = "the reserve [L12]"
	answers      = "only a committed answer extends the applied lease [S16]"
	ownLog       = "a holder whose log stays behind gives way [L16]"
	detector     = "the missing extension is the failure detector [L13]"
	rolesApart   = "the leader is not the holder [L14]"
	earlyRelease = "a holder that cannot sign releases at once [L16]"
)

// inControl is a mutant of a file in cluster/control, which one test of that package must notice.
func inControl(guard, name, file, old, changed, test, world string) mutant {
	return mutant{
		name: name, guard: guard, file: "cluster/control/" + file, edits: []string{old, changed},
		pkg: "cluster/control", by: []string{test}, world: world,
	}
}

var _ = register(
	mutant{
		name: "leader: answers with an extension that is not committed", guard: answers, file: "cluster/propose_answer.go",
		edits: []string{"	return &l\n", "	l.Last = e.Command.(fsm.Extend).Last\n	return &l\n"},
		pkg:   "cluster", by: []string{"TestVirtualAnUncommittedExtensionIsNotAnswered"},
		world: "the holder signs a slot that the next leader grants to another member",
	},
	mutant{
		name: "holder: trusts an answer of another epoch", guard: answers, file: "fsm/lease_answer.go",
		edits: []string{"answer.Open() && answer.Epoch == applied.Epoch &&", "answer.Open() &&"},
		pkg:   "fsm/model", by: []string{"TestNoSlotIsSignedTwice"},
		world: "a holder that gets the lease back signs the slots of the holder in between",
	},
	inControl(ownLog, "holder: goes on by answers alone", "lease_release.go",
		"case in.logLag >= maxLogLag &&", "case false &&", "TestAHolderWhoseLogStaysBehindGivesWay",
		"no handoff or stop ever reaches it"),
	mutant{
		name: "holder: has no reserve", guard: ownReserve, file: "cluster/control/lease_reserve.go",
		edits: []string{"return slotTime + aboveDefault", "return aboveDefault"}, pkg: "test/sim", by: []string{"TestOrdinaryDay"},
		world: "short stalls cost slots and failovers",
	},
	inControl(slotBySlot, "holder: takes our slots ahead like those of others", "lease_extend.go",
		"now+ahead && !ours(s, reach+1)", "now+ahead", "TestPlanExtend",
		"its death costs 4 or 5 slots"),
	inControl(slotBySlot, "holder: asks for the last slot of a window on its own", "lease_extend.go",
		"if ours(s, reach+1) && !ours(s, reach+2) {", "if false {", "TestPlanExtend",
		"an election delays that block until the next producer has built without it"),
	inControl(slotBySlot, "holder: ignores the slot that nodeos waits for", "lease_extend.go",
		"max(slotAt(at.Add(reserve))+1, gate.Wanted)", "slotAt(at.Add(reserve)) + 1", "TestPlanExtend",
		"when blocks fill, nodeos stands in the gate until the clock has caught up"),
	inControl(slotBySlot, "holder: asks for more although it has applied nothing", "lease_extend.go",
		"reach = min(reach, c.asked)", "_ = c.asked", "TestAnUnansweredExtensionIsRepeatedAsItWas",
		"a holder whose disk hangs takes slots that it never signs"),
	inControl(slotBySlot, "holder: extends a fixed lease slot by slot", "lease_extend.go",
		"if s.Cluster.FixedLease {\n\t\tc.reserve.Store(nil)", "if false {\n\t\tc.reserve.Store(nil)",
		"TestWhichLeaseIsUsed", "the setting does not lengthen the lease"),
	inControl(ownReserve, "holder: never forgets a stall", "lease_stalls.go",
		"24*time.Hour", "2400*time.Hour", "TestWhichDelaysAreStalls",
		"a host that was mended is still reported as stalling"),
	inControl(ownReserve, "standby: does not measure its pauses", "lease_extend.go",
		"c.stallLog.observe(s, c.due, at)\n\t\tc.leader, _", "c.leader, _", "TestAStandbyMeasuresItsPauses",
		"a busy host goes unnoticed until it holds the lease"),
	inControl(detector, "leader: grants at the time of the last slot", "lease.go",
		"(in.now < l.Last || in.mayExtend)", "in.now < l.Last", "TestAFailover",
		"each grant races with a healthy holder's extension"),
	inControl(detector, "leader: grants right after a late extension", "lease_overdue.go",
		" && in.at.Sub(changed) >= grantDelay", "", "TestOverdue",
		"each stall of the log ends with a failover"),
	inControl(detector, "leader: goes by its own clock", "lease_overdue.go",
		"in.at.Add(-min(behind, maxOffset))", "in.at.Add(0 * behind)", "TestOverdue",
		"a holder whose clock is 300 ms behind cannot keep the lease"),
	inControl(lastBlock, "successor: does not wait for the last slot", "production.go",
		"!missingLastSlot(s, node.Head) && ", "", "TestTheSuccessorWaitsForTheLastSlot",
		"a failover from a holder that was only slow orphans its last block"),
	inControl(rolesApart, "leader: keeps both roles", "lease_leader_placement.go",
		"err := c.cluster.TransferLeadership(ctx, to)", "err, _ := ctx.Err(), to", "TestAHolderPassesTheLeadershipOn",
		"its death needs an election before the grant: 3 or 4 slots"),
	inControl(rolesApart, "leader: passes the leadership on whoever is left", "lease_leader_placement.go",
		"len(able) > voters/2", "len(able) > voters/4", "TestPlanLeaderPlacement",
		"the log stops for a transfer that gains nothing"),
	inControl(rolesApart, "leader: grants to itself first", "member_fitness.go",
		"CompareBool(a.ID == leader, b.ID == leader),\n", "\n", "TestAFailover",
		"a failover is followed by an election"),
	inControl(earlyRelease, "holder: bears a failing signer", "lease_release.go",
		"case signerFailed &&", "case false && signerFailed &&", "TestAnEarlyRelease",
		"a dead signer costs more slots, and a slow one loses some for ever"),
	inControl(earlyRelease, "holder: bears a frozen node", "lease_release.go",
		"case in.hasSuccessor && nodeHangs(in):", "case false:", "TestAnEarlyRelease",
		"a frozen nodeos costs 5 or 6 slots"),
	inControl(earlyRelease, "holder: blames its node for a late extension", "lease_release.go",
		"if now > c.covered {", "if false {", "TestALateExtensionIsNotTheNodesFault",
		"each stall of the log ends with a release"),
	inControl(earlyRelease, "holder: releases early to a member that has just done so", "lease_release.go",
		"fit && in.at.Sub(timeOf(l.Last)) > successorCooldown {", "fit {", "TestWhenASuccessorJustifiesAnEarlyRelease",
		"with one signer for all members, its death moves the lease in every slot"),
)
