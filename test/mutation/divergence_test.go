package mutation_test

const (
	oneHistory = "one history [S14]"
	lostLeases = "lost leases run out [S15]"
)

var _ = register(mutant{
	name: "raft: accepts a leader with another history", guard: oneHistory,
	file: "cluster/divergence.go", edits: []string{`reason := conflict(); reason != ""`, "reason := conflict(); false"},
	pkg: "cluster", by: []string{"TestNoHistoryIsGivenUpWithoutAMajorityForTheOther"},
	world: "members have different states under one index, and two of them hold a lease",
}, mutant{
	name: "raft: compares entries by index and term only", guard: oneHistory,
	file: "cluster/divergence_check.go", edits: []string{"entryHash(&own) != hash", "false"},
	pkg: "cluster", by: []string{"TestConflict"},
	world: "a term that is used twice goes unnoticed",
}, mutant{
	name: "raft: installs the snapshot of another history", guard: oneHistory,
	file: "cluster/divergence_check.go", edits: []string{`line.Kind == "member.started"`, "false"},
	pkg: "cluster", by: []string{"TestALostHistoryIsSetAside"},
	world: "the only copy of a history is overwritten",
}, mutant{
	name: "raft: forgets at a restart what was committed", guard: oneHistory,
	file: "cluster/divergence_stamp.go", edits: []string{"s.check.commitIndex()", "0"},
	pkg: "cluster", by: []string{"TestALostHistoryIsSetAside"},
	world: "the only copy of a history is overwritten",
}, mutant{
	name: "leader: grants beside a lease that its log lacks", guard: lostLeases,
	file: "cluster/control/lease.go", edits: []string{"\tawaitLostLease,\n", ""},
	pkg: "cluster/control", by: []string{"TestNoTakeoverOverlapsALostLease"},
	world: "a takeover signs the slots that another member still signs",
})
