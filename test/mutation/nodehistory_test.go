package mutation_test

const historyStays = "nothing automatic shortens a node's history"

var _ = register(
	mutant{
		name: "history: a rescue goes on without the logs", guard: historyStays, file: chooseFile,
		edits: []string{"(s.Tried || !Fits(", "(!Fits("},
		pkg:   backupPkg, by: []string{"TestARejectedBlockLogStaysUntilItIsMended"},
		world: "a fault that spring-util mends costs terabytes of history",
	},
	mutant{
		name: "history: any snapshot within the block log fits", guard: historyStays, file: chooseFile,
		edits: []string{" && history.Allows(s.Block)", ""},
		pkg:   backupPkg, by: []string{"TestANodeWithHistoryWaitsForASnapshotThatFits"},
		world: "the traces get a gap, or the state is rebuilt for hours in vain",
	},
	mutant{
		name: "history: the member trusts the choice of an automatic restore", guard: historyStays,
		file: backupPkg + "/restore.go", edits: []string{"\tcase t.Auto, ", "\tcase "},
		pkg: backupPkg, by: []string{"TestRestoresOfANodeWithHistory"},
		world: "another member's data backup replaces a longer history",
	},
	mutant{
		name: "history: a bootstrap replaces everything", guard: historyStays, file: backupPkg + "/bootstrap_history.go",
		edits: []string{"if l.Kept() && !compatible {", "if false {", "if l.Kept() || (compatible", "if (compatible"},
		pkg:   backupPkg, by: []string{"TestBootstrapOfANodeWithHistory"},
		world: "the manual's way to start from a snapshot takes the history away",
	},
	mutant{
		name: "history: an unreadable log is none", guard: historyStays, file: "chain/nodefiles/history_read.go",
		edits: []string{"case errors.Is(err, errNoBlocks):", "case errors.Is(err, errNoBlocks), err != nil:"},
		pkg:   "chain/nodefiles", by: []string{"TestRead"},
		world: "a history with a damaged header is set aside",
	},
)
