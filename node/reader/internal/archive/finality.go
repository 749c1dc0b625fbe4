package archive

import (
	"cmp"
	"slices"

	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/dbin"
)

// updateFinality finalizes blocks as needed after e was added.
func (c *chain) updateFinality(e *entry) error {
	if !e.is(onBranch) {
		if err := c.finalize(c.finalizedBy(e)); err != nil {
			return err
		}
	}
	if len(c.branch) > 0 {
		if upTo := c.finalHeight(c.head()); upTo >= c.root() {
			if err := c.finalize(c.branch[upTo-c.root()]); err != nil {
				return err
			}
		}
	}
	// Confirmed blocks are finalized only up to the height that our own node considers final.
	for _, from := range []uint32{e.Number(), c.tip.Number() + 1} {
		for number := from; number <= c.highestIrreversible() && !c.have.contains(number); number++ {
			i := slices.IndexFunc(c.entries[number], func(e *entry) bool { return e.is(confirmed) && c.isFinal(e.Parent) })
			if i < 0 {
				break
			}
			if err := c.finalize(c.entries[number][i]); err != nil {
				return err
			}
		}
	}
	c.trimBranch()
	return nil
}

// trimBranch removes final blocks from the head's branch. It drops the whole branch if that began after a gap and
// turned out to be an abandoned fork, or if it lies beyond a stop block that is now final.
func (c *chain) trimBranch() {
	for len(c.branch) > 0 && c.branch[0].is(final) {
		c.branch[0], c.branch = nil, c.branch[1:]
	}
	if len(c.branch) == 0 {
		return
	}
	if root := c.branch[0]; c.checkFinalIDs(root.Parent, root.ID) != nil ||
		(root.is(headerOnly) && c.have.contains(c.stop)) {
		c.truncateBranch(0)
	}
}

// finalHeight returns the highest number that a block's LIB makes final.
func (c *chain) finalHeight(h block.Header) uint32 {
	return min(h.LIB, h.Number(), cmp.Or(c.stop, dbin.MaxNumber))
}

// finalizedBy returns the highest block that e proves final, or nil. e is a block in a gap.
func (c *chain) finalizedBy(e *entry) *entry {
	if c.isFinal(e.ID) {
		return e
	}
	upTo := c.finalHeight(e.Header)
	if e.is(filled) || c.have.contains(upTo) {
		return nil
	}
	if parent := c.find(e.Parent); parent != nil && !parent.is(filled) && c.finalHeight(parent.Header) == upTo {
		return nil // already checked for the parent; repeating the walk is slow while finality stalls
	}
	for e != nil && e.Number() > upTo {
		e = c.find(e.Parent)
	}
	return e
}

// finalize makes a block and its ancestors final, or changes nothing if one of them contradicts a final block.
func (c *chain) finalize(top *entry) error {
	// If the stop block was lowered into a gap, a block after it can link to a final one. It has no payload to store.
	for top != nil && top.is(headerOnly) {
		top = c.find(top.Parent)
	}
	var path []*entry
	for e := top; e != nil && !c.have.contains(e.Number()); e = c.find(e.Parent) {
		if err := c.checkFinalIDs(e.ID, e.Parent); err != nil {
			return contradiction(e.Number(), err)
		}
		path = append(path, e)
	}
	if len(path) == 0 {
		return nil
	}
	first := path[len(path)-1].Number()
	// If these blocks border a gap, the store may now be able to fill it.
	c.workPending = c.workPending || !c.have.contains(first-1) || first < c.tip.Number()
	for _, e := range path {
		e.marks = e.marks&^onBranch | final
		c.workPending = c.workPending || e.Number() == bundleOf(e.Number()).Last || len(c.entries[e.Number()]) > 1
	}
	c.have.add(Range{first, top.Number()})
	if top.Number() > c.tip.Number() {
		c.tip = top.Header
	}
	c.trimBranch()
	return nil
}
