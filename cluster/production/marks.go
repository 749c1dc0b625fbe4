// Package production says whether we produce, judging by the chain. Everything else only shows its answer.
//
// A mark is the outcome of one slot that was due. marks.go reads the marks from a node's chain, and verdict.go judges
// them. The package is pure: it has no I/O and no clock, and knows nothing of the lease.
package production

import (
	"cmp"
	"slices"
	"strings"

	"roundtable/chain"
)

// The marks of a slot.
const (
	Signed      = 's' // its block is on the chain
	Missed      = 'm' // it has no block, and will get none
	Unconfirmed = 'u' // a node has its block, but the chain may still drop it
	Open        = '.' // nothing is known
)

// Window has the marks of one of our windows.
type Window struct {
	Account string     `json:"a"`
	First   chain.Slot `json:"f"`
	Slots   string     `json:"s"` // one mark for each slot
}

// OpenWindow returns a window of which nothing is known.
func OpenWindow(account string, first chain.Slot) Window {
	return Window{account, first, strings.Repeat(string(Open), chain.WindowSlots)}
}

// Map returns the window with each mark replaced by the result of f.
func (w Window) Map(f func(slot chain.Slot, mark byte) byte) Window {
	marks := []byte(w.Slots)
	for i, mark := range marks {
		marks[i] = f(w.First+chain.Slot(i), mark)
	}
	w.Slots = string(marks)
	return w
}

// Marks lists our windows, oldest first.
type Marks []Window

// Put adds a window, or updates one that is there already. An open slot keeps the mark that it had.
func (m *Marks) Put(w Window) {
	if len(w.Slots) != chain.WindowSlots { // reports are not authenticated
		return
	}
	i, found := slices.BinarySearchFunc(*m, w.First, func(o Window, first chain.Slot) int {
		return cmp.Compare(o.First, first)
	})
	if !found {
		*m = slices.Insert(*m, i, w)
		return
	}
	before := (*m)[i].Slots
	(*m)[i] = w.Map(func(slot chain.Slot, mark byte) byte {
		if mark == Open {
			return before[slot-w.First]
		}
		return mark
	})
}

// Chain is one node's view of the chain.
type Chain struct {
	Schedule []string
	Ours     func(account string) bool
	Final    chain.Slot // the slot of the last irreversible block; 0: unknown
	Since    chain.Slot // 0, or the first slot to mark if that is more than two rounds ago
	// Owner returns the producer of a slot.
	Owner func(chain.Slot) (account string, known bool)
	// Blocks counts the blocks in a range of slots.
	Blocks func(first, last chain.Slot) (count int, known bool)
}

// Read marks our windows of the last two rounds or since c.Since, and the one in progress.
//
// A node shows its own blocks even if the chain drops them every round, and a node that is cut off lacks blocks that
// were signed. So a slot is signed or missed only once the chain has gone past it: another producer has built on it, or
// a block of ours that is no older is irreversible. If every slot is ours, any such block is enough.
func Read(c Chain, now chain.Slot) (marks Marks) {
	gapless := chain.Gapless(c.Schedule, c.Ours)
	passed := false
	windows := max(2*uint64(len(c.Schedule)), now.Window()-min(cmp.Or(c.Since, now), now).Window())
	for back := range min(windows, now.Window()) + 1 {
		first := now.WindowFirst() - chain.Slot(back)*chain.WindowSlots
		account, known := c.Owner(first)
		if !known {
			continue
		}
		if !c.Ours(account) {
			passed = passed || c.hasBlocks(first)
			continue
		}
		slots := BlockMarks(first, c.Blocks)
		for i, mark := range slices.Backward(slots) {
			lasting := gapless || first+chain.Slot(i) <= c.Final
			passed = passed || (mark == Unconfirmed && lasting)
			switch {
			case passed && mark == Unconfirmed:
				slots[i] = Signed
			case !passed && mark == Missed:
				slots[i] = Open
			}
		}
		marks = append(marks, Window{account, first, string(slots)})
	}
	slices.Reverse(marks)
	return marks
}

func (c Chain) hasBlocks(first chain.Slot) bool {
	count, known := c.Blocks(first, first.WindowLast())
	return known && count > 0
}

// BlockMarks marks a window by a node's blocks alone, so none is Signed. Most windows are full or empty, which takes
// one query.
func BlockMarks(first chain.Slot, blocks func(first, last chain.Slot) (count int, known bool)) []byte {
	total, known := blocks(first, first.WindowLast())
	uniform := known && total%chain.WindowSlots == 0
	marks := make([]byte, chain.WindowSlots)
	for i := range marks {
		count := total
		if !uniform {
			count, known = blocks(first+chain.Slot(i), first+chain.Slot(i))
		}
		switch {
		case !known:
			marks[i] = Open
		case count > 0:
			marks[i] = Unconfirmed
		default:
			marks[i] = Missed
		}
	}
	return marks
}
