package control

import (
	"slices"
	"sync"
	"time"

	"roundtable/chain"
	"roundtable/fsm"
)

const (
	// tallySlots (one day) limits how far back a member counts locally, and the range of one fsm.FillGap.
	tallySlots = 24 * 60 * 60 * 1000 / chain.SlotMillis
	// tallyDelaySlots is how many slots a member waits before it counts a finished window that is missing from the
	// state, so that the holder can count it first.
	tallyDelaySlots = countDelaySlots + 2
	// tallyBatchSize limits how many windows are counted per run, since a manager has one CPU and must also sign.
	tallyBatchSize = 32
	// tallyRetention is how long a window is kept after it reaches the state, so that the next metrics scrape sees it.
	tallyRetention = 15 * time.Minute
)

// OwnCount is a member's local tally of signed and missed slots, for windows that were missing from the state, for
// example while there was no quorum.
type OwnCount struct {
	Windows []fsm.Window // oldest first; the state may have some of them by now
	// The tally covers every window from slot From up to, but not including, slot Next.
	From, Next chain.Slot
}

// OwnCount returns this member's local tally. It does not wait for the node or the cluster.
func (m *Manager) OwnCount() OwnCount { return m.tally.read() }

// tally maintains the OwnCount. One goroutine updates it; any goroutine may read it.
type tally struct {
	mu        sync.Mutex
	published OwnCount // immutable

	count       OwnCount
	final       chain.Slot // windows before this slot have their final count
	lastMissing time.Time  // when one of the windows was last missing from the state
}

func (t *tally) read() OwnCount {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.published
}

// localChain is the local node's view of its chain.
type localChain struct {
	head   chain.Slot
	final  chain.Slot // slot of the last irreversible block; 0: unknown
	owner  func(chain.Slot) (string, bool)
	signed func(first, last chain.Slot) (int, bool)
}

// update counts the windows that are missing from the state, and recounts them when they are irreversible. A window is
// counted only once the chain has passed it, because a node that is cut off cannot tell a missed slot from a block that
// it never received.
func (t *tally) update(s *fsm.State, c localChain, at time.Time) {
	now := chain.SlotAt(at.UnixMilli())
	if t.count.Next == 0 {
		first, ok := s.NextToCount(0)
		if len(s.Round.Gaps) > 0 {
			first = s.Round.Gaps[0].First
			ok = true
		}
		if !ok {
			return
		}
		first = min(max(first, now-min(now, tallySlots)), now).WindowFirst()
		t.count.From = first
		t.count.Next = first
	}
	t.advance(s, c, min(c.head, now-min(now, tallyDelaySlots+1)))
	t.recount(c)
	t.prune(s, at)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.published = t.count
}

// advance counts the windows that end at or before slot last.
func (t *tally) advance(s *fsm.State, c localChain, last chain.Slot) {
	if _, following := c.signed(c.head, c.head); !following {
		return // the node may still report the older blocks
	}
	for counted := 0; counted < tallyBatchSize && t.count.Next.WindowLast() <= last; t.count.Next += chain.WindowSlots {
		first := t.count.Next
		if !s.Round.IsUncounted(first) {
			continue
		}
		switch w, ours := countOurSlots(s, first, c.owner, c.signed); {
		case ours:
			t.count.Windows = append(t.count.Windows, w)
			counted++
		case uncountable(s, first, c.owner, c.signed):
			t.count.From = first + chain.WindowSlots
		}
	}
}

// recount corrects the windows that have become irreversible.
func (t *tally) recount(c localChain) {
	counted := 0
	for i, w := range t.count.Windows {
		if w.First < t.final {
			continue
		}
		counted++
		if w.First.WindowLast() > c.final || counted > tallyBatchSize {
			return
		}
		if recounted, ok := recount(w, c.signed); ok && recounted != w {
			t.count.Windows = slices.Clone(t.count.Windows)
			t.count.Windows[i] = recounted
		}
		t.final = w.First + chain.WindowSlots
	}
}

// prune drops all windows once they have been in the state for tallyRetention, and otherwise keeps a day's worth.
func (t *tally) prune(s *fsm.State, now time.Time) {
	list := t.count.Windows
	if slices.ContainsFunc(list, func(w fsm.Window) bool { return s.Round.IsUncounted(w.First) }) {
		t.lastMissing = now
	}
	switch excess := len(list) - tallySlots/chain.WindowSlots; {
	case now.Sub(t.lastMissing) > tallyRetention:
		t.count.Windows = nil
	case excess > 0:
		t.count.Windows, t.count.From = list[excess:], max(t.count.From, list[excess].First)
	}
}

// planFill returns the counts for the oldest gap that the tally covers, once that range is irreversible.
func (t *tally) planFill(s *fsm.State) (fsm.FillGap, bool) {
	for _, g := range s.Round.Gaps {
		g.First = max(g.First, t.count.From)
		g.Last = min(g.Last, g.First+tallySlots-1)
		if g.First >= g.Last || g.Last >= t.count.Next {
			continue
		}
		fill := fsm.FillGap{Gap: g}
		for _, w := range t.count.Windows {
			if !g.Contains(w.First) {
				continue
			}
			if w.First >= t.final {
				return fsm.FillGap{}, false
			}
			at := time.UnixMilli(w.First.UnixMilli()).Truncate(time.Hour).UnixMilli()
			if n := len(fill.Hours); n == 0 || fill.Hours[n-1].At != at {
				fill.Hours = append(fill.Hours, fsm.Hour{At: at})
			}
			h := &fill.Hours[len(fill.Hours)-1]
			h.Due += w.Due
			h.Signed += w.Signed
			h.Missed += w.Missed
		}
		return fill, true
	}
	return fsm.FillGap{}, false
}
