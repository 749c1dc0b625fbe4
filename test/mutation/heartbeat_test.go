package mutation_test

var _ = register(mutant{
	name: "raft: takes every heartbeat beside its main loop", guard: "one entry for each index and term",
	file: "cluster/raft_heartbeat.go", edits: []string{"node != nil && keepsTermAndRole(req.Term, node)", "node != nil && req != nil"},
	pkg: "cluster", by: []string{"TestALeaderDeposedByAHeartbeatAppendsNothing"},
	world: "a deposed leader applies an extension that nobody else has, and signs a slot of its successor",
})
