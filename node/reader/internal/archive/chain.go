package archive

import (
	"fmt"
	"slices"
	"time"

	"roundtable/node/reader/internal/block"
)

// marks are the flags of a block in the journal. They are stored in checkpoints.
type marks uint8

const (
	filled     marks = 1 << iota // it came from another reader or the store, not from our node
	confirmed                    // another reader or the store reports it as final
	headerOnly                   // it is after the stop block, and kept only for its parent link and LIB
	final                        // it is irreversible
	onBranch                     // it is on the head's branch and still reversible
	inOneBlock                   // it has been uploaded as a one-block file
	inForked                     // it has been uploaded as a forked block
)

// entry is a block in the journal.
type entry struct {
	block.Header
	at     position
	size   uint32 // payload size
	marks  marks
	added  time.Time
	cached *block.Block
	shared block.Shared[block.Block]
}

func (e *entry) is(m marks) bool { return e.marks&m != 0 }

// chain decides which blocks are new, final, on an abandoned fork or missing. It does no I/O.
//
// A block becomes final if a descendant's LIB covers it, if it is the parent of a final block, or if it is confirmed
// and its parent is final. The same rules apply at the head and in a gap.
type chain struct {
	start, stop uint32 // as in Config

	entries map[uint32][]*entry // by number
	branch  []*entry            // the head's reversible ancestors and the head; may begin after a gap
	tip     block.Header        // the highest final block
	have    ranges              // the final blocks: in the journal, or bundled
	bundled ranges              // the final blocks in the spool or in the store
	edges   map[uint32]block.ID // ids of the final blocks at and next to the ends of the bundled ranges

	startSearched bool // the store has been searched for blocks before ours

	lastForkedOut block.ID // the last ignored block known to be on an abandoned fork
	forkHeight    uint32   // that fork diverged at or below this height
	workPending   bool     // something may be ready to bundle or upload
}

func (c *chain) find(id block.ID) *entry {
	for _, e := range c.entries[id.Number()] {
		if e.ID == id {
			return e
		}
	}
	return nil
}

func (c *chain) finalEntry(number uint32) *entry {
	for _, e := range c.entries[number] {
		if e.is(final) {
			return e
		}
	}
	return nil
}

// finalID returns the final block's id at a height, if it is known without reading a bundle.
func (c *chain) finalID(number uint32) (block.ID, bool) {
	if e := c.finalEntry(number); e != nil {
		return e.ID, true
	}
	if e := c.finalEntry(number + 1); e != nil {
		return e.Parent, true
	}
	if number != 0 && number == c.tip.Number() {
		return c.tip.ID, true
	}
	id, ok := c.edges[number]
	return id, ok
}

func (c *chain) isFinal(id block.ID) bool {
	ours, ok := c.finalID(id.Number())
	return ok && ours == id
}

// checkFinalIDs returns an error if the final chain has a different block at one of these ids' heights.
func (c *chain) checkFinalIDs(ids ...block.ID) error {
	for _, id := range ids {
		if ours, ok := c.finalID(id.Number()); ok && ours != id {
			return fmt.Errorf("block %d is %s here, not %s", id.Number(), ours, id)
		}
	}
	return nil
}

func contradiction(number uint32, cause error) error {
	return fmt.Errorf("block %d: %w: %w; if the node is on another chain now, use a new folder and a new store",
		number, ErrContradiction, cause)
}

func (c *chain) afterStop(number uint32) bool { return c.stop != 0 && number > c.stop }

// head returns the last block of the branch, which may be after the stop block.
func (c *chain) head() block.Header {
	if len(c.branch) == 0 {
		return c.tip
	}
	return c.branch[len(c.branch)-1].Header
}

// root returns the number of the branch's first block, or tip + 1 if the branch is empty.
func (c *chain) root() uint32 {
	if len(c.branch) == 0 {
		return c.tip.Number() + 1
	}
	return c.branch[0].Number()
}

// highestIrreversible returns the highest number that our node has reported irreversible, even if we do not have that
// block.
func (c *chain) highestIrreversible() uint32 {
	return max(c.tip.Number(), min(c.head().LIB, c.head().Number()))
}

func (c *chain) stopIsFinal() bool { return c.stop != 0 && c.highestIrreversible() >= c.stop }

