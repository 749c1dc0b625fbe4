package mutation_test

// groupMutants remove the guards that keep the group united and its log complete: below the state machine, which relies on both.
var groupMutants = []mutant{
	{
		name: "an empty raft folder is a permission", guard: oneGroup, file: "cluster/group_founding.go",
		edits: []string{`if h.existing || h.group != "" || found || len(join) > 0 {`, `if true || found || len(join) > 0 {`},
		pkg:   "cluster", by: []string{"TestFoundingOnce"},
		world: "a founder that lost its disk waits for somebody for ever and says nothing (nothing doubles: it has no permission)",
	},
	{
		name: "the permission stays", guard: oneGroup, file: "cluster/cluster.go",
		edits: []string{"if err := c.revokeFounding(); err != nil {", "if err := error(nil); err != nil {"},
		pkg:   "cluster", by: []string{"TestFoundingOnce"},
		world: "a founder that loses its disk founds a second cluster beside the first, which grants a second lease",
	},
	{
		name: "founds while somebody is silent", guard: oneGroup, file: "cluster/group_founding.go",
		edits: []string{"if len(unheard) > 0 {", "if false {"},
		pkg:   "cluster", by: []string{"TestVirtualFounding", "TestPlanFound"},
		world: "a founder that was laid out anew, and is cut off from the others as it starts, founds a second cluster",
	},
	{
		name: "founds beside a group that is heard", guard: oneGroup, file: "cluster/group_founding.go",
		edits: []string{`if n := nodes[id]; n.Group != "" {`, `if n := nodes[id]; false && n.Group != "" {`},
		pkg:   "cluster", by: []string{"TestPlanFound"},
		world: "as above, without being cut off",
	},
	{
		name: "two with a permission found two groups", guard: oneGroup, file: "cluster/group_founding.go",
		edits: []string{"case n.Founds && id < self:", "case false:"},
		pkg:   "cluster", by: []string{"TestVirtualFoundingTwice", "TestPlanFound"},
		world: "a seed that was copied for two members makes two clusters of one",
	},
	{
		name: "takes entries from a leader that leads nobody", guard: lostLog, file: "cluster/membership_lost_log.go",
		edits: []string{"if !c.filling.Load() || c.raft.CurrentTerm() > 0 {", "if true {"},
		pkg:   "cluster", by: []string{"TestVirtualFrozenLeader"},
		world: "a leader that was frozen while it was replaced finds a majority in the member that forgot it: two leaders commit",
	},
	{
		name: "votes without its log", guard: lostLog, file: "cluster/membership_lost_log.go",
		edits: []string{"\tif !t.filling() {\n\t\treturn false\n", "\tif true {\n\t\treturn false\n"},
		pkg:   "cluster", by: []string{"TestDeny", "TestVirtualFillingDoesNotVote"},
		world: "a member that forgot whom it voted for votes again: two leaders in one term",
	},
	{
		name: "leads with the beginning of its log", guard: lostLog, file: "cluster/cluster.go",
		edits: []string{"if c.filling.Load() {\n\t\tconf.HeartbeatTimeout", "if false {\n\t\tconf.HeartbeatTimeout"},
		pkg:   "cluster", by: []string{"TestVirtualHalfFilled"},
		world: "a founder that is stopped while it regains its log elects itself by its first entry, and grants itself the lease",
	},
	{
		name: "forgets over a restart that it lost its log", guard: lostLog, file: "cluster/group_founding.go",
		edits: []string{"case h.filling:", "case false:"},
		pkg:   "cluster", by: []string{"TestVirtualHalfFilled"},
		world: "as above",
	},
	{
		name: "takes its former record for its new one", guard: lostLog, file: "cluster/membership_lost_log.go",
		edits: []string{"ok && m.Incarnation == c.cfg.Incarnation", `ok && m.ID != ""`},
		pkg:   "cluster", by: []string{"TestVirtualFillingDoesNotVote"},
		world: "it votes again with half of its log",
	},
	{
		name: "leader: appends what a member cannot read", guard: allRead, file: "fsm/version.go",
		edits: []string{"has < needs {", "false && has < needs {"},
		pkg:   "fsm", by: []string{"TestNothingIsWrittenThatAMemberCannotRead"},
		world: "half way through an upgrade, the managers that still run the former program end, one after another, and cannot start again",
	},
}

