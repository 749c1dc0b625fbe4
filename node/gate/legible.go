package gate

import (
	"cmp"
	"fmt"
	"strings"

	"roundtable/chain"
	"roundtable/node/internal/logline"
)

const (
	// maxSilence is for how many slots nodeos may apply new blocks without starting one. Paused or not, it starts a block
	// after those that it applies (fact 57). Blocks are not counted, because a window of full ones arrives at once.
	maxSilence = 8
	// newBlockAge is the age in slots up to which a block counts as new. A node that is catching up starts no blocks.
	newBlockAge = 4
	// maxBlindRequests is how many requests in a row may come without an announcement. One is lost to a garbled line at times.
	maxBlindRequests = 3
	// failureLasts is for how many slots a failed attempt to sign counts. Only another attempt could refute it, and an
	// unfit member gets no lease for one.
	failureLasts = 120
	// maxQuoted limits a log line in a reason, which travels in the member's report.
	maxQuoted = 80
)

// legibility is the evidence of one run of nodeos that the gate cannot follow its log. Each piece lasts until the log shows
// the opposite, or nodeos restarts. timer and blind also expire, unless a detour explains them: that lasts as
// long as the process.
type legibility struct {
	start  string // what is wrong with the newest `Starting block` line
	timer  string // the same for `Produce block timer`
	blind  int    // requests in a row that no announcement belonged to
	detour string // why the last of them could not be matched with the log, if its stdout shows that

	failedAt chain.Slot // when timer or blind was last set, by the clock

	// When, by the clock, nodeos applied the first and the last new block that no `Starting block` line followed.
	silentFrom, silentTo chain.Slot
}

// read takes note of a trusted line.
func (l *legibility) read(line logLine, now chain.Slot) {
	switch {
	case line.kind == lineStart:
		l.start, l.silentFrom, l.silentTo = "", 0, 0
	case line.kind == lineTimer:
		l.timer = ""
	case line.thread != "":
		l.start = fmt.Sprintf("its blocks are started by the thread %q, not by the main thread", strings.TrimSpace(line.thread))
	case strings.HasPrefix(line.unknown, logline.Starting):
		l.start = "unknown line " + quote(line.unknown)
	case line.unknown != "":
		l.timer, l.failedAt = "unknown line "+quote(line.unknown), now
	}
}

func quote(message string) string {
	if len(message) > maxQuoted {
		message = message[:maxQuoted] + "..."
	}
	return fmt.Sprintf("%+q", message)
}

// problem returns why no block of this run can be signed, or "".
func (l *legibility) problem(now chain.Slot) string {
	failedLately := now < l.failedAt+failureLasts
	switch {
	case l.detour != "" && (l.blind >= maxBlindRequests || l.blind > 0 && l.start != ""):
		return l.detour
	case l.start != "":
		return l.start
	case l.timer != "" && failedLately:
		return l.timer
	case l.blind >= maxBlindRequests && failedLately:
		return "it asks for signatures without announcing the block"
	case l.silentTo-l.silentFrom >= maxSilence:
		return `it follows the chain without writing "Starting block" lines`
	}
	return ""
}

// Applied tells the gate that nodeos has applied the block of a slot, so that it notices a log that stays silent.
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

// LogProblem returns why the gate cannot take slots from the log of the running nodeos, and so cannot sign for it. It returns
// "" if nothing has shown that.
func (g *Gate) LogProblem() string {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.run == nil {
		return ""
	}
	return g.run.log.problem(g.clock())
}
