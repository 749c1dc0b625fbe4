package mutation_test

// vaultMutants remove the guards that keep a repository and a node's data from being considered lost.
var vaultMutants = []mutant{
	{
		name: "backup: an empty place becomes a second repository", guard: keptStays, file: "backup/runner/backup.go",
		edits: []string{
			"!t.Known\n\tjob.Source = &backup.Source{\n\t\tDir: dir, Files: files,",
			"true\n\tjob.Source = &backup.Source{\n\t\tDir: dir, Files: files,",
			"!t.Known\n\tjob.Source = &backup.Source{\n\t\tDir: dir, Files: j.Files,",
			"true\n\tjob.Source = &backup.Source{\n\t\tDir: dir, Files: j.Files,",
		},
		pkg: "backup/runner", by: []string{"TestALostRepository"},
		world: "a disk that is not mounted takes in the next backup on the disk below it, and no former one is found any more",
	},
	{
		name: "backup: nothing is there where nothing is mounted", guard: keptStays, file: "backup/runner/repositories.go",
		edits: []string{"case errors.Is(err, backup.ErrNoRepository) && !known:", "case errors.Is(err, backup.ErrNoRepository):"},
		pkg:   "backup/runner", by: []string{"TestALostRepository"},
		world: "a scan and a bootstrap find nothing where all is only not mounted: the node begins anew",
	},
	{
		name: "backup: half of a node's data is kept", guard: wayBack, file: "backup/nodedata/swap.go",
		edits: []string{"if err := m.undoInterrupted(); err != nil {\n\t\treturn err\n\t}\n\ts := m.swap\n", "s := m.swap\n"},
		pkg:   "backup/runner", by: []string{"TestHalfIsNotSettled"},
		world: "a node runs with blocks of one time and a state of another",
	},
	{
		name: "backup: a restore is done with the former data", guard: wayBack, file: "backup/runner/restore.go",
		edits: []string{"if err := b.data.UndoInterrupted(); err != nil { // never start a node on half-moved data\n\t\treturn err\n\t}\n", ""},
		pkg:   "backup/runner", by: []string{"TestARenameThatFails"},
		world: "an operator who restored a member is told that it runs with the backup, and it runs with what was to be replaced",
	},
	{
		name: "backup: a node that came back is restored", guard: wayBack, file: "backup/runner/restore.go",
		edits: []string{"if t.Auto {", "if false {"},
		pkg:   "backup/runner", by: []string{"TestANodeThatCameBack"},
		world: "a node that has replayed its blocks while a backup was fetched is stopped, and loses the blocks since that",
	},
	{
		name: "backup: the housekeeping stops a node", guard: neverHolder, file: "backup/runner/forget.go",
		edits: []string{"case !s.Up && (st.State == node.StateFailed || st.State == node.StateStopped):", "case true:"},
		pkg:   "backup/runner", by: []string{"TestForgetNeverStopsTheNode"},
		world: "a node is stopped behind the back of whoever decides that, the holder's as well",
	},
	{
		name: "backup: a rescue deletes the state itself", guard: wayBack, file: "backup/runner/rescue.go",
		edits: []string{"\t\"slices\"\n", "\t\"os\"\n\t\"slices\"\n",
			"\treturn \"\", s.loadSnapshot(tx, c, plan, asideSuffix(exit))\n",
			"\t_ = os.RemoveAll(s.paths.Data(\"state\"))\n\treturn \"\", s.loadSnapshot(tx, c, plan, asideSuffix(exit))\n"},
		pkg: "backup/runner", by: []string{"TestOnlyTheMoverTouchesTheNodesData"},
		world: "a node's data is deleted without a journal, and cannot be put back",
	},
}