const holderElects = "the holder starts elections [L15]"

var _ = register(
	mutant{
		name: "election: two of five are enough", guard: holderElects, file: "cluster/election_plan.go",
		edits: []string{"votes > voters/2", "votes > 1"},
		pkg:   "cluster", by: []string{"TestChooseCandidate", "TestVirtualHolderSparesTheLeader"},
		world: "two members that are cut off together raise their term, and depose the leader when they return",
	},
	mutant{
		name: "election: the first request calls in any group", guard: holderElects, file: "cluster/election_plan.go",
		edits: []string{"asked == 1 && voters/2 < 2", "asked > 0"},
		pkg:   "cluster", by: []string{"TestDecisive", "TestVirtualHolderSparesTheLeader"},
		world: "as above, and several candidates split the votes",
	},
	mutant{
		name: "election: takes the holder's word for the silence", guard: holderElects, file: "cluster/election_plan.go",
		edits: []string{"(e.leaderSilent || (m.HungAt > 0 &&", "(m.HungAt == 0 || ("},
		pkg:   "cluster", by: []string{"TestJudge", "TestVirtualHolderSparesTheLeader"},
		world: "a holder that was frozen deposes a healthy leader",
	},
	mutant{
		name: "election: a motion of another term", guard: holderElects, file: "cluster/election_plan.go",
		edits: []string{"e.term == m.Term && ", ""},
		pkg:   "cluster", by: []string{"TestJudge"},
		world: "a request that was delayed deposes the next leader",
	},
	mutant{
		name: "election: a disk that works again still hangs", guard: holderElects, file: "cluster/election_plan.go",
		edits: []string{" && e.log.Index <= m.HungAt", ""},
		pkg:   "cluster", by: []string{"TestJudge"},
		world: "a leader is deposed while it commits the extension",
	},
	mutant{
		name: "election: a candidate with a shorter log", guard: holderElects, file: "cluster/election_plan.go",
		edits: []string{" && s.Log.compare(*m.Stand) >= 0", ""},
		pkg:   "cluster", by: []string{"TestCalled"},
		world: "the candidate loses, and the lease runs out before raft's timers elect",
	},
	mutant{
		name: "election: a member whose disk hangs stands", guard: holderElects, file: "cluster/election.go",
		edits: []string{"diskHung: c.disk.pendingFor() >= c.disk.limit", "diskHung: false"},
		pkg:   "cluster", by: []string{"TestVirtualElectionDespite"},
		world: "the candidate cannot store its term, and nobody is elected in time",
	},
	mutant{
		name: "election: an idle disk counts as working", guard: holderElects, file: "cluster/election_plan.go",
		edits: []string{" || (m.HungAt > 0 && !e.diskWorks)", ""},
		pkg:   "cluster", by: []string{"TestJudge"},
		world: "a stall of all disks ends with an election, which costs one more slot",
	},
	mutant{
		name: "election: a candidate that must lose is left alone", guard: holderElects, file: "cluster/election_plan.go",
		edits: []string{"return voters == 3 &&", "return voters == 0 &&"},
		pkg:   "cluster", by: []string{"TestOutruns", "TestVirtualLeaderComesBack"},
		world: "a leader's disk that comes back at the wrong moment costs an election timeout, and slots",
	},
	mutant{
		name: "election: a nonvoter counts", guard: holderElects, file: "cluster/election.go",
		edits: []string{"member && self.Suffrage == raft.Voter &&", "(member || self.Suffrage == raft.Voter) &&"},
		pkg:   "cluster", by: []string{"TestVirtualHolderSparesTheLeader"},
		world: "a minority with a nonvoter raises its term",
	},
	mutant{
		name: "election: a filling member stands", guard: holderElects, file: "cluster/election.go",
		edits: []string{" && !c.filling.Load()", ""},
		pkg:   "cluster", by: []string{"TestWhoMaySendAMotion"},
		world: "it votes for itself in a term in which it may have voted before it lost its log",
	},
	mutant{
		name: "election: a banned member is heard", guard: holderElects, file: "cluster/propose_forward.go",
		edits: []string{"req.Motion != nil && !c.banned(from)", "req.Motion != nil"},
		pkg:   "cluster", by: []string{"TestWhoMaySendAMotion"},
		world: "a removed member deposes the leader",
	},
	mutant{
		name: "election: a second candidate in one election", guard: holderElects, file: "cluster/election.go",
		edits: []string{"leader == nil || leader.term != m.Term", "leader == nil"},
		pkg:   "cluster", by: []string{"TestVirtualNoSecondCandidate"},
		world: "slow elections undo each other, and terms rise",
	},
	mutant{
		name: "election: while the lease is fixed", guard: holderElects, file: "cluster/election.go",
		edits: []string{" && !s.Cluster.FixedLease {", " {", "!s.Cluster.FixedLease && heard", "heard"},
		pkg:   "cluster", by: []string{"TestVirtualOnlyRaftElects"},
		world: "an older program closes the stream at the request, with the proposals on it",
	},
	mutant{
		name: "election: trusts the record of a former process", guard: holderElects, file: "cluster/election.go",
		edits: []string{"n.Incarnation == m.Incarnation", "n.Incarnation+m.Incarnation != \"\""},
		pkg:   "cluster", by: []string{"TestVirtualOnlyRaftElects"},
		world: "as above, when an upgrade is undone",
	},
	mutant{
		name: "election: every leader says that it hangs", guard: holderElects, file: "cluster/propose_extension.go",
		edits: []string{"c.disk.watch.pendingFor() < c.disk.limit", "false"},
		pkg:   "cluster", by: []string{"TestVirtualLeadersWord"},
		world: "an extension that is lost on its way deposes a healthy leader",
	},
	mutant{
		name: "election: no least patience", guard: holderElects, file: "cluster/propose_extension.go",
		edits: []string{"minCommitTimeout(c.cfg.LeaderLease))", "0)"},
		pkg:   "cluster", by: []string{"TestVirtualHolderSparesTheLeader"},
		world: "every slow write costs an election",
	},
	mutant{
		name: "election: waits for the former leader's answer", guard: holderElects, file: "cluster/propose_extension.go",
		edits: []string{"cancel(errNoLongerNeeded)", "_ = errNoLongerNeeded"},
		pkg:   "cluster", by: []string{"TestVirtualHolderReplacesTheLeader"},
		world: "the extension comes half a second after the election, and a slot is lost",
	},
	mutant{
		name: "election: no streams in advance", guard: holderElects, file: "cluster/cluster.go",
		edits: []string{"\tc.wg.Go(c.warmStreams)\n", ""},
		pkg:   "cluster", by: []string{"TestVirtualHolderReplacesTheLeader"},
		world: "handshakes double the time of an election",
	},
	mutant{
		name: "election: followers do not learn of a barrier", guard: holderElects, file: "cluster/election_leadership.go",
		edits: []string{"c.transport.commit(entry.Index(), term)", "_ = entry"},
		pkg:   "cluster", by: []string{"TestVirtualBarrierTellsTheFollowers"},
		world: "an extension that the lost leader left behind is applied up to a second late",
	},
	mutant{
		name: "election: steps down although the disk is back", guard: holderElects, file: "cluster/raft_disk_stall.go",
		edits: []string{"err == nil && !hangs && c.Stalled()", "err == nil"},
		pkg:   "cluster", by: []string{"TestVirtualStallOfAllDisks", "TestVirtualAllDisksHang"},
		world: "a stall of all disks ends with a transfer, which costs one more slot",
	},
)