// span returns the chain as clients see it.
func (c *chain) span() block.Span {
	s := block.Span{Final: c.tip, Head: c.tip}
	for _, e := range slices.Backward(c.branch) {
		if !e.is(headerOnly) {
			s.First = c.root()
			s.Head = e.Header
			break
		}
	}
	if i := c.have.search(c.start); i < len(c.have) {
		s.First = max(c.have[i].First, c.start)
	}
	if earliest := max(c.start, block.First); s.First > earliest && (c.start != 0 || !c.startSearched) {
		s.Earliest = earliest
		s.Searching = !c.startSearched
	}
	return s
}

// expectedRange returns the block range below the branch that the archive should contain.
func (c *chain) expectedRange() Range {
	r := Range{First: c.root(), Last: c.root() - 1}
	if len(c.have) > 0 {
		r.First = c.have[0].First
	}
	if c.start != 0 {
		r.First = max(c.start, block.First)
	}
	if c.afterStop(r.Last) {
		r.Last = c.stop
	}
	return r
}

func (c *chain) gaps() ranges { return c.have.missing(c.expectedRange()) }

func (c *chain) inGap(number uint32) bool {
	return c.expectedRange().contains(number) && !c.have.contains(number)
}

// admit reports whether a block from our own node is new.
func (c *chain) admit(h block.Header) (bool, error) {
	number := h.Number()
	switch {
	case number < c.start, c.find(h.ID) != nil:
		return false, nil
	case c.afterStop(number):
		return !c.have.contains(c.stop) && (!c.stopIsFinal() || number < c.root()), nil
	case number <= c.tip.Number():
		if c.inGap(number) {
			return true, nil
		}
		return false, c.checkIgnored(h)
	}
	_, bottom := c.pathTo(h)
	if err := c.checkFinalIDs(bottom); err != nil {
		return false, contradiction(number, err)
	}
	return true, nil
}

// checkIgnored checks a block at a height that is already final. A block on an abandoned fork can be ignored, unless
// its LIB makes that fork final.
func (c *chain) checkIgnored(h block.Header) error {
	switch {
	case h.Parent == c.lastForkedOut:
	case c.checkFinalIDs(h.Parent) != nil:
		c.forkHeight = h.Parent.Number()
	case c.checkFinalIDs(h.ID) != nil:
		c.forkHeight = h.Number()
	default:
		return nil
	}
	if h.LIB >= c.forkHeight {
		return contradiction(h.Number(), fmt.Errorf("it makes a different block %d irreversible", c.forkHeight))
	}
	c.lastForkedOut = h.ID
	return nil
}

// pathTo returns a block's ancestors that are above the tip and not on the branch, newest first, and the parent of the
// oldest.
func (c *chain) pathTo(h block.Header) (path []*entry, bottom block.ID) {
	for bottom = h.Parent; bottom.Number() > c.tip.Number(); {
		e := c.find(bottom)
		if e == nil || e.is(onBranch) {
			break
		}
		path = append(path, e)
		bottom = e.Parent
	}
	return path, bottom
}

// add inserts an admitted block that is already in the journal.
func (c *chain) add(e *entry) error {
	number := e.Number()
	c.entries[number] = append(c.entries[number], e)
	switch {
	case !e.is(filled) && number >= c.root():
		c.setHead(e)
	case len(c.branch) > 0 && e.ID == c.branch[0].Parent:
		c.reattach()
	}
	return c.updateFinality(e)
}

func (c *chain) setHead(e *entry) {
	path, bottom := c.pathTo(e.Header)
	keep := 0
	if fork := c.find(bottom); fork != nil && fork.is(onBranch) {
		keep = int(fork.Number()-c.root()) + 1
	}
	c.truncateBranch(keep)
	slices.Reverse(path)
	c.branch = append(append(c.branch, path...), e)
	for _, e := range c.branch[keep:] {
		e.marks |= onBranch
	}
}

func (c *chain) truncateBranch(keep int) {
	for _, e := range c.branch[keep:] {
		e.marks &^= onBranch
	}
	c.branch = slices.Delete(c.branch, keep, len(c.branch))
}

// reattach extends the branch downward over blocks that have arrived in the gap below it.
func (c *chain) reattach() {
	head := c.branch[len(c.branch)-1]
	c.truncateBranch(0)
	c.setHead(head)
}
