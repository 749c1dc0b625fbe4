package serving

import (
	"time"

	"roundtable/chain"
)

const (
	// maxLiveHeadAge is how recent a node's head block must be to prove that it has caught up.
	maxLiveHeadAge = 6 * time.Second
	// minGain is how much a node must reduce its lag behind the wall clock to count as catching up.
	minGain = 2 * time.Second
	// steadyTime is how long a node must lag without catching up before the lag is attributed to the chain.
	steadyTime = 5 * time.Second
	// resyncHeadAge is the head age at which a node that was already synced must catch up again.
	resyncHeadAge = 10 * time.Minute
)

// Node is one observation of the local node.
type Node struct {
	Started time.Time   // when its process started
	Head    chain.Block // zero until the process has answered

	PeersKnown  bool
	PeerHead    uint32 // the highest head announced by a p2p peer
	OutsidePeer bool   // it has a peer outside the cluster
}

// Mark records that a node was seen in sync. It is persisted for the next manager.
type Mark struct {
	At     time.Time `json:"at"`
	Halted uint32    `json:"halted,omitempty"` // the block at which its head was last seen stalled
}

// Sync decides whether a node is still catching up. A process that has caught up still counts as synced if its head
// gets old: the chain may have halted, blocks may be late, or the node may be slow.
type Sync struct {
	Mark Mark

	started  time.Time     // start time of the process that the next three fields describe
	since    time.Time     // when its head was first observed
	lag      time.Duration // its largest lag behind the wall clock since gainedAt
	gainedAt time.Time     // when its lag last decreased

	head   uint32
	headAt time.Time // when head was first seen
}

// Proven reports whether the process that started at this time is known to have caught up.
func (s *Sync) Proven(started time.Time) bool { return !started.IsZero() && s.Mark.At.After(started) }

// Observe records a new observation of the node, and reports whether it has caught up. others is the highest head among
// the members in service, or 0.
func (s *Sync) Observe(n Node, others uint32, now time.Time) (caughtUp bool) {
	if n.Head.Slot == 0 {
		return s.Proven(n.Started)
	}
	if n.Head.Num != s.head {
		s.head = n.Head.Num
		s.headAt = now
	}
	lag := now.Sub(time.UnixMilli(n.Head.Slot.UnixMilli()))
	s.recordLag(n.Started, lag, now)
	isGaining := now.Sub(s.gainedAt) < steadyTime
	if s.Proven(n.Started) {
		if lag > maxLiveHeadAge && now.Sub(s.headAt) >= steadyTime {
			s.Mark.Halted = n.Head.Num
		}
		if !isGaining || lag < resyncHeadAge {
			return true
		}
		s.Mark = Mark{}
	}
	atTip := !isGaining && n.PeerHead <= n.Head.Num && others <= n.Head.Num+MaxLag
	steady := atTip && n.PeersKnown && now.Sub(s.since) >= steadyTime
	if lag <= maxLiveHeadAge || (steady && n.OutsidePeer) {
		s.Mark = Mark{At: now}
		return true
	}
	// No outside peer confirms this head, so the result may change if newer blocks arrive.
	return (atTip && others == n.Head.Num) || (steady && s.Mark.Halted == n.Head.Num)
}

// recordLag keeps track of when the node last reduced its lag.
func (s *Sync) recordLag(started time.Time, lag time.Duration, now time.Time) {
	switch {
	case !started.Equal(s.started) || s.since.IsZero():
		s.started = started
		s.since = now
		s.lag = lag
		s.gainedAt = time.Time{}
	case lag+minGain < s.lag:
		s.lag = lag
		s.gainedAt = now
	default:
		s.lag = max(s.lag, lag)
	}
}
