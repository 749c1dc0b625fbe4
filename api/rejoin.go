package api

import (
	"sync"
	"time"

	"roundtable/api/status"
)

const (
	minAbsence = 5 * time.Second  // a shorter time without a leader is an election
	maxRejoin  = 15 * time.Second // raft retries a returning follower within 10 s
)

// rejoinWatch detects a follower that has found a leader again, but has received no entry from it yet: heartbeats
// resume seconds before replication does. It is safe for concurrent use.
type rejoinWatch struct {
	mu          sync.Mutex
	first, last time.Time // the latest period without a leader
	index       uint64    // the state's index at the end of that period
	leaderless  bool      // in the previous snapshot
}

// observe must be called about once a second.
func (w *rejoinWatch) observe(s *status.Snapshot) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if s.Leaderless() {
		if !w.leaderless {
			w.first = s.Now
		}
		w.last = s.Now
		w.index = s.State.Index
	}
	w.leaderless = s.Leaderless()
}

// rejoining reports whether s, which was observed last, has the state from before the leader was found.
func (w *rejoinWatch) rejoining(s *status.Snapshot) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	following := !s.Leaderless() && !s.Leading
	justReturned := w.last.Sub(w.first) >= minAbsence && s.Now.Sub(w.last) < maxRejoin
	return following && justReturned && s.State.Index == w.index
}
