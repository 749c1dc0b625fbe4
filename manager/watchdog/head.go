package watchdog

import (
	"time"

	"roundtable/chain"
	"roundtable/chain/nodefiles"
	"roundtable/cluster/health"
	"roundtable/internal/backoff"
)

const (
	behindSlots        = 10               // how far ahead other heads must be for the node to count as lagging
	stallThreshold     = 5 * time.Second  // time without a new block before the first action
	maxReconnectDelay  = 10 * time.Minute // maximum delay between reconnects
	restartDelay       = time.Minute      // time without a new block, despite reconnects, before a restart
	minReconnects      = 3                // reconnects before a restart
	stuckRestartDelay  = 10 * time.Minute // replaces restartDelay if the main thread is busy, e.g. with a large snapshot
	minRestartInterval = 6 * time.Hour    // minimum time between restarts
	minSlotGap         = 10 * time.Second // leave the holder's node alone if our next slot is closer than this
)

// action is the response to a stalled head.
type action int

const (
	nothing   action = iota
	reconnect        // reconnect the p2p peers
	restart
)

// headSample is one observation of a node's head.
type headSample struct {
	now            time.Time
	since          time.Time  // the later of the node's start and its newest block's arrival; zero if not running
	head           chain.Slot // slot of that block
	others         chain.Slot // newest head among the other members
	stuck          bool       // its main thread is not responding
	free           bool       // production does not need the node now
	holder         bool
	pruned         bool // no other member still has the node's next block
	peerAhead      bool // a connected peer has announced a later block
	forked         bool // the node has finalized another fork
	busy           bool // an operation or an operator is working on this node
	otherOperation bool // another operation is running in the cluster
}

// behindFor returns how long the node has received no blocks while other members have; 0 if it is not lagging.
func (l headSample) behindFor() time.Duration {
	if stalled := l.now.Sub(l.since); !l.since.IsZero() && l.others >= l.head+behindSlots && stalled >= stallThreshold {
		return stalled
	}
	return 0
}

// isStranded reports whether the node stalled at a block that was already old when the stall began. Peers that have
// pruned the next block silently ignore requests for it, which looks like a network fault.
func (l headSample) isStranded() bool {
	const timeout, old = 15 * time.Second, 30 * time.Second
	if l.since.IsZero() || l.head == 0 || l.stuck || l.now.Sub(l.since) < timeout {
		return false
	}
	age := l.since.Sub(time.UnixMilli(l.head.UnixMilli()))
	return (age > old && l.pruned) || age > nodefiles.PeerLogDuration/2
}

// prunedByAll reports whether the other members' block logs all begin after the given block.
func prunedByAll(peers map[string]health.Peer, self string, block uint32) (pruned bool) {
	for id, p := range peers {
		if id == self || !p.Alive || p.Report.Head.Num < block {
			continue
		}
		pruned = p.Report.Watch.First > block
		if !pruned {
			break
		}
	}
	return pruned
}

// headWatcher tracks the actions taken on a stalled head.
type headWatcher struct {
	tries    int // attempts to reconnect so far, each after a longer pause
	unlisted int // those that did nothing, because the node did not list its peers
	last     time.Time
	restarts restartTracker

	peerAheadAt time.Time // when a sample last had peerAhead
}

// peerMemory is how long a peer counts as connected after it was last seen, since reconnects drop it for a moment.
const peerMemory = time.Minute

// observePeers records whether the node reaches a peer that is ahead of it.
func (d *headWatcher) observePeers(l headSample) {
	if l.peerAhead {
		d.peerAheadAt = l.now
	}
}

// lacksOldBlocks reports whether the node is stranded although it reaches a peer that is ahead of it. A node that
// reaches none stays at an old block too, but a newer snapshot would not help it.
func (d *headWatcher) lacksOldBlocks(l headSample) bool {
	return l.isStranded() && l.now.Sub(d.peerAheadAt) < peerMemory
}

// plan returns what to do now. The backoff keeps growing even if each reconnect yields one block before the next stall.
func (d *headWatcher) plan(l headSample) action {
	stalled := l.behindFor()
	if stalled == 0 {
		if l.now.Sub(d.last) > 2*maxReconnectDelay {
			d.tries = 0
			d.unlisted = 0
		}
		return nothing
	}
	if l.busy || !l.free {
		return nothing
	}
	timeout := restartDelay
	if l.stuck {
		timeout = stuckRestartDelay
	}
	// If only a restore can help, a restart would never pass its health check, and would delay the restore.
	needsRestore := l.forked || (l.pruned && l.isStranded())
	mayHelp := l.stuck || (d.tries >= minReconnects && !needsRestore)
	mayStop := !l.holder && !l.otherOperation
	if stalled >= timeout && mayHelp && mayStop && d.restarts.mayRequest(l.now) {
		return restart
	}
	if l.stuck || (d.tries > 0 && l.now.Sub(d.last) < backoff.Delay(stallThreshold, maxReconnectDelay, d.tries)) {
		return nothing
	}
	d.tries++
	d.last = l.now
	return reconnect
}

// haltAlertDelay is how long the chain may be halted before an alert is raised.
const haltAlertDelay = 30 * time.Minute

// haltedFor returns how long the chain has been halted on all members, or 0 if that is below the alert threshold. A
// halted chain is not the node's fault, so no action is taken.
func (l headSample) haltedFor() time.Duration {
	age := l.now.Sub(time.UnixMilli(l.head.UnixMilli()))
	observed := !l.since.IsZero() && l.head != 0 && l.now.Sub(l.since) >= time.Minute
	if !observed || l.others > l.head || age < haltAlertDelay {
		return 0
	}
	return age
}
