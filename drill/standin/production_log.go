package standin

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"time"
)

// anyLine is a placeholder for line numbers that nothing parses.
const anyLine = 1

var (
	siteStart    = prodSite(anyLine, "start_block")
	siteTimer    = prodSite(anyLine, "operator()")
	siteFailure  = prodSite(2981, "maybe_produce_block")
	siteDecision = prodSite(2090, "determine_pending_bl")
	siteArrival  = prodSite(925, "on_incoming_block")
)

// productionLog writes the log lines of docs/design/standin.md. The manager parses them, so their text is fixed.
type productionLog struct {
	out       *logger
	clock     clock
	leap      bool
	savanna   bool
	startForm string // --sim-start-line
	failing   int    // number of failed transactions to log per block (B25)
}

func newProductionLog(n *Node) productionLog {
	l := productionLog{
		out: n.log, clock: n.clock, leap: n.chain.leap, savanna: n.chain.savanna,
		startForm: n.opts.get("sim-start-line"), failing: n.opts.profile().Failing,
	}
	if l.leap && l.startForm == "" {
		l.startForm = "leap5"
	}
	return l
}

func (l productionLog) debug(at site, format string, args ...any) {
	l.out.log(logProducer, levelDebug, at, format, args...)
}

func (l productionLog) info(at site, format string, args ...any) {
	l.out.log(logProducer, levelInfo, at, format, args...)
}

func (l productionLog) launching(producers int) {
	l.info(prodSite(1642, "plugin_startup"), "Launching block production for %d producers at %s.",
		producers, formatTime(l.clock.now()))
}

func (l productionLog) starting(s situation) {
	for i := range l.failing {
		l.debug(prodSite(anyLine, "report"), "Dropped 1 trxs, account: spammer%d, reason: assert", i)
	}
	num, slot := s.head.num+1, s.slot()
	switch l.startForm {
	case "none":
	case "leap5": // the gate derives the slot from the logged time (fact 63)
		l.debug(siteStart, "Starting block #%d at %s producer %s", num, formatTime(s.now), s.producer)
	default:
		l.debug(siteStart, "Starting block #%d %s producer %s, deadline %s",
			num, slotTime(slot), s.producer, formatTime(s.dueTime(slot)))
	}
}

func (l productionLog) timer(num uint32) {
	l.debug(siteTimer, "Produce block timer for %d running at %s", num, formatTime(l.clock.now()))
}

func (l productionLog) returned(num uint32, produced bool) {
	l.debug(siteTimer, "Producing Block #%d returned: %t", num, produced)
}

// failed writes the FAILED and ABORT lines.
func (l productionLog) failed(err error) {
	exception, ok := errors.AsType[*chainError](err)
	if !ok {
		exception = newError(0, "exception", "unspecified", err.Error(), "", siteFailure)
	}
	l.out.log(logDefault, levelWarn, siteFailure, "%s", exception.detail())
	l.debug(siteFailure, "Aborting block due to produce_block error")
}

func (l productionLog) waitingAfterFailure(until time.Time) { l.waiting(siteFailure, until) }

func (l productionLog) waitingForWindow(until time.Time) { l.waiting(siteDecision, until) }

func (l productionLog) waiting(at site, until time.Time) {
	l.debug(at, "Not starting block until %s", formatTime(until))
}

func (l productionLog) notProducing(o obstacle) {
	const format = "Not producing block because %s"
	if l.leap && o.details != "" { // reasons that have no details (B16) are the same in Leap (B30)
		l.out.log(logDefault, levelError, siteStart, format, o.reason)
		return
	}
	l.out.log(logProducer, o.level, siteDecision, format, o.reason+o.details)
}

func (l productionLog) busy(best *node) {
	l.info(siteArrival, "producing, fork database head at: #%d id: %s", best.num, best.id)
}

func (l productionLog) paused() { l.info(prodSite(1716, "pause"), "Producer paused.") }

func (l productionLog) resumed() { l.info(prodSite(1207, "resume"), "Producer resumed.") }

func (l productionLog) resumedNow() {
	l.info(prodSite(1204, "resume"), "Producer resumed. Scheduling production.")
}

func (l productionLog) terminating(head, last uint32) {
	l.out.log(logDefault, levelInfo, site{"controller.cpp", 5058, "should_terminate"},
		"Block %d reached configured maximum block %d; terminating", head, last)
}

func (l productionLog) produced(n *node) {
	confirmed := ", confirmed: 0"
	if l.savanna {
		confirmed = ""
	}
	c := costsOf(n.block)
	l.out.log(logDefault, levelInfo, site{"controller.cpp", 3592, "log_applied"},
		"Produced block %s [trxs: %d, lib: %d%s, net: %d, cpu: %d us, elapsed: %d us, producing time: %d us]",
		blockTitle(n), len(n.block.Trxs), loggedLib(n), confirmed, c.net, c.cpu, c.elapsed, c.total)
}

func (l productionLog) producedByLeap(n *node) {
	l.out.log(logDefault, levelInfo, prodSite(2657, "produce_block"), "Produced block %s [trxs: %d, lib: %d, %s]",
		blockTitle(n), len(n.block.Trxs), loggedLib(n), costsOf(n.block).leapText())
}

// receivedByLeap logs a received block after the head has been updated (B29).
func (l productionLog) receivedByLeap(n, head *node) {
	now := l.clock.now()
	if now.Sub(slotStart(n.block.Slot)) > syncingAge && n.num%1000 != 0 {
		return
	}
	report := func(what string, about *node, libLabel string) {
		b := about.block
		l.out.log(logDefault, levelInfo, siteArrival, "%s %s [trxs: %d, %s: %d, %s, latency: %d ms]",
			what, blockTitle(about), len(b.Trxs), libLabel, loggedLib(head), costsOf(b).leapText(),
			now.Sub(slotStart(b.Slot)).Milliseconds())
	}
	report("Received block", n, "lib")
	if n.id != head.id {
		report("Block not applied to head", head, "dpos")
	}
}

func blockTitle(n *node) string {
	return fmt.Sprintf("%s... #%d @ %s signed by %s", n.id.Short(), n.num, slotTime(n.block.Slot), n.block.Producer)
}

// blockCosts holds fake costs: net in bytes, the rest in microseconds.
type blockCosts struct{ net, cpu, elapsed, total int }

func costsOf(b *Block) blockCosts {
	return blockCosts{120 * len(b.Trxs), 100 + 100*len(b.Trxs), 20 + rand.IntN(60), 150 + rand.IntN(300)}
}

func (c blockCosts) leapText() string {
	return fmt.Sprintf("confirmed: 0, net: %d, cpu: %d, elapsed: %d, time: %d", c.net, c.cpu, c.elapsed, c.total)
}
