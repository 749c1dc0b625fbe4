package mutation_test

// The rules that keep a main-net node running.
const (
	adoption      = "an adopting gate trusts only what it has read itself [S5]"
	oneStandstill = "nodes stand still one at a time"
)

var _ = register(
	caughtIn("node/gate", "TestAdoptionTrustsOnlyWholeLines", adoption, "gate: adopts a pipe as if a line began",
		"node/gate/frame.go", "open: true, full: true, ", "", "a peer chooses the slot of the first request"),
	caughtIn("node/keeper", "TestTheKeeperReadsOnlyBetweenManagers", adoption, "keeper: reads beside the gate",
		"node/keeper/node.go", "n.stopDraining()\n\treturn n.pipes", "return n.pipes",
		"the gate misses an announcement, and signs for the slot before"),
	caughtIn("fsm", "TestStandstills", oneStandstill, "state: allows two turns", "fsm/snapshot_pause.go",
		"if s.SnapshotPause.Active(at) {", "if false {", "both standbys write a snapshot at once"),
	caughtIn("fsm", "TestStandstills", oneStandstill, "state: lets the holder halt", "fsm/snapshot_pause.go",
		"if beginsLongPause &&", "if false && beginsLongPause &&", "the holder misses its windows for a snapshot"),
	caughtIn("cluster/operations", "TestAStopWaitsItsTurn", oneStandstill, "leader: stops a node during a turn",
		"cluster/operations/snapshot_pause.go", "p.hasSnapshotLock(id) || (halted", "(halted", "no standby is left"),
)
