package mutation_test

const (
	outsideWait = "the wait for outside blocks"
	compared    = "blocks are compared with what was signed [S10]"
	givenAway   = "no lease with a slot that was given away [S11]"
)

// The guards against a node outside of the cluster that signs for the same account.
var _ = register(
	mutant{
		name: "leader: grants while another node produces", guard: outsideWait, file: "cluster/control/lease.go",
		edits: []string{"\trespectOutsideProducer,\n", ""},
		pkg:   "cluster/control", by: []string{"TestNobodyIsGrantedWhatAnotherNodeSigns", "TestHandoffWithoutAHolder"},
		world: "a cluster that is started beside the old producer signs the same slots",
	},
	mutant{
		name: "member: forgets an outside block before the round is over", guard: outsideWait, file: "cluster/control/lease_outside_producer.go",
		edits: []string{"until := b.block.Slot + roundSlots(n.Schedule) + countDelaySlots", "until := b.block.Slot + countDelaySlots"},
		pkg:   "cluster/control", by: []string{"TestReportOfAnOutsideProducer"},
		world: "the gap between two windows of the old producer is taken for its end",
	},
	mutant{
		name: "member: sure without the last round", guard: outsideWait, file: "cluster/control/lease_outside_producer.go",
		edits: []string{"n.Unseen >= from {", "false {"},
		pkg:   "cluster/control", by: []string{"TestMemberWaitsUntilItKnowsTheLastRound"},
		world: "a node that has just started has seen no outside block, and gets the lease",
	},
	mutant{
		name: "leader: a new cluster stops waiting after a round", guard: outsideWait, file: "cluster/control/lease_first.go",
		edits: []string{"seen && neverSigned(s, in.peers) {", "seen && false {"},
		pkg:   "cluster/control", by: []string{"TestOnlyATakeoverEndsTheFirstWait"},
		world: "the old producer is restarted, and returns beside a cluster that nobody told to sign",
	},
	mutant{
		name: "leader: takes every chain for a new one", guard: outsideWait, file: "cluster/control/lease_first.go",
		edits: []string{"return peers[id].Report.Head.Num > 1", "return false"},
		pkg:   "cluster/control", by: []string{"TestOnlyAClusterThatBeginsItsChainStartsByItself"},
		world: "a cluster that is made while the old producer is down signs beside it later",
	},
	mutant{
		name: "takeover: does not wait for the other node's next block", guard: outsideWait, file: "cluster/control/lease_outside_producer.go",
		edits: []string{"if !seen || f.Slot+nextBlockSlots < in.now {", "if true {"},
		pkg:   "cluster/control", by: []string{"TestTakeOver"},
		world: "a takeover succeeds in the middle of a window that the other node is signing",
	},
	mutant{
		name: "watch: a second signer seals no gate", guard: compared, file: "cluster/control/production_double_sign_alarm.go",
		edits: []string{"\tc.gate.Seal(problem)\n", ""},
		pkg:   "cluster/control", by: []string{"TestWhatClosesAGateForGood"},
		world: "the cluster goes on signing beside a node with the same key",
	},
	mutant{
		name: "watch: not compared with this gate's record", guard: compared, file: "cluster/control/production_double_sign_alarm.go",
		edits: []string{"differs(own, b) {", "false {"},
		pkg:   "cluster/control", by: []string{"TestWhatClosesAGateForGood"},
		world: "another block for a slot that this gate signed goes unnoticed",
	},
	mutant{
		name: "watch: gossip alone seals a gate", guard: compared, file: "cluster/control/production_double_sign_alarm.go",
		edits: []string{"\tg := signed[i]\n", "\tg := signed[i]\n\tc.gate.Seal(g.by)\n"},
		pkg:   "cluster/control", by: []string{"TestWhatClosesAGateForGood"},
		world: "whoever has the gossip key stops production",
	},
	mutant{
		name: "watch: no block between two leases counts", guard: compared, file: "cluster/control/production_double_sign_alarm.go",
		edits: []string{"!grantedAfter(s, b.block.Slot)", "false"},
		pkg:   "cluster/control", by: []string{"TestBlockBetweenTwoLeases"},
		world: "a node that began to sign just before a failover is not noticed until it collides",
	},
	mutant{
		name: "watch: blocks from before a takeover count", guard: compared, file: "cluster/control/production_double_sign_alarm.go",
		edits: []string{"!grantedAfter(s, b.block.Slot)", "true"},
		pkg:   "test/sim", by: []string{"TestStandbyCatchesUpAfterTakeover"},
		world: "a standby that catches up late reports a double signature that never happened, and stays unfit",
	},
	mutant{
		name: "leader: grants the gap after a yield", guard: givenAway, file: "cluster/control/lease.go",
		edits: []string{"!isYielded(in.state, max(in.state.Lease.Last+1, in.now))",
			"in.state.Yielded == nil || max(in.state.Lease.Last+1, in.now) < in.state.Yielded.From"},
		pkg: "test/sim", by: []string{"TestYieldGrantsNothing"},
		world: "grants and releases fill the history within seconds",
	},
)
