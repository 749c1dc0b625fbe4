package mutation_test

// gateMutants remove the signing gate's own checks, and those that make its node's log trustworthy.
var gateMutants = []mutant{
	{
		name: "gate: slots below First are signed", guard: rangeCheck, file: "node/gate/decide.go",
		edits: []string{"case b.slot < p.First || b.slot > p.Last:", "case b.slot > p.Last:"},
		pkg:   "node/gate", by: []string{"TestGateAgainstModel", "TestLineSequences"},
		world: "a new holder whose node was thawed in the middle of a block signs that block's slot, which was the old holder's",
	},
	{
		name: "gate: slots beyond Last are signed", guard: rangeCheck, file: "node/gate/decide.go",
		edits: []string{"case b.slot < p.First || b.slot > p.Last:", "case b.slot < p.First:"},
		pkg:   "node/gate", by: []string{"TestGateAgainstModel", "TestLineSequences", "TestPermitAndClose"},
		world: "a holder that is cut off goes on signing when its range has run out, beside the next one: the plain double signature",
	},
	{
		name: "gate: follows a late call with an older lease", guard: epochCheck, file: "node/gate/gate.go",
		edits: []string{"if (p.Epoch != 0 && p.Epoch < g.newestEpoch) || p == g.permit {", "if p == g.permit {"},
		pkg:   "node/gate", by: []string{"TestGateAgainstModel", "TestPermitAndClose"},
		world: "a goroutine that was held up hands the gate the lease of an earlier epoch, and it signs slots that went to another since",
	},
	{
		name: "gate: a slot below the highest is signed again", guard: highestSlot, file: "node/gate/decide.go",
		edits: []string{"case !b.recorded && b.slot <= g.highest:", "case false:"},
		pkg:   "node/gate", by: []string{"TestGateAgainstModel", "TestPermitAndClose"},
		world: "nodeos aborts a block and builds its slot once more (a pause, a fork switch, a thaw): two blocks for one slot within one lease",
	},
	{
		name: "gate: the highest slot is not kept", guard: highestSlot, file: "node/gate/decide.go",
		edits: []string{"g.highest = max(g.highest, s.Slot)\n", "\n"},
		pkg:   "node/gate", by: []string{"TestGateAgainstModel", "TestPermitAndClose"},
		world: "as above",
	},
	{
		name: "gate: the highest slot is forgotten when nodeos restarts", guard: highestSlot, file: "node/gate/pipe.go",
		edits: []string{"g.run = r\n", "g.run = r\n\tg.highest = 0\n"},
		pkg:   "node/gate", by: []string{"TestGateAgainstModel"},
		world: "a node that was killed and comes back within its lease on a state without its last blocks signs their slots again",
	},
	{
		name: "gate: the slot is recorded after the key has answered", guard: recordFirst, file: "node/gate/decide.go",
		edits: []string{"\tg.record(record, q)\n", "", "\tif failure != nil {", "\tif failure == nil {\n\t\tg.record(record, q)\n\t}\n\tif failure != nil {"},
		pkg:   "node/gate", by: []string{"TestCloseDoesNotWaitForTheKeyButCountsIt", "TestSignerFailureCountsAsSigned"},
		world: "a release while the key is being asked gives back the slot whose signature arrives a moment later: the next holder signs it, too",
	},
	{
		name: "gate: a slot whose key did not answer in time counts as unsigned", guard: recordFirst, file: "node/gate/decide.go",
		edits: []string{"if failure != nil {\n", "if failure != nil {\n\t\tg.highest, g.records = record.Slot-1, g.records[:len(g.records)-1]\n"},
		pkg:   "node/gate", by: []string{"TestSignerFailureCountsAsSigned"},
		world: "a keosd that is slow signs after all; the slot was released meanwhile and signed by another",
	},
	{
		name: "gate: Close reports only what was given", guard: recordFirst, file: "node/gate/gate.go",
		edits: []string{"if g.records[i].Epoch == epoch {", "if g.records[i].Epoch == epoch && g.records[i].Given {"},
		pkg:   "node/gate", by: []string{"TestCloseDoesNotWaitForTheKeyButCountsIt", "TestSignerFailureCountsAsSigned"},
		world: "as above",
	},
	{
		name: "gate: the request handler does not read the pipe", guard: drainInside, file: "node/gate/decide.go",
		edits: []string{"empty = g.drain(g.run, maxDrainPackets)", "empty = true"},
		pkg:   "node/gate", by: []string{"TestRequestReadsTheNewestLine", "TestGateAgainstModel", "TestLineSequences"},
		world: "the gate decides by the line of the block before: a refused slot, or a digest of this block signed for the slot of the last",
	},
	{
		name: "gate: a closed epoch signs", guard: finality, file: "node/gate/decide.go",
		edits: []string{"case p.Epoch <= g.closedEpoch:", "case false:"},
		pkg:   "node/gate", by: []string{"TestNothingIsSignedAfterClose", "TestGateAgainstModel", "TestPermitAndClose"},
		world: "a handoff: the source signs one more block after it told its last one, in a slot that is the target's already",
	},
	{
		name: "gate: Close closes nothing", guard: finality, file: "node/gate/gate.go",
		edits: []string{"if epoch > g.closedEpoch {\n\t\tg.closedEpoch = epoch\n", "if epoch > g.closedEpoch {\n"},
		pkg:   "node/gate", by: []string{"TestNothingIsSignedAfterClose", "TestGateAgainstModel", "TestPermitAndClose"},
		world: "as above",
	},
	{
		name: "manager: the incarnation is the member's, not the process's", guard: incarnation, file: "manager/manager.go",
		edits: []string{"incarnation: newIncarnation()}", `incarnation: hex.EncodeToString([]byte((c.Manager.ID + "0123456789abcdef")[:16]))}`},
		pkg:   "test/wiring", by: []string{"TestEveryStartIsAnIncarnation"},
		world: "a manager that was killed comes back within its range with an empty gate and signs what its predecessor signed",
	},
	{
		name: "gate: any line within a text counts", guard: packetTrust, file: "node/gate/pipe.go",
		edits: []string{"g.line(r, string(text))", `for line := range strings.SplitSeq(string(text), "\n") { g.line(r, line) }`},
		pkg:   "node/gate", by: []string{"TestForgedLine", "TestRandomPackets"},
		world: "a stranger's handshake with newlines in it announces a block for a slot of his choice: the gate signs the next digest for it",
	},
	{
		name: "gate: a text in more than one packet counts", guard: packetTrust, file: "node/gate/pipe.go",
		edits: []string{"case trusted:", "case trusted, untrusted:"},
		pkg:   "node/gate", by: []string{"TestLineSequences"},
		world: "lines that two threads wrote into each other, or a text cut where an attacker wants, pass as a slot line",
	},
	{
		name: "gate: a newline within a packet is no trouble", guard: packetTrust, file: "node/gate/frame.go",
		edits: []string{"case !full:", "case false:"},
		pkg:   "node/gate", by: []string{"TestLineSequences"},
		world: "a nodeos whose stdout is buffered, or wrapped by a script, is not noticed: its packets are no lines any more",
	},
	{
		name: "gate: any thread, file and level may announce a block", guard: packetTrust, file: "node/gate/line.go",
		edits: []string{"ok && isTrustedHeader(s) && strings.TrimRight", "ok && strings.TrimRight"},
		pkg:   "node/gate", by: []string{"TestLineSequences"},
		world: "a message of the p2p thread whose text begins like a slot line moves the gate",
	},
	{
		name: "gate: the pipe does not keep writes apart", guard: packetTrust, file: "node/gate/pipe.go",
		edits: []string{"unix.O_DIRECT|unix.O_CLOEXEC", "unix.O_CLOEXEC"},
		pkg:   "node/gate", by: []string{"TestOpenGivesAPacketPipe", "TestLineSequences"},
		world: "texts and newlines run together: no line can be trusted, nothing is signed",
	},
	{
		name: "node: other loggers share stdout", guard: packetTrust, file: "node/config_logging.go",
		edits: []string{`Level: "info", Enabled: new(true), Appenders: []string{"stderr"}})`, `Level: "info", Enabled: new(true), Appenders: []string{"stdout"}})`},
		pkg:   "node", by: []string{"TestBuildLogging"},
		world: "p2p text comes into the pipe that the gate trusts; only the packet rule is left between a stranger and a forged slot",
	},
	{
		name: "node: nodeos starts producing", guard: pausedAlways, file: "node/config_build.go",
		edits: []string{`{Key: "pause-on-startup", Value: "true"}`, `{Key: "pause-on-startup", Value: "false"}`},
		pkg:   "node", by: []string{"TestBuild"},
		world: "every node that starts asks its gate at once, is refused, postpones incoming blocks and orphans two or three of its own",
	},
}

