package mutation_test

const (
	oldNodeEnded = "no takeover while the old node runs"
	yieldFirst   = "no old node starts before a yield"
	goalSeen     = "attach and detach succeed only on evidence"
	sparesTheOld = "attach and detach harm nothing of the operator's"
)

var _ = register(
	mutant{
		name: "attach: the stop command's return is the node's end", guard: oldNodeEnded, file: "node/attach/stopold.go",
		edits: []string{"if len(old) == 0 {\n\t\treturn \"\"", "if len(old) == 0 || e.stop.finished() {\n\t\treturn \"\""},
		pkg:   "node/attach", by: []string{"TestAttachThenDetach", "TestAttachRollsBack"},
		world: "a script that gives up or does nothing is believed",
	},
	mutant{
		name: "attach: only the planned process counts", guard: oldNodeEnded, file: "node/attach/oldnode.go",
		edits: []string{"if !n.Managed {", "if !n.Managed && n.PID == r.PID {"},
		pkg:   "node/attach", by: []string{"TestAttachThenDetach"},
		world: "a node that has restarted since the plan is never stopped",
	},
	mutant{
		name: "attach: a third node is not looked for", guard: oldNodeEnded, file: "node/attach/proof.go",
		edits: []string{"if block == 0 {", "if true {"},
		pkg:   "node/attach", by: []string{"TestThirdNodeAfterAnInterruption"},
		world: "a repeated attach signs beside the standby that the operator resumed in the meantime",
	},
	mutant{
		name: "detach: a node on other data is overlooked", guard: oldNodeEnded, file: "node/attach/oldnode.go",
		edits: []string{"if r.isStray(&n) &&", "if false &&"},
		pkg:   "node/attach", by: []string{"TestDetachRollsBack"},
		world: "the failure is blamed on a node that did not start, while one with the key runs",
	},
	mutant{
		name: "detach: the record says whether to yield", guard: yieldFirst, file: "node/attach/toold.go",
		edits: []string{"if !m.oldSigns {\n\t\treturn nil", "if !m.oldSigns || m.r.Step == Stopping {\n\t\treturn nil"},
		pkg:   "node/attach", by: []string{"TestDetachAfterTakeoverByHand"},
		world: "after an interrupted attach and a takeover by hand, the old node signs beside the other members",
	},
	mutant{
		name: "detach: a member that has left needs no yield", guard: yieldFirst, file: "node/attach/toold.go",
		edits: []string{"return errNoYield\n", "return nil\n"},
		pkg:   "node/attach", by: []string{"TestKeepProduction"},
		world: "the old node of a member that has left signs beside the cluster",
	},
	mutant{
		name: "detach: a yield that failed is good enough", guard: yieldFirst, file: "node/attach/toold.go",
		edits: []string{"if err == nil || m.yielded {", "if true {"},
		pkg:   "node/attach", by: []string{"TestNoStartWithoutAYield"},
		world: "a member that is cut off starts its old node while the others sign",
	},
	mutant{
		name: "detach: once a standby, always a standby", guard: yieldFirst, file: "node/attach/checks.go",
		edits: []string{"case compareKeys(", "case false && compareKeys("},
		pkg:   "node/attach", by: []string{"TestSpareKeyBecameTheLiveOne"},
		world: "a standby whose key the chain wants by now does not take over",
	},
	mutant{
		name: "attach: a ready side is called producing", guard: goalSeen, file: "node/attach/proof.go",
		edits: []string{"if s.signed > p.after {", "if s.notReadyReason == \"\" {"},
		pkg:   "node/attach", by: []string{"TestAttachRollsBack", "TestFarWindow"},
		world: "attach reports success although the gate refuses every block",
	},
	mutant{
		name: "attach: this member's failed node is ignored", guard: goalSeen, file: "node/attach/run.go",
		edits: []string{"err := m.act(ctx, switchSteps...)", "m.lastResort = true\n\terr := m.act(ctx, switchSteps...)"},
		pkg:   "node/attach", by: []string{"TestAttachRollsBack"},
		world: "attach succeeds and leaves its host without a node",
	},
	mutant{
		name: "detach: a paused producer stays paused", guard: goalSeen, file: "node/attach/startold.go",
		edits: []string{"case paused && c.needsResume(", "case false && paused && c.needsResume("},
		pkg:   "node/attach", by: []string{"TestAttachThenDetach", "TestRecordOfTheFirstRelease"},
		world: "a producer that was resumed by hand cannot be detached",
	},
	mutant{
		name: "detach: the old key is not compared", guard: goalSeen, file: "node/attach/checks.go",
		edits: []string{"case hasKey(producer, setup.keys):", "case true:"},
		pkg:   "node/attach", by: []string{"TestRotatedKey"},
		world: "the cluster yields to a node that cannot sign",
	},
	mutant{
		name: "detach: no way back to the cluster", guard: goalSeen, file: "node/attach/detach.go",
		edits: []string{"return m.fallBack(ctx, err)", "return err"},
		pkg:   "node/attach", by: []string{"TestDetachRollsBack"},
		world: "nobody produces after an old node that does not start",
	},
	mutant{
		name: "attach: a signal ends the move halfway", guard: goalSeen, file: "node/attach/detach.go",
		edits: []string{"ctx = context.WithoutCancel(ctx)\n\tr.Produced", "r.Produced"},
		pkg:   "node/attach", by: []string{"TestFaultAtEveryStep"},
		world: "a dropped SSH session leaves nobody producing",
	},
	mutant{
		name: "detach: a recent head counts as ready", guard: goalSeen, file: "node/attach/startold.go",
		edits: []string{"if c.follows {", "if true {"},
		pkg:   "node/attach", by: []string{"TestAnOldNodeThatReceivesNoBlockIsNotReady"},
		world: "detach succeeds for a node that receives no block, and nobody signs",
	},
	mutant{
		name: "attach: a rollback undoes every step", guard: yieldFirst, file: "node/attach/run.go",
		edits: []string{"m.acted.among(switchSteps)", "switchSteps"},
		pkg:   "node/attach", by: []string{"TestAttachDoesNotStartANodeThatItDidNotStop"},
		world: "a node that the operator has stopped for a failover signs beside the backup",
	},
	mutant{
		name: "detach: options for one start run again", guard: sparesTheOld, file: "node/attach/startline.go",
		edits: []string{"if problem != \"\" && !m.AllowOneStart {", "if false {"},
		pkg:   "node/attach", by: []string{"TestDetachRollsBack", "TestOneStartOptionsNeverRunAgain"},
		world: "--delete-all-blocks in a start script deletes the chain",
	},
	mutant{
		name: "attach: any enclosing unit is stopped", guard: sparesTheOld, file: "node/attach/findowner.go",
		edits: []string{"err = s.checkUnit(ctx, n)", ""},
		pkg:   "node/attach", by: []string{"TestUnitMustBeTheNodesOwn"},
		world: "cron or supervisord is stopped, and kept from starting",
	},
	mutant{
		name: "attach: the data is not reserved", guard: sparesTheOld, file: "node/data_in_use.go",
		edits: []string{"return l.reservationError()", "return nil"},
		pkg:   "node", by: []string{"TestReservation"},
		world: "a stop script that kills by name hits the manager's nodeos",
	},
)
