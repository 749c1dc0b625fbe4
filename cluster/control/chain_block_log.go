package control

import (
	"context"

	"roundtable/chain"
)

// blockCounter returns how many slots of a range have a block; false if that is unknown.
type blockCounter = func(first, last chain.Slot) (int, bool)

// blockLog counts the irreversible blocks that are older than the manager's cache, by their numbers in the node's
// block log.
type blockLog struct {
	pruned chain.Slot // the node lacks a block that is needed to count this slot, so earlier ones are not tried

	// found is the newest block before the slot until. Searches start from it.
	found chain.Block
	until chain.Slot
}

// counter returns a blockCounter that asks the cache, and then the log up to the irreversible block final.
func (l *blockLog) counter(ctx context.Context, node Node, final chain.Block) blockCounter {
	l.found = final
	l.until = final.Slot + 1
	return func(first, last chain.Slot) (int, bool) {
		if count, known := node.Signed(first, last); known || last > final.Slot || first <= l.pruned {
			return count, known
		}
		end, hasEnd := l.numberAt(ctx, node, last, final.Num)
		start, hasStart := l.numberAt(ctx, node, first-1, final.Num)
		return int(end - start), hasEnd && hasStart
	}
}

// numberAt returns the number of the newest block up to a slot. On error it returns false, like for a pruned block, but
// the slot is tried again.
func (l *blockLog) numberAt(ctx context.Context, node Node, slot chain.Slot, final uint32) (uint32, bool) {
	if l.found.Slot <= slot && slot < l.until {
		return l.found.Num, true
	}
	distance := uint32(min(max(slot, l.found.Slot)-min(slot, l.found.Slot), chain.Slot(final))) // a slot has one block at most
	low := l.found.Num - min(l.found.Num-1, distance)
	high := l.found.Num + min(final-l.found.Num, distance)
	var found chain.Block
	until := slot + 1
	for low <= high {
		middle := low + (high-low)/2
		b, exists, err := node.Block(ctx, middle)
		switch {
		case err != nil:
			return 0, false
		case exists && b.Slot > slot:
			until = b.Slot
			high = middle - 1
		default:
			found = b // zero if it is pruned
			low = middle + 1
		}
	}
	if found.Num == 0 {
		l.pruned = max(l.pruned, slot+1)
		return 0, false
	}
	l.found = found
	l.until = until
	return found.Num, true
}
