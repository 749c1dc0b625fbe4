package mutation_test

const (
	recoveryFence = "the recovery's fence"
	provenClaims  = "only a proven claim ends a member"
	noDeadEnd     = "no request stops production"
	oneChain      = "one chain"
)

// The guards of a recovery, and of the other ways out of a cluster that is stuck.
var _ = register(
	mutant{
		name: "recover: the lease ends where the survivor's log says", guard: recoveryFence, file: "fsm/recover.go",
		edits: []string{"Last: max(r.Beyond, first)", "Last: first"},
		pkg:   "fsm", by: []string{"TestRecovered"},
		world: "slots that the lost members granted among themselves are granted again",
	},
	mutant{
		name: "old group: resumes after any outage", guard: recoveryFence, file: "cluster/control/lease.go",
		edits: []string{"\truleOutRecovery,\n", ""},
		pkg:   "test/sim", by: []string{"TestOneSideSignsAfterARecovery"},
		world: "lost members that start in the same gap as the survivor sign beside it",
	},
	mutant{
		name: "old group: takes the survivor's report for a member's", guard: recoveryFence, file: "cluster/control/lease_recovery_fence.go",
		edits: []string{"peers[id].Report.Incarnation == m.Incarnation {", `peers[id].Report.Incarnation != "" {`},
		pkg:   "cluster/control", by: []string{"TestOldGroupIsFenced"},
		world: "as above, if gossip gets through and raft does not",
	},
	mutant{
		name: "survivor: does not wait for the old group", guard: recoveryFence, file: "cluster/control/lease_recovery_fence.go",
		edits: []string{"s.Lease.Last + resumeSlots + roundSlots", "s.Lease.Last + roundSlots"},
		pkg:   "cluster/control", by: []string{"TestSurvivorWaits"},
		world: "lost members that are back within their time limit sign beside the survivor",
	},
	mutant{
		name: "survivor: takes a pause of the old group for its end", guard: recoveryFence, file: "cluster/control/lease_recovery_fence.go",
		edits: []string{"return seenHere || reported", "return seenHere && reported && false"},
		pkg:   "test/sim", by: []string{"TestSurvivorStaysOutWhileTheOldGroupPauses"},
		world: "both sides sign after a restart of the old group",
	},
	mutant{
		name: "claim: the old group ignores it", guard: provenClaims, file: "cluster/cluster.go",
		edits: []string{"\tc.wg.Go(c.stopIfSuperseded)\n", ""},
		pkg:   "cluster", by: []string{"TestVirtualRecover"},
		world: "the old group keeps running within reach of the survivor",
	},
	mutant{
		name: "claim: believed although the member denies it", guard: provenClaims, file: "cluster/group_superseded.go",
		edits: []string{"ours := c.streams.groupID(); !supersedes(group, ours) {", "false {"},
		pkg:   "cluster", by: []string{"TestWhichGossipClaimsAreTrusted"},
		world: "whoever has the gossip key ends every manager, in the name of a member that is still in the group",
	},
	mutant{
		name: "transfer: to a member that is not ready", guard: noDeadEnd, file: "cluster/election_transfer.go",
		edits: []string{"answer{s, c.readyToCommit(ctx, s)}", "answer{s, ctx.Err()}"},
		pkg:   "test/sim", by: []string{"TestTransferToAMemberThatHangs"},
		world: "a second transfer to a frozen member never ends, and no lease is extended",
	},
	mutant{
		name: "transfer: an answer to a ping is enough", guard: noDeadEnd, file: "cluster/election_transfer.go",
		edits: []string{"!c.transport.hasStored(s.ID, c.raft.CurrentTerm(), last);", "last == 0;"},
		pkg:   "test/sim", by: []string{"TestTransferToAMemberThatHangs"},
		world: "as above, for a member whose disk hangs",
	},
	mutant{
		name: "transfer: waits for the target's last answer", guard: noDeadEnd, file: "cluster/election_transfer.go",
		edits: []string{"time.NewTimer(t.election)", "time.NewTimer(time.Hour)"},
		pkg:   "cluster", by: []string{"TestTimeoutNowGivesUp"},
		world: "a target that hangs just after the ping blocks the log for 2 s, about as long as the lease lasts",
	},
	mutant{
		name: "handoff grant: for another member", guard: epochCheck, file: "fsm/vacancy.go",
		edits: []string{"h.To != c.Grant.Holder || h.Epoch != s.Lease.Epoch {", "false {"},
		pkg:   "fsm", by: []string{"TestRules"},
		world: "a late proposal moves the lease a second time during maintenance",
	},
	mutant{
		name: "binding: follows the nodes after the first lease", guard: oneChain, file: "cluster/control/chain_id.go",
		edits: []string{" || (s.Lease.Epoch > 0 && bound != defaultChain):", ":"},
		pkg:   "cluster/control", by: []string{"TestChainIsCorrected"},
		world: "a snapshot of the wrong chain makes the cluster sign there",
	},
	mutant{
		name: "binding: follows a single node", guard: oneChain, file: "cluster/control/chain_id.go",
		edits: []string{"if m.HasNode() && !onChain(peers[id], own) {", "if m.Witness && !onChain(peers[id], own) {"},
		pkg:   "cluster/control", by: []string{"TestChainIsCorrected"},
		world: "one member with the wrong data makes all others unfit",
	},
)
