package api

import (
	"sync"
	"time"

	"roundtable/api/status"
)

const (
	minAbsence = 5 * time.Second  // a shorter time without a leader is an election
	maxRejoin  = 15 * time.Second // raft retries a returning follower within 10 s
	maxReplay  = 2 * time.Second  // the missed entries arrive in several batches
)

// rejoinWatch detects a follower that has found a leader again, but lacks the entries that it has missed:
// heartbeats resume seconds before replication does. It is safe for concurrent use.
type rejoinWatch struct {
	mu          sync.Mutex
	first, last time.Time // the latest period without a leader
	index       uint64    // the state's index at the end of that period
	unchangedAt time.Time // when the state last had that index
	leaderless  bool      // in the previous snapshot
	spent       bool      // an earlier leader came and went without sending an entry, so the outage is real
}

// observe must be called about once a second.
func (w *rejoinWatch) observe(s *status.Snapshot) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if s.State.Index != w.index {
		w.spent = false
	}
	if s.Leaderless() {
		if !w.leaderless {
			w.spent = w.spent || (w.wasAbsent() && s.State.Index == w.index)
			w.first = s.Now
		}
		w.last = s.Now
		w.index = s.State.Index
	}
	if s.State.Index == w.index {
		w.unchangedAt = s.Now
	}
	w.leaderless = s.Leaderless()
}

// rejoining reports whether s, which was observed last, may still have an old state although the leader was found.
func (w *rejoinWatch) rejoining(s *status.Snapshot) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	following := !s.Leaderless() && !s.Leading
	justReturned := w.wasAbsent() && s.Now.Sub(w.last) < maxRejoin
	return following && justReturned && s.Now.Sub(w.unchangedAt) < maxReplay && !w.spent
}

// wasAbsent reports whether the latest period without a leader was more than an election. The caller holds mu.
func (w *rejoinWatch) wasAbsent() bool { return w.last.Sub(w.first) >= minAbsence }
