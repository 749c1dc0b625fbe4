package mutation_test

const (
	tokenNoVote  = "a token gives nobody a vote"
	votePause    = "a pause for the others' votes is respected"
	recordOfVote = "no finalizer starts without its record of votes"
	oldVotes     = "the vote does not move to an old record of votes"
	staysOut     = "a removed machine stays out"
)

// The guards around votes: those of members in raft, and those of finalizers on the chain.
var _ = register(
	mutant{
		name: "holder: activates the key of a member that went back", guard: oldVotes, file: "cluster/control/finalizer.go",
		edits: []string{"case !p.Report.Finality.MayTakeVote():", "case false:"},
		pkg:   "cluster/control", by: []string{"TestVoteAvoidsAnOldRecord"},
		world: "a node that was put back from an image contradicts the votes that it forgot",
	},
	mutant{
		name: "member: trusts an old safety.dat after a while", guard: oldVotes, file: "cluster/control/finalizer_went_back.go",
		edits: []string{"case n.FinalSlot > c.safeAfter", "case now > c.safeAfter"},
		pkg:   "cluster/control", by: []string{"TestWentBackEndsOnlyWithFinality"},
		world: "as above, while finality has stalled",
	},
	mutant{
		name: "leader: appends what an unconfirmed member forwards", guard: tokenNoVote, file: "cluster/propose_forward.go",
		edits: []string{".MayPropose(from, cmd)", `.MayPropose("", cmd)`},
		pkg:   "cluster", by: []string{"TestVirtualUnconfirmed"},
		world: "a member that was invited with a stolen token gives itself a vote",
	},
	mutant{
		name: "restart: lifts a ban without the time of admission", guard: staysOut, file: "cluster/membership_admission.go",
		edits: []string{"c.admissionState().InviteUsedAt(id)", "c.machine.view.Load().InviteUsedAt(id)"},
		pkg:   "cluster", by: []string{"TestAReplacedMachineStaysOutOfARestartedMemberThatHasNoLeader"},
		world: "a machine that was replaced elects a leader with its old vote",
	},
	mutant{
		name: "api: a token confirms a member", guard: tokenNoVote, file: "api/members.go",
		edits: []string{"*body.Voter && !r.client.OnHost", "false && !r.client.OnHost"},
		pkg:   "api", by: []string{"TestInvitedWithAToken"},
		world: "as above, with the same token",
	},
	mutant{
		name: "leader: grants to an unconfirmed member", guard: tokenNoVote, file: "cluster/control/member_fitness.go",
		edits: []string{"case s.Unconfirmed(id):", "case false:"},
		pkg:   "cluster/control", by: []string{"TestUnconfirmedMemberIsUnfit"},
		world: "a member that nobody confirmed gets the lease, and is trusted while it holds it",
	},
	mutant{
		name: "recover: an unconfirmed member may come back", guard: tokenNoVote, file: "fsm/recover.go",
		edits: []string{"if s.Unconfirmed(id) {", "if false {"},
		pkg:   "fsm", by: []string{"TestUnconfirmedAfterARecovery"},
		world: "it joins the recovered cluster as a voter",
	},
	mutant{
		name: "holder: resumes although nobody else votes", guard: votePause, file: "cluster/control/production_vote_timeout.go",
		edits: []string{"case refused && !n.Refused.Others:", "case refused:"},
		pkg:   "cluster/control", by: []string{"TestPlanVoteTimeout"},
		world: "a holder that is cut off keeps signing blocks that are lost",
	},
	mutant{
		name: "holder: prevents the pause without the others' votes", guard: votePause, file: "cluster/control/production_vote_timeout.go",
		edits: []string{":= n.ownVoteIsLate(in.now) && n.othersAreVoting(in.now)", ":= n.ownVoteIsLate(in.now)"},
		pkg:   "cluster/control", by: []string{"TestPlanVoteTimeout"},
		world: "as above: nodeos never gets to pause itself",
	},
	mutant{
		name: "votes: an older record is accepted", guard: recordOfVote, file: "node/update/votes.go",
		edits: []string{"!old.NotFound && last[key] >= old.Slot)", "!old.NotFound && last[key] > 0)"},
		pkg:   "node/update", by: []string{"TestVotes"},
		world: "a node that was restored from a disk image votes against itself",
	},
	mutant{
		name: "votes: the node starts anyway", guard: recordOfVote, file: "node/update/votes.go",
		edits: []string{"reason, _ := u.votes.lostReason(layout, keys)\n\tif", "reason := \"\"\n\tif"},
		pkg:   "node/update", by: []string{"TestANodeWithoutItsVotes"},
		world: "a node without safety.dat makes a new one, and may vote against itself",
	},
)
