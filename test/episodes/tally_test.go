package episodes

import (
	"slices"
	"sync"
	"time"

	"roundtable/api/wire"
	"roundtable/fsm"
)

// A tally counts what has happened in one episode. It is safe for concurrent use.
type tally struct {
	earlier *tally // of the previous episode, or nil

	mu         sync.Mutex
	starts     map[*host]int             // of nodes that came up
	crashes    map[*host][]*flaw         // a flaw for each crash that it has caused
	ends       map[*host]int             // of nodes that a passing fault has ended
	upset      map[*host]time.Time       // when a step first took the node out of service
	operations map[string]wire.Operation // by id and start, since a log that is put back uses its ids again
	hitTrial   bool                      // a passing fault has hit the holder while a rollout was being proved
}

func newTally(earlier *tally) *tally {
	return &tally{
		starts: map[*host]int{}, crashes: map[*host][]*flaw{}, ends: map[*host]int{}, upset: map[*host]time.Time{},
		operations: map[string]wire.Operation{}, earlier: earlier,
	}
}

func (t *tally) locked(f func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	f()
}

func (t *tally) addStart(h *host) { t.locked(func() { t.starts[h]++ }) }
func (t *tally) addEnd(h *host)   { t.locked(func() { t.ends[h]++ }) }
func (t *tally) addCrash(h *host, f *flaw) {
	t.locked(func() { t.crashes[h] = append(t.crashes[h], f) })
}

// addOperation ignores an operation of an earlier episode, which a member shows as running while it replays its log.
func (t *tally) addOperation(op wire.Operation) {
	if key := op.ID + " " + op.Started; !t.earlier.hasSeen(key) {
		t.locked(func() { t.operations[key] = op })
	}
}

func (t *tally) hasSeen(operation string) (seen bool) {
	for ; t != nil && !seen; t = t.earlier {
		t.locked(func() { _, seen = t.operations[operation] })
	}
	return seen
}

func (t *tally) addUpset(h *host) {
	t.locked(func() {
		if t.upset[h].IsZero() {
			t.upset[h] = time.Now()
		}
	})
}

func (t *tally) wasUpsetBefore(h *host, at time.Time) (was bool) {
	t.locked(func() { was = !t.upset[h].IsZero() && t.upset[h].Before(at) })
	return was
}

// count returns the number of operations of a kind.
func (t *tally) count(kind string) (n int) {
	t.locked(func() {
		for _, op := range t.operations {
			if op.Kind == kind {
				n++
			}
		}
	})
	return n
}

// looksLikeABadConfiguration reports whether passing faults have done what a rollout takes as evidence: they ended one
// node twice, left one with data that only a restore could repair, or hit the holder that had the change on trial.
func (t *tally) looksLikeABadConfiguration() (does bool) {
	t.locked(func() {
		does = t.hitTrial
		for h, n := range t.ends {
			does = does || n >= 2
			for _, op := range t.operations {
				does = does || op.Kind == fsm.KindRestore && op.Auto && op.Member == h.ID
			}
		}
	})
	return does
}

// of returns what has happened to a node: how often it came up, was ended by a passing fault, and crashed of which flaw.
func (t *tally) of(h *host) (starts, ends int, crashes []*flaw) {
	t.locked(func() { starts, ends, crashes = t.starts[h], t.ends[h], slices.Clone(t.crashes[h]) })
	return starts, ends, crashes
}
