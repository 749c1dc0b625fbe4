package mutation_test

const (
	oneVoter = "no node gets a finalizer key with which another node votes"
	keyStays = "no configuration silently removes a registered finalizer key"
)

// The guards that keep a finalizer key with one host.
var _ = register(
	mutant{
		name: "updater: starts the node with a brought key", guard: oneVoter, file: "node/update/start.go",
		edits: []string{"u.permittedConfig().build(", "u.adopted.build("},
		pkg:   "node/update", by: []string{"TestWhichKeysANodeStartsWith"},
		world: "a new member votes beside the old producer, with the same key",
	},
	mutant{
		name: "key watch: takes a lack of certificates for silence", guard: oneVoter, file: "node/finalizer/watch.go",
		edits: []string{"return votesHidden", "return keySilent"},
		pkg:   "node/finalizer", by: []string{"TestWatch"},
		world: "a second node votes with our key just when the chain has no quorum",
	},
	mutant{
		name: "updater: offers a configuration without the key", guard: keyStays, file: "node/update/ondisk.go",
		edits: []string{"u.checkRemovedKeys(local); err != nil", "u.checkRemovedKeys(local); false && err != nil"},
		pkg:   "node/update", by: []string{"TestATemplateWithoutTheNodesKey"},
		world: "a new nodeos.ini ends our vote",
	},
	mutant{
		name: "updater: retires the active key", guard: keyStays, file: "node/update/removedkeys.go",
		edits: []string{"else if !active {", "else if !active || known {"},
		pkg:   "node/update", by: []string{"TestATemplateWithoutTheNodesKey"},
		world: "a rollout ends our vote before another key is active",
	},
	mutant{
		name: "updater: frees a key while its node is down", guard: oneVoter, file: "node/update/broughtkeys.go",
		edits: []string{"if sampleErr != nil || ", "if sampleErr == nil && "},
		pkg:   "node/update", by: []string{"TestResetFreesNoKeyWhileTheNodeIsDown"},
		world: "finalizer reset starts a second voter beside the old producer",
	},
)
