package gate

import (
	"cmp"
	"fmt"
	"strings"

	"roundtable/chain"
)

const (
	// maxSilentSlots is how many slots nodeos may spend applying new blocks without starting one. Paused or not, it
	// starts a block after applying others (docs/design/nodeos.md, fact 57). The limit counts slots, not blocks, because a
	// whole window of full blocks can arrive in one burst.
	maxSilentSlots = 8
	// newBlockAge is the maximum age, in slots, at which a block counts as new. A node that is catching up starts no
	// blocks.
	newBlockAge = 4
	// maxUnannouncedRequests limits consecutive signature requests for a block that the log has not announced. A
	// garbled line occasionally causes one.
	maxUnannouncedRequests = 3
	// failureSlots is how many slots a failed signing attempt counts against the node. The failure must expire, because
	// an unfit member never gets the lease, and so could never retry.
	failureSlots = 120
	// maxQuoted limits the length of a log line quoted in the member's report.
	maxQuoted = 80
)

// logHealth collects evidence that the gate cannot parse the log of one nodeos run. Each item lasts until the log
// disproves it or nodeos restarts. The timer and unannounced fields also expire, unless their cause is a stdoutProblem,
// which lasts as long as the process.
type logHealth struct {
	start         string // what is wrong with the newest `Starting block` line
	timer         string // what is wrong with the newest `Produce block timer` line
	unannounced   int    // consecutive requests without a matching announcement
	stdoutProblem string // what was wrong with the stdout of the last unannounced request, if anything

	failedAt chain.Slot // clock slot when timer or unannounced was last set

	// The clock slots at which nodeos applied its first and last new block since the last `Starting block` line.
	silentFrom, silentTo chain.Slot
}

func (l *logHealth) read(line logLine, now chain.Slot) {
	switch {
	case line.kind == lineStart:
		l.start = ""
		l.silentFrom = 0
		l.silentTo = 0
	case line.kind == lineTimer:
		l.timer = ""
	case line.thread != "":
		l.start = fmt.Sprintf("its blocks are started by the thread %q, not by the main thread", strings.TrimSpace(line.thread))
	case strings.HasPrefix(line.unknown, LogStarting):
		l.start = "unknown line " + quote(line.unknown)
	case line.unknown != "":
		l.timer = "unknown line " + quote(line.unknown)
		l.failedAt = now
	}
}

func quote(message string) string {
	if len(message) > maxQuoted {
		message = message[:maxQuoted] + "..."
	}
	return fmt.Sprintf("%+q", message)
}

// problem returns why no block of this run can be signed, or "".
func (l *logHealth) problem(now chain.Slot) string {
	failedRecently := now < l.failedAt+failureSlots
	switch {
	case l.stdoutProblem != "" && (l.unannounced >= maxUnannouncedRequests || (l.unannounced > 0 && l.start != "")):
		return l.stdoutProblem
	case l.start != "":
		return l.start
	case l.timer != "" && failedRecently:
		return l.timer
	case l.unannounced >= maxUnannouncedRequests && failedRecently:
		return "it requests signatures without announcing the block"
	case l.silentTo-l.silentFrom >= maxSilentSlots:
		return `it follows the chain without writing "Starting block" lines`
	}
	return ""
}

// Applied tells the gate that nodeos has applied a slot's block, so that the gate can notice missing `Starting block`
// lines.
func (g *Gate) Applied(slot chain.Slot) {
	g.mu.Lock()
	defer g.mu.Unlock()
	r, now := g.run, g.clock()
	if r == nil || slot+newBlockAge < now || slot < r.block.slot { // an old block, or its successor has been announced
		return
	}
	r.log.silentFrom = cmp.Or(r.log.silentFrom, now)
	r.log.silentTo = max(now, r.log.silentFrom)
}

// LogProblem returns why the gate cannot read slots from the running nodeos' log, and so cannot sign for it. It returns
// "" if no problem is known.
func (g *Gate) LogProblem() string {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.run == nil {
		return ""
	}
	return g.run.log.problem(g.clock())
}
