package mutation_test

// The rules of docs/design/jobs.md.
const (
	jobNoOverlap = "a job never overlaps itself [J1]"
	jobFiresOnce = "a job fires once [J2]"
	jobFenced    = "only the running attempt reports [J3]"
	jobActsOnce  = "an action takes effect once [J4]"
	jobNoGap     = "a range has no gap [J5]"
	jobDoubted   = "a missing record is no proof [J6]"
	jobOutage    = "a log is not believed across an outage [J7]"

	jobPlanner = "jobs/schedule"
	jobActions = "jobs/action"
)

var _ = register(
	mutant{
		name: "job: fires during a firing", guard: jobNoOverlap, file: "fsm/job_firing.go",
		edits: []string{"case j.Firing != nil:", "case false:"},
		pkg:   "fsm", by: []string{"TestAJobNeverOverlapsItself"},
		world: "two copies of an indexer write to one database",
	},
	mutant{
		name: "job: the leader replaces a member that still works", guard: jobNoOverlap, file: jobPlanner + "/watch.go",
		edits: []string{"now.Sub(seen.reported) >= Silence", "now.Sub(seen.reported) >= 2*Heartbeat"},
		pkg:   jobPlanner, by: []string{"TestLostAttempts", "TestSeeds"},
		world: "a member that is cut off works on beside its replacement",
	},
	mutant{
		name: "job: a firing's number is not checked", guard: jobFiresOnce, file: "fsm/job_firing.go",
		edits: []string{"c.Revision != j.Revision || c.Firing != j.NextFiring()", "c.Revision != j.Revision"},
		pkg:   "fsm", by: []string{"TestAJobFiresOnce"},
		world: "a former leader's delayed proposal fires the job again",
	},
	mutant{
		name: "job: any attempt may report", guard: jobFenced, file: "fsm/job_attempt.go",
		edits: []string{"p.Attempt != nil && p.Attempt.ID == attempt", "p.Attempt != nil"},
		pkg:   "fsm", by: []string{"TestOnlyTheRunningAttemptReports"},
		world: "a frozen worker wakes up and ends the work of its replacement",
	},
	mutant{
		name: "job: signs while a transaction is unresolved", guard: jobActsOnce, file: "fsm/job_transaction.go",
		edits: []string{"case j.Firing.Tx != nil:", "case false:"},
		pkg:   "fsm", by: []string{"TestAnActionTakesEffectOnce"},
		world: "a transfer is made twice",
	},
	mutant{
		name: "job: drops a transaction before its expiry", guard: jobActsOnce, file: "fsm/job_transaction.go",
		edits: []string{"case c.Searched <= j.Firing.Tx.Expires:", "case false:"},
		pkg:   "fsm", by: []string{"TestAnActionTakesEffectOnce"},
		world: "as above, when a block takes the first transaction late",
	},
	mutant{
		name: "job: a recovery leaves the jobs as they were", guard: jobDoubted, file: "fsm/job_firing.go",
		edits: []string{"mayRepeat := c.MayRepeat(j)", "mayRepeat := false"},
		pkg:   jobPlanner, by: []string{"TestSeedsWithRecoveries"},
		world: "the survivor pays again what the lost members have paid",
	},
	mutant{
		name: "job: a follower forgets the doubt", guard: jobDoubted, file: "fsm/job_follow.go",
		edits: []string{", MayRepeat: mayRepeat}", "}"},
		pkg:   jobPlanner, by: []string{"TestSeedsWithRecoveries"},
		world: "a report runs again after a recovery, and so does the transfer that follows it",
	},
	mutant{
		name: "job: any proof clears the followers", guard: jobDoubted, file: "fsm/job_firing.go",
		edits: []string{"f.Trigger.MayRepeat || j.Unproven", "f.Trigger.MayRepeat"},
		pkg:   "test/sim", by: []string{"TestPutBackSeeds"},
		world: "restored hosts claim again, which is harmless, and repeat the transfer that follows the claim",
	},
	mutant{
		name: "job: the contract's word passes for blocks", guard: jobDoubted, file: jobActions + "/proof.go",
		edits: []string{"Unproven: result != actionAbsent", "Unproven: false"},
		pkg:   jobActions, by: []string{"TestTheContractsWordDoesNotClearAFollower"},
		world: "as above",
	},
	mutant{
		name: "job: the operator's word passes for blocks", guard: jobDoubted, file: "fsm/job_doubt.go",
		edits: []string{"s.clearMark(&j, e, true)", "s.clearMark(&j, e, false)"},
		pkg:   "fsm", by: []string{"TestOnlyBlocksSpareAFollowerItsProof"},
		world: "as above, when the operator lets the claim run again",
	},
	mutant{
		name: "job: a failure clears the followers", guard: jobDoubted, file: "fsm/job_firing.go",
		edits: []string{"mayRepeat && retried &&", "false && retried &&"},
		pkg:   "fsm", by: []string{"TestOnlyBlocksSpareAFollowerItsProof"},
		world: "as above, when the second claim fails at first",
	},
	mutant{
		name: "job: a second outage narrows a follower's span", guard: jobDoubted, file: "fsm/job_doubt.go",
		edits: []string{"j.Unproven || ", ""},
		pkg:   "fsm", by: []string{"TestAFollowerSearchesBackToTheFirstLoss"},
		world: "as above, when the hosts reboot during the second claim",
	},
	mutant{
		name: "job: an outage marks nothing", guard: jobOutage, file: "fsm/job_outage.go",
		edits: []string{"if c.Outage {", "if false {"},
		pkg:   jobPlanner, by: []string{"TestSeedsWithImages"},
		world: "hosts that were restored from images pay again",
	},
	mutant{
		name: "job: a leader fires before it has marked an outage", guard: jobOutage, file: jobPlanner + "/leader.go",
		edits: []string{"if ready && len(s.Jobs) > 0 {", "if ready || len(s.Jobs) > 0 {"},
		pkg:   jobPlanner, by: []string{"TestSeedsWithImages"},
		world: "as above, when the mark is delayed",
	},
	mutant{
		name: "job: a voter with another history rules an outage out", guard: jobOutage, file: jobPlanner + "/outage.go",
		edits: []string{"case l.FollowedBy(id):", "case true:"},
		pkg:   jobPlanner, by: []string{"TestWhatCountsAsAnOutage"},
		world: "a transfer is paid again before the lost history is fenced",
	},
	mutant{
		name: "job: finalizing forgets an outage", guard: jobOutage, file: "fsm/job_outage.go",
		edits: []string{"if s.Continuity.At == 0 {", "if false {"},
		pkg:   "jobs/action", by: []string{"TestAFiringThatFellDueInAnOutage"},
		world: "hosts are put back, the upgrade is finalized, and a transfer is paid again",
	},
	mutant{
		name: "job: a second outage forgets the first", guard: jobOutage, file: "fsm/job_doubt.go",
		edits: []string{"earliestGapStart(before, id, lost.Since)", `earliestGapStart(before, "", lost.Since)`},
		pkg:   "fsm", by: []string{"TestASecondOutageWidensOnlyAnOpenMark"},
		world: "as above, when the restored hosts reboot once more",
	},
	mutant{
		name: "job: the proof of an older span counts", guard: jobDoubted, file: "fsm/job_proof.go",
		edits: []string{"case c.Attempt <= j.Firing.Marked:", "case false:"},
		pkg:   "fsm", by: []string{"TestAMarkOvertakesARunningAttempt"},
		world: "a firing is cleared although nobody has searched the blocks with its lost payment",
	},
	mutant{
		name: "job: a search with a hole lets a transaction expire", guard: jobActsOnce,
		file: "jobs/action/settle.go", edits: []string{"case d.expired() && d.firstMissing != 0:", "case false:"},
		pkg: "jobs/action", by: []string{"TestANodeWithoutABlockLog"},
		world: "a node without a block log misses the block with the transfer, and sends it again",
	},
	mutant{
		name: "job: final before the last block", guard: jobNoGap, file: "fsm/job_attempt.go",
		edits: []string{"case c.End == EndFinal && max(c.Cursor, p.Cursor) != p.Last:", "case false:"},
		pkg:   "fsm", by: []string{"TestARangeHasNoGap"},
		world: "an index lacks blocks, and nobody knows",
	},
	mutant{
		name: "job: the cursor follows the highest piece", guard: jobNoGap, file: "fsm/job_firing.go",
		edits: []string{"\t\tcursor = f.Pieces[0].Cursor", "\t\tcursor = f.Pieces[len(f.Pieces)-1].Cursor"},
		pkg:   "fsm", by: []string{"TestARangeHasNoGap"},
		world: "the blocks of a failed piece are never handed out again",
	},
)
