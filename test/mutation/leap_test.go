package mutation_test

const derivedSlot = "a derived slot is certain [S13]"

// leapMutant removes a rule by which the gate derives a slot from the log of Leap 5.
func leapMutant(name, file, old, with, world string) mutant {
	return mutant{
		name: "leap: " + name, guard: derivedSlot, file: "node/gate/" + file, edits: []string{old, with},
		pkg: "node/gate", by: []string{"TestLeapSlot"}, world: world,
	}
}

const wrongSlot = "the gate records one slot and signs a block of another, which may be the next holder's"

var _ = register(
	leapMutant("an uncertain slot is signed", "decide.go", `case b.uncertainReason != "":`, "case false:", wrongSlot),
	leapMutant("the head's time is ignored", "leap.go", "max(chain.SlotAt(from), l.head.Slot) + 1", "chain.SlotAt(from) + 1",
		"with full blocks the holder signs up to 12 slots beyond its lease"),
	leapMutant("the head's number is not checked", "leap.go", "l.head.Num == 0 || l.head.Num+1 != num", "l.head.Num == 0", wrongSlot),
	leapMutant("the line's second time is ignored", "leap.go", "case chain.SlotAt(to) >= line.slot:", "case false:", wrongSlot),
	leapMutant("a clock that runs backwards is believed", "leap.go", "case stepped || to < from:", "case stepped:", wrongSlot),
	leapMutant("a clock that was set is believed", "leap.go", "if l.clockSet() {", "if false {", wrongSlot),
	leapMutant("a clock step taints only the lines that were written", "leap.go", "l.step = stepWriting", "l.step = stepPast", wrongSlot),
	leapMutant("the head outlasts a fork switch", "leap.go", "l.forgetHead()\n\t\treturn logLine{kind: lineVoid}", "return logLine{kind: lineVoid}", wrongSlot),
	leapMutant("an announcement outlasts a fork switch", "leap.go", "return logLine{kind: lineVoid}, true", "return logLine{}, true", wrongSlot),
	leapMutant("a block of another fork counts as the head", "leap.go", `{LogNotApplied, "on_incoming_block"},`, "", wrongSlot),
	leapMutant("the head outlasts a report in an unknown form", "leap.go", "} else {\n\t\t\t\tl.forgetHead()\n\t\t\t}", "}", wrongSlot),
	leapMutant("any thread and function may report the head", "leap.go", `ok && writtenBy("info ", producerFile, report.method)`, "ok",
		"a stranger's text at the start of a message chooses the slot"),
	leapMutant("the head outlasts a garbled line", "pipe.go", "r.leap.forgetHead()", "", wrongSlot),
	leapMutant("an answer from before a fork switch counts", "leap.go", "l.headResets == headResets &&", "l.headResets >= headResets &&", wrongSlot),
	leapMutant("any version is read as Leap 5", "leap.go", " && leapVersion.MatchString(message)", "",
		"the slot of a nodeos that chooses it differently is guessed"),
	leapMutant("an old answer replaces the head", "leap.go", " && head.Num > l.head.Num", "", "a slow get_info costs a slot"),
	leapMutant("a retry is voided by the attempt before it", "line.go", "a.derived && a.phase == phaseStarted", "false",
		"after one refusal the holder never signs again"),
	leapMutant("an exception voids the announcement", "frame.go", "odd || !f.exceptions", "true",
		"each refusal causes the next, and a stranger's invalid block costs slots"),
	mutant{
		name: "leap: the operator may silence the default logger", guard: derivedSlot, file: "node/config_logging_leap.go",
		edits: []string{`l.Level = "info"`, ""}, pkg: "node", by: []string{"TestLeapLogging"},
		world: "the gate sees neither the version nor the head, and signs nothing",
	},
)
