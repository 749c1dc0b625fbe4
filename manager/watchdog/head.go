package watchdog

import (
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/internal/feature/peerlogs"
	"roundtable/internal/lib/backoff"
)

const (
	behindSlots  = 10               // that other members' heads are ahead: they receive blocks
	quietTime    = 5 * time.Second  // without a new block before the first action
	longestPause = 10 * time.Minute // between two reconnects
	restartAfter = time.Minute      // without a new block, although the peers were connected again
	leastTries   = 3                // reconnects before a restart
	stuckTime    = 10 * time.Minute // for a main thread that is busy, as with a large snapshot
	restartAgain = 6 * time.Hour    // after a restart
	gapTime      = 10 * time.Second // to our next slot, for whatever disturbs the holder's node
)

// action is what is done to a node whose head stands still.
type action int

const (
	nothing   action = iota
	reconnect        // its p2p peers
	restart
)

// headLook is one look at a node's head.
type headLook struct {
	now    time.Time
	since  time.Time  // when the node started or its newest block came, whichever was later; zero: it does not run
	head   chain.Slot // of that block
	others chain.Slot // newest head of another member
	stuck  bool       // its main thread does not answer
	free   bool       // production does not need the node now
	holder bool
	pruned bool // no other member has its next block any more
	forked bool // it has finalized another fork
	busy   bool // an operation or an operator works at this node
	shared bool // another operation is running in the cluster
}

// behind is how long the node has received nothing while other members have; 0: it does not lag.
func (l headLook) behind() time.Duration {
	if stands := l.now.Sub(l.since); !l.since.IsZero() && l.others >= l.head+behindSlots && stands >= quietTime {
		return stands
	}
	return 0
}

// stranded reports whether the node has stopped at a block that was already old then. Peers that have pruned the next
// block refuse it without a word, so that looks like a network fault.
func (l headLook) stranded() bool {
	const patience, old = 15 * time.Second, 30 * time.Second
	if l.since.IsZero() || l.head == 0 || l.stuck || l.now.Sub(l.since) < patience {
		return false
	}
	age := l.since.Sub(time.UnixMilli(l.head.UnixMilli()))
	return age > old && l.pruned || age > peerlogs.Kept/2
}

// prunedByAll reports whether the block logs of the other members' nodes all begin after a block.
func prunedByAll(peers map[string]health.Peer, self string, block uint32) (pruned bool) {
	for id, p := range peers {
		if id == self || !p.Alive || p.Report.Head.Num < block {
			continue
		}
		if pruned = p.Report.Watch.First > block; !pruned {
			break
		}
	}
	return pruned
}

// headDog remembers what was done about a head that stands still.
type headDog struct {
	tries     int // reconnects, each after a longer pause
	last      time.Time
	restarted time.Time
}

// plan returns what to do now. A node that gets a block after each reconnect, and then none, still waits longer each time.
func (d *headDog) plan(l headLook) action {
	stands := l.behind()
	if stands == 0 {
		if l.now.Sub(d.last) > 2*longestPause {
			d.tries = 0
		}
		return nothing
	}
	if l.busy || !l.free {
		return nothing
	}
	patience := restartAfter
	if l.stuck {
		patience = stuckTime
	}
	// Where only a restore helps, a restart would never pass its health check, and would hold that restore up.
	mayHelp := l.stuck || d.tries >= leastTries && !l.forked && (!l.pruned || !l.stranded())
	if stands >= patience && mayHelp && !l.holder && !l.shared && (d.restarted.IsZero() || l.now.Sub(d.restarted) >= restartAgain) {
		d.restarted = l.now
		return restart
	}
	if l.stuck || d.tries > 0 && l.now.Sub(d.last) < backoff.Delay(quietTime, longestPause, d.tries) {
		return nothing
	}
	d.tries, d.last = d.tries+1, l.now
	return reconnect
}

// halted is how long a chain may stand still before it is an alarm.
const halted = 30 * time.Minute

// still is for how long no member's node has received a block; 0: not long. A chain that stands still is no fault of the
// node, so nothing is done about it.
func (l headLook) still() time.Duration {
	age := l.now.Sub(time.UnixMilli(l.head.UnixMilli()))
	if l.since.IsZero() || l.head == 0 || l.others > l.head || l.now.Sub(l.since) < time.Minute || age < halted {
		return 0
	}
	return age
}
