package mutation_test

const (
	onlyCopy   = "the only copy of chain data is not deleted"
	rescueEnds = "the rescue brings a node back"
	rightChain = "a node starts on its chain, with its data"
)

const (
	backupPkg   = "backup/runner"
	asideFile   = "backup/nodedata/aside.go"
	rescueFile  = backupPkg + "/rescue.go"
	chooseFile  = backupPkg + "/startplan/choose.go"
	launchFile  = backupPkg + "/launch.go"
	oneOffsFile = backupPkg + "/oneoff.go"
)

var _ = register(
	mutant{
		name: "aside: unknown files are expendable", guard: onlyCopy, file: asideFile,
		edits: []string{"!historyFile.MatchString(name)):\n\t\treturn false, false", "!historyFile.MatchString(name)):\n\t\treturn true, false"},
		pkg:   backupPkg, by: []string{"TestStateHistoryOutlivesARestore"},
		world: "traces and an operator's files go a day after a restore",
	},
	mutant{
		name: "aside: state history is expendable", guard: onlyCopy, file: asideFile,
		edits: []string{"return f.info.Size() == 0, false", "return true, false"},
		pkg:   backupPkg, by: []string{"TestStateHistoryOutlivesARestore"},
		world: "the state history goes a day after a restore",
	},
	mutant{
		name: "aside: whatever is in the way of a start is reproducible", guard: onlyCopy, file: asideFile,
		edits: []string{"return s.Up || (slices", "return true || (slices"},
		pkg:   backupPkg, by: []string{"TestCopiedDataOutlivesAFailingBootstrap"},
		world: "the next attempt of a bootstrap deletes the blocks that an operator copied in",
	},
	mutant{
		name: "aside: blocks of the same numbers are the same blocks", guard: onlyCopy, file: "node/data_blocklog_compare.go",
		edits: []string{"bytes.Equal(readBlock(own, head.last), theirs)", "bytes.Equal(theirs, theirs)"},
		pkg:   backupPkg, by: []string{"TestFormerBlocks"},
		world: "a start on the wrong chain costs the block log of the right one",
	},
	mutant{
		name: "aside: a later log supersedes a whole one", guard: onlyCopy, file: "node/data_blocklog_compare.go",
		edits: []string{" || c.First > head.first {", " {"},
		pkg:   backupPkg, by: []string{"TestFormerBlocks"},
		world: "the restore of a chain snapshot costs all older blocks",
	},
	mutant{
		name: "rescue: a log without an index has no blocks", guard: onlyCopy, file: rescueFile,
		edits: []string{" && !l.blocks.Unindexed && ", " && "},
		pkg:   backupPkg, by: []string{"TestBlockLogWithoutIndexIsKept"},
		world: "a copied block log is moved away, and the node begins with the genesis",
	},
	mutant{
		name: "rescue: all of the state's folder is state", guard: onlyCopy,
		file:  "backup/nodedata/swapfixed.go",
		edits: []string{"onlyState && !node.IsStateFile(entry)", "onlyState && false"},
		pkg:   backupPkg, by: []string{"TestRescueMovesOnlyTheState"},
		world: "a power loss takes the traces from a node that keeps them beside its state",
	},
	mutant{
		name: "start: the log is cut to any index", guard: onlyCopy, file: "node/data_blocklog_repair.go",
		edits: []string{"if logData-begin > maxBlockSize {", "if false {"},
		pkg:   "node", by: []string{"TestJoinNeverCutsMuch"},
		world: "an old blocks.index costs all blocks after it",
	},
	mutant{
		name: "start: a replay empties the state's folder", guard: onlyCopy, file: "node/data_state_files.go",
		edits: []string{"case foreignIndex < 0:", "case true:"},
		pkg:   "node", by: []string{"TestReplaySparesOtherFiles"},
		world: "nodeos deletes whatever is beside its state",
	},
	mutant{
		name: "rescue: a failed first start is not cleared", guard: rescueEnds, file: rescueFile,
		edits: []string{"case state == startplan.Unfinished:", "case false:"},
		pkg:   backupPkg, by: []string{"TestRepeatedlyFailingFirstStart"},
		world: "a node stays down after its configuration was corrected",
	},
	mutant{
		name: "rescue: a snapshot that failed is tried again", guard: rescueEnds, file: rescueFile,
		edits: []string{"v.localPlan(tried)", "v.localPlan(nil)", " || exit.Cause == node.CauseBadSnapshot {", " {"},
		pkg:   backupPkg, by: []string{"TestOlderSnapshotForAnOlderNodeos"},
		world: "the way back from an upgrade never reaches the snapshot that the older nodeos can read",
	},
	mutant{
		name: "start: without data", guard: rightChain, file: launchFile,
		edits: []string{"if c.Empty() && !oneOffArgs", "if false && !oneOffArgs", "if v.mustWait(plan) {", "if false {"},
		pkg:   backupPkg, by: []string{"TestNoDefaultChain"},
		world: "the cluster produces for nodeos' default chain",
	},
	mutant{
		name: "start: a replay runs every time", guard: rightChain, file: oneOffsFile,
		edits: []string{"case s.replayed:", "case false:"},
		pkg:   backupPkg, by: []string{"TestOptionsForOneStart"},
		world: "every restart deletes the state and takes days",
	},
)
