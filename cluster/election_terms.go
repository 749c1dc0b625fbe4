package cluster

import (
	"slices"
	"sync"
	"time"
)

// electionWindow is the period over which elections are counted.
const electionWindow = time.Minute

// terms counts the group's elections, won or lost: each one starts a term. The zero value is ready to use. Safe for
// concurrent use.
type terms struct {
	mu      sync.Mutex
	newest  uint64
	changes []termChange // within the last minute, oldest first
}

type termChange struct {
	at time.Time
	n  uint64 // new terms since the previous observation
}

// observe records the current term. The first term observed is not counted, since its start is unknown. After a
// quiet minute, a jump counts as one election: a member that was stopped or cut off cannot date the terms it missed.
func (t *terms) observe(term uint64, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.changes = slices.DeleteFunc(t.changes, func(u termChange) bool { return now.Sub(u.at) > electionWindow })
	if term > t.newest && t.newest > 0 {
		n := term - t.newest
		if len(t.changes) == 0 {
			n = 1
		}
		t.changes = append(t.changes, termChange{now, n})
	}
	t.newest = max(t.newest, term)
}

// recent returns the number of elections within the last minute.
func (t *terms) recent() (n int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, u := range t.changes {
		n += int(u.n)
	}
	return n
}