const (
	waitsUndecided = "a waiting request is undecided [S12]"
	gateWaits      = "the gate waits for the extension [L4]"
	signerReported = "the gate reports a failing signer [L16]"
)

var _ = register(
	mutant{
		name: "waiting gate: the decision before the wait is kept", guard: waitsUndecided, file: "node/gate/decide.go",
		edits: []string{`g.check(q, g.permit, savanna); reason != "" {`, `g.check(q, g.permit, savanna); reason != "" && (q.awaited == nil || reason == ReasonOutOfRange) {`},
		pkg:   "node/gate", by: []string{"TestWaitingRequestIsCheckedAgain"},
		world: "a request that waits through a handoff is signed after the gate has closed, in a slot that is the target's already",
	},
	mutant{
		name: "waiting gate: a wanted slot counts as granted", guard: waitsUndecided, file: "node/gate/decide.go",
		edits: []string{"g.check(q, g.permit, savanna)", "g.check(q, Permit{g.permit.Epoch, g.permit.First, max(g.permit.Last, g.waitingSlot)}, savanna)"},
		pkg:   "node/gate", by: []string{"TestWaitingRequestIsCheckedAgain"},
		world: "a holder that is cut off signs the slot that it asked for in vain, which the leader has granted to another",
	},
	mutant{
		name: "waiting gate: the slot is recorded before the wait", guard: waitsUndecided, file: "node/gate/wait.go",
		edits: []string{"\tif q.awaited == nil {\n", "\tif q.awaited == nil {\n\t\tg.record(Signed{Epoch: g.permit.Epoch, Slot: g.run.block.slot}, *q)\n"},
		pkg:   "node/gate", by: []string{"TestWaitingRequestIsCheckedAgain", "TestRequestWaitsForTheExtension"},
		world: "a release names a slot beyond the range and is refused; if a grant to this member follows, the slot cannot be built again",
	},
	mutant{
		name: "waiting gate: the request goes with whatever block is announced", guard: waitsUndecided, file: "node/gate/decide.go",
		edits: []string{"case q.awaited != nil && q.awaited != b:", "case false:"},
		pkg:   "node/gate", by: []string{"TestWaitingRequestIsCheckedAgain"},
		world: "a nodeos that gives a request up without closing its connection gets the old block signed under the slot of its next",
	},
	mutant{
		name: "waiting gate: an abandoned request is signed", guard: waitsUndecided, file: "node/gate/decide.go",
		edits: []string{"switch err := q.hungUp(); {", "switch err := q.hungUp(); {\n\tcase q.awaited != nil:"},
		pkg:   "node/gate", by: []string{"TestWaitingRequestIsCheckedAgain"},
		world: "a signature is made for a block that nodeos has dropped, and its slot counts as signed [S6]",
	},
	mutant{
		name: "waiting gate: refuses at once", guard: gateWaits, file: "node/gate/serve.go",
		edits: []string{"\tg.await(ctx, &q)\n", ""},
		pkg:   "node/gate", by: []string{"TestWaitOnTheSocket"},
		world: "each extension that comes a moment late costs a slot and pauses the node; full blocks cost most of a window",
	},
	mutant{
		name: "waiting gate: tells nobody", guard: gateWaits, file: "node/gate/wait.go",
		edits: []string{"\t\tg.notify()\n", ""},
		pkg:   "node/gate", by: []string{"TestRequestWaitsForTheExtension"},
		world: "each full block waits until the holder extends by the clock",
	},
	mutant{
		name: "waiting gate: waits whatever the request lacks", guard: gateWaits, file: "node/gate/wait.go",
		edits: []string{`reason != "" || g.run.block.slot`, `reason == ReasonNoLine || g.run.block.slot`},
		pkg:   "node/gate", by: []string{"TestOnlyAMissingExtensionIsWaitedFor", "TestWaitingRequestIsCheckedAgain"},
		world: "after a handoff the source's nodeos stands for 1.2 s, and neither pauses nor applies the target's blocks",
	},
	mutant{
		name: "waiting gate: a wait counts against the node", guard: gateWaits, file: "node/monitor.go",
		edits: []string{"held := stuck && m.cfg.Waits() != waits;", "held := waits > m.cfg.Waits();"},
		pkg:   "node", by: []string{"TestMonitorExcusesTheGatesWaits"},
		world: "two slow commits in a row make the holder's node unhealthy, and it gives up a lease that it could use",
	},
	mutant{
		name: "failing signer: a failure is not reported", guard: signerReported, file: "node/gate/decide.go",
		edits: []string{"\t\tg.signerFailed = record.Slot\n", ""},
		pkg:   "node/gate", by: []string{"TestSignerFailureIsReportedWhenItHappens"},
		world: "a holder whose signer is dead keeps the lease for more slots, and signs none of them",
	},
	mutant{
		name: "failing signer: a slow one is not reported", guard: signerReported, file: "node/gate/decide.go",
		edits: []string{"func() { g.reportSlowSigner(slot) }", "func() { _ = slot }"},
		pkg:   "node/gate", by: []string{"TestSignerFailureIsReportedWhenItHappens"},
		world: "a signer that takes a second loses every other slot and never causes a failover, because nodeos waits for it",
	},
)

