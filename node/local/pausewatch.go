package local

import (
	"log/slog"
	"sync"
	"time"

	"roundtable/chain"
	"roundtable/internal/logkey"
	"roundtable/node"
)

const (
	// reversalLogInterval limits the warnings about a script that keeps calling.
	reversalLogInterval = time.Minute
	// lateVoteSlots is the age of a vote from which nodeos may pause itself. It does so after 12 slots.
	lateVoteSlots = 10
	// votePauseTime is how long such a pause may still be visible after the votes have returned.
	votePauseTime = 5 * time.Second
)

// pauseWatch notices that somebody else has paused or resumed nodeos, such as a failover script. A change counts only
// after the manager's own last order was seen in effect, so a slow or lost order is never taken for one.
type pauseWatch struct {
	mu          sync.Mutex
	run         int       // the start of nodeos that the next fields refer to
	paused      bool      // the last order; nodeos starts paused
	orderedAt   time.Time // when it was sent
	confirmed   bool      // it was seen in effect
	produced    bool      // nodeos has asked for a signature since then
	votesLateAt time.Time // when nodeos last had a reason to pause itself
	warnedAt    map[bool]time.Time
}

func (n *Node) watchPauses() {
	view, _ := n.Monitor.View()
	n.pauses.observe(view, n.Supervisor.Status().Starts, n.now())
}

// observe is called for each block.
func (w *pauseWatch) observe(v *node.View, run int, now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if run != w.run {
		w.expect(true, run, now)
	}
	if votesAreLate(v) {
		w.votesLateAt = now
	}
	settled := now.Sub(w.orderedAt) > pauseRequestTTL
	if settled && v.PausedKnown && v.Paused == w.paused {
		w.confirmed = true
	}
}

// sawProduction notes that nodeos has tried to produce, which the monitor learns only at its next poll.
func (w *pauseWatch) sawProduction() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.produced = w.confirmed
}

// order notes an order that is about to be sent, and reports whether it reverses somebody else's.
func (w *pauseWatch) order(paused bool, v *node.View, run int, now time.Time) (reverses bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	repeats := run == w.run && paused == w.paused && w.confirmed
	changed := v.PausedKnown && v.Paused != paused
	if paused {
		reverses = repeats && (changed || w.produced)
	} else {
		reverses = repeats && changed && !w.mayHavePausedItself(v, now)
	}
	w.expect(paused, run, now)
	return reverses
}

func (w *pauseWatch) expect(paused bool, run int, now time.Time) {
	w.run = run
	w.paused = paused
	w.orderedAt = now
	w.confirmed = false
	w.produced = false
}

func (w *pauseWatch) mayHavePausedItself(v *node.View, now time.Time) bool {
	saidSo := v.VotePause() != node.NoVotePause && v.LastNotProducingAt.After(w.orderedAt)
	return saidSo || now.Sub(w.votesLateAt) < votePauseTime
}

func votesAreLate(v *node.View) bool {
	isLate := func(vote chain.Slot) bool { return vote+lateVoteSlots < v.Head.Slot }
	return (v.Votes.Key != "" && isLate(v.Votes.Own)) || (v.Votes.HasOthers && isLate(v.Votes.Others))
}

// warn logs that an order has reversed somebody else's.
func (w *pauseWatch) warn(log *slog.Logger, paused bool, now time.Time) {
	claimed := w.claimWarning(paused, now)
	if !claimed {
		return
	}
	const reason = "only the lease decides which node produces: turn off failover scripts, and use roundtable handoff or yield"
	log = log.With(logkey.Part, "node", logkey.Reason, reason)
	if paused {
		log.Warn("an outside resume was reversed")
	} else {
		log.Warn("an outside pause was reversed")
	}
}

// claimWarning starts the next interval between such warnings if the last one has passed, and reports whether it did.
func (w *pauseWatch) claimWarning(paused bool, now time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if now.Sub(w.warnedAt[paused]) < reversalLogInterval {
		return false
	}
	if w.warnedAt == nil {
		w.warnedAt = map[bool]time.Time{}
	}
	w.warnedAt[paused] = now
	return true
}
