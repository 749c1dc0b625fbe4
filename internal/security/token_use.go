package security

import (
	"maps"
	"slices"
	"sync"
	"time"
)

// tokenUseRetention is long enough to cover a token that only a weekly script uses.
const tokenUseRetention = 8 * 24 * time.Hour

// TokenUses remembers which tokens a server has seen recently. It is safe for concurrent use. Its zero value is empty.
type TokenUses struct {
	mu   sync.Mutex
	used map[string]time.Time
}

// Note records that a client has presented a token's secret.
func (l *TokenUses) Note(id string, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.used == nil {
		l.used = map[string]time.Time{}
	}
	l.used[id] = now
}

// Recent returns the sorted ids of recently used tokens.
func (l *TokenUses) Recent(now time.Time) []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.used, func(_ string, at time.Time) bool { return now.Sub(at) > tokenUseRetention })
	return slices.Sorted(maps.Keys(l.used))
}