func inFraming(name, file, old, changed, test, world string) mutant {
	return caughtIn("node/gate", test, packetTrust, "framing: "+name, "node/gate/"+file, old, changed, world)
}

var _ = register(
	inFraming("any requester's stdout will do", "stdout.go", `from.target != "" && from.target != r.pipe`, "false",
		"TestTheRequesterMustWriteToThePipe", "behind a slow filter, a block is signed under the slot before it"),
	inFraming("one write needs no inspection", "pipe.go", "l.oneWrite = r.frame.oneWrite", "",
		"TestALaggingFilterGetsNoSignature", "behind a hidden filter, a block is signed under the slot before it"),
	inFraming("a reopened pipe will do", "stdout.go", " && from.packets", "",
		"TestTheRequesterMustWriteToThePipe", "lines merge, and hide the start of another slot"),
	inFraming("a full packet surely ends its text", "frame.go", "f.trust = doubtful", "f.trust = trusted",
		"TestForgedLine", "the end of a long text names a slot"),
	inFraming("a doubtful start is ignored", "pipe.go", "l.kind = lineVoid", "return",
		"TestADoubtfulStartEndsTheAnnouncement", "a block that was started again is signed under its first slot"),
	inFraming("a doubtful timer is ignored", "frame.go", "f.trust = doubtful", "f.trust = untrusted",
		"TestALineThatFillsItsPacketsCostsNoBlock", "a failing transaction costs a slot"),
	inFraming("any text chooses two writes", "frame.go", "hasHeader(trimJournalPrefix(string(f.text)))", "true",
		"TestAWrappersOutputDoesNotChooseTheFraming", "a wrapper's echo ends production"),
	inFraming("no text chooses two writes", "frame.go", "hasHeader(trimJournalPrefix(string(f.text)))", "false",
		"TestTheFramingsDoNotMix", "a line-buffered Spring 1.2 lets a stranger's newline begin a line"),
	inFraming("two writes may follow one", "frame.go", "if f.oneWrite {", "if false {",
		"TestTheFramingsDoNotMix", "after an adoption, the end of a text names a slot"),
	inFraming("a wrapper's text voids nothing", "frame.go", "!f.full && !mayBeginLine(p)", "false",
		"TestASwallowedStartEndsTheAnnouncement", "an echo hides the start of another slot"),
	inFraming("Leap may use one write", "pipe.go", "r.frame.twoWrites = true", "r.frame.twoWrites = false",
		"TestTheFramingsDoNotMix", "a peer's text in an exception begins a line"),
)
