package health

import (
	"sync"
	"time"

	"roundtable/chain"
)

// keptWindows is a little more than a round of the longest schedule, which has 125 producers: 13 minutes.
const keptWindows = 128

// Arrival records when a block reached the node.
type Arrival struct {
	Slot    chain.Slot
	Latency time.Duration // relative to its slot's time; negative for a block produced early, as most are
}

// ReceivedBlock holds the arrivals with the lowest and highest slot in one window.
type ReceivedBlock struct {
	Producer    string
	First, Last Arrival
}

// Arrivals records how late the blocks of recent windows reached a node. The data comes from nodeos' log, where a peer
// can forge a line, so its size is fixed and no decision may depend on it. The zero value is ready for use, and safe
// for concurrent use.
type Arrivals struct {
	mu      sync.Mutex
	windows [keptWindows]ReceivedBlock // ring buffer indexed by window number
}

// Add records a block. If a block is reported again, as in a fork switch, the earlier arrival is kept.
func (a *Arrivals) Add(producer string, b Arrival, now chain.Slot) {
	if !chain.IsValidName(producer) || b.Slot > now+chain.WindowSlots || isStale(b.Slot, now) {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	w := &a.windows[b.Slot.Window()%keptWindows]
	if w.Producer != producer || w.First.Slot.Window() != b.Slot.Window() {
		*w = ReceivedBlock{Producer: producer, First: b, Last: b}
		return
	}
	if b.Slot < w.First.Slot || (b.Slot == w.First.Slot && b.Latency < w.First.Latency) {
		w.First = b
	}
	if b.Slot > w.Last.Slot || (b.Slot == w.Last.Slot && b.Latency < w.Last.Latency) {
		w.Last = b
	}
}

// isStale reports whether the current or next window may overwrite a slot's window in the ring.
func isStale(slot, now chain.Slot) bool { return slot.Window()+keptWindows <= now.Window()+1 }

// Window returns the arrivals in the slot's window; false if no block is known.
func (a *Arrivals) Window(slot chain.Slot) (ReceivedBlock, bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if w := a.windows[slot.Window()%keptWindows]; w.Producer != "" && w.First.Slot.Window() == slot.Window() {
		return w, true
	}
	return ReceivedBlock{}, false
}

// ByProducer returns the newest finished window of each producer that had one recently.
func (a *Arrivals) ByProducer(now chain.Slot) map[string]ReceivedBlock {
	a.mu.Lock()
	defer a.mu.Unlock()
	newest := map[string]ReceivedBlock{}
	for _, w := range &a.windows {
		slot := w.First.Slot
		if w.Producer != "" && slot.Window() < now.Window() && !isStale(slot, now) && slot > newest[w.Producer].First.Slot {
			newest[w.Producer] = w
		}
	}
	return newest
}
