package archive

import (
	"cmp"
	"iter"
	"maps"
	"slices"

	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/dbin"
)

// keptRecentBlocks is how many blocks below the tip stay in the journal even when bundled, so that clients near the
// head never depend on the store.
const keptRecentBlocks = 2 * dbin.BundleSize

// all yields the entries in no particular order.
func (c *chain) all() iter.Seq[*entry] {
	return func(yield func(*entry) bool) {
		for _, siblings := range c.entries {
			for _, e := range siblings {
				if !yield(e) {
					return
				}
			}
		}
	}
}

func inJournalOrder(a, b *entry) int {
	return cmp.Or(cmp.Compare(a.at.Segment, b.at.Segment), cmp.Compare(a.at.Offset, b.at.Offset))
}

func (c *chain) readyToBundle() (ready ranges) {
	for _, r := range c.have.without(c.bundled) {
		r = r.wholeBundles()
		if r.First <= r.Last {
			ready = append(ready, r)
		}
	}
	return ready
}

// isForkedOut reports whether the entry is on an abandoned fork: a different block is final at its height.
func (c *chain) isForkedOut(e *entry) bool { return !e.is(final) && c.have.contains(e.Number()) }

// neededUploads returns the uploads that a block still needs, as the marks inOneBlock and inForked.
func (c *chain) neededUploads(e *entry, oneBlocks, finishing bool) (files marks) {
	if e.is(headerOnly) || (e.is(filled) && !e.is(final|onBranch)) {
		return 0
	}
	if c.isForkedOut(e) {
		files |= inForked
	}
	if oneBlocks || (finishing && !c.isForkedOut(e) && !c.bundled.contains(e.Number())) {
		files |= inOneBlock
	}
	return files &^ e.marks
}

// release drops the entries that are no longer needed. The journal keeps their records until the next checkpoint.
func (c *chain) release(oneBlocks bool) {
	for number, siblings := range c.entries {
		if (c.afterStop(number) && c.have.contains(c.stop)) ||
			(c.have.contains(number) && number+keptRecentBlocks <= c.tip.Number()) {
			for _, e := range slices.Clone(siblings) {
				if c.neededUploads(e, oneBlocks, false) == 0 &&
					(e.is(headerOnly) || c.isForkedOut(e) || c.bundled.contains(number)) {
					c.remove(e)
				}
			}
		}
	}
	maps.DeleteFunc(c.edges, func(number uint32, _ block.ID) bool {
		return c.bundled.contains(number) == c.bundled.contains(number+1)
	})
}

func (c *chain) remove(e *entry) {
	number := e.Number()
	c.entries[number] = slices.DeleteFunc(c.entries[number], func(other *entry) bool { return other == e })
	if len(c.entries[number]) == 0 {
		delete(c.entries, number)
	}
}

// addBundles records that the final blocks in r are bundled, locally or in the store. edges are the ids of the block
// before r and of its last block, or zero if unknown.
func (c *chain) addBundles(r Range, edges ...block.ID) {
	c.have.add(r)
	c.bundled.add(r)
	for _, id := range edges {
		if id != (block.ID{}) {
			c.edges[id.Number()] = id
		}
	}
}

// dropBundles records that bundles no longer exist. Their blocks become a gap unless the journal has them.
func (c *chain) dropBundles(gone ranges) {
	c.bundled = c.bundled.without(gone)
	c.recount()
}

// discard drops a block whose record is damaged, which leaves a gap if it was on the chain.
func (c *chain) discard(e *entry) {
	if c.find(e.ID) != e {
		return
	}
	c.remove(e)
	switch {
	case e.Header == c.head() && e.is(onBranch):
		c.truncateBranch(len(c.branch) - 1)
	case e.is(onBranch):
		c.reattach()
	}
	c.recount()
}

func (c *chain) recount() {
	c.have = slices.Clone(c.bundled)
	for _, number := range slices.Sorted(maps.Keys(c.entries)) {
		if c.finalEntry(number) != nil {
			c.have.add(Range{number, number})
		}
	}
	c.workPending = true
}
