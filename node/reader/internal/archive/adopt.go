package archive

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"roundtable/backup"
	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/dbin"
)

// adopt imports missing blocks from the store's bundles (files of 100 blocks).
func (a *Archive) adopt(ctx context.Context, found ranges) error {
	if len(found) == 0 {
		return nil
	}
	// If a bundle overlaps our blocks of unknown finality, we must read it to learn which are on abandoned forks.
	var undecided ranges
	a.mu.Lock()
	for number := range a.chain.entries {
		if found.contains(number) {
			undecided.add(bundleOf(number))
		}
	}
	a.mu.Unlock()
	for _, r := range slices.Backward(found.without(undecided)) {
		if err := a.adoptRange(ctx, r); err != nil {
			return err
		}
	}
	for _, r := range found.within(undecided) {
		for number := r.First; number <= r.Last; number = bundleOf(number).Last + 1 {
			data, _, err := a.download(ctx, number)
			if err == nil {
				err = a.adoptBlocks(data, number, r)
			}
			if err != nil && !dbin.IsBad(err) {
				return err
			}
		}
	}
	return a.Sync()
}

// maxSkippedBundles is how many bad bundles in a gap are skipped before the remaining ones are accepted unchecked.
const maxSkippedBundles = 4

// adoptRange imports a range, reading only the bundles at its ends. An unreadable bundle in a gap in our chain stays
// missing, since another source may supply it. Elsewhere it is imported like the unread bundles between the ends, so
// that clients get an error for its blocks instead of a stream that starts after them.
func (a *Archive) adoptRange(ctx context.Context, r Range) error {
	skipsLeft := 0
	a.mu.Lock()
	if a.chain.inGap(r.First) {
		skipsLeft = maxSkippedBundles
	}
	a.mu.Unlock()

	var top *bundleHeaders
	for r.First <= r.Last {
		// Find the highest complete bundle, whose blocks link to ours, and then the lowest.
		number := r.Last
		if top != nil {
			number = r.First
		}
		bundle := bundleOf(number)
		data, e, err := a.download(ctx, number)
		if err != nil && !dbin.IsBad(err) {
			return err
		}
		whole := r.contains(bundle.First) && r.contains(bundle.Last)
		if err == nil {
			whole = whole && e.first.Number() == bundle.First
		} else {
			whole = whole && skipsLeft <= 0
			skipsLeft--
		}
		switch belowTip := bundle.Last < a.span.Load().Final.Number(); { // the tip must be in the journal
		case whole && top != nil:
			return a.adoptBundles(r, e.first.Parent, top.last.ID)
		case whole && belowTip && bundle.First == r.First:
			return a.adoptBundles(r, e.first.Parent, e.last.ID)
		case whole && belowTip:
			top = &e
			continue
		case whole && err != nil:
			return nil //nolint:nilerr // recorded as a conflict; retried once our node finalizes a later block
		case err == nil:
			if err := a.adoptBlocks(data, number, r); err != nil {
				return err
			}
		}
		if top == nil {
			r.Last = bundle.First - 1
		} else {
			r.First = bundle.Last + 1
		}
	}
	return nil
}

// adoptBundles imports complete bundles. parent and last are the ids of blocks r.First-1 and r.Last, or zero if
// unreadable.
func (a *Archive) adoptBundles(r Range, parent, last block.ID) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	c := &a.chain
	if err := c.checkFinalIDs(parent, last); err != nil {
		return a.recordConflictLocked(bundleName(r.Last), err)
	}
	for e := range c.all() {
		if r.contains(e.Number()) && !e.is(final) {
			e.marks |= inForked // it just came from a replay; do not upload it as a forked block
		}
	}
	c.addBundles(r, parent, last)
	c.workPending = true
	defer a.publish(true)
	if err := c.finalize(c.find(parent)); err != nil {
		return a.recordConflictLocked(bundleName(r.Last), err)
	}
	return nil
}

// adoptBlocks copies the wanted blocks of a bundle to the journal, to complete one of our bundles.
func (a *Archive) adoptBlocks(bundle []byte, number uint32, wanted Range) error {
	var last block.ID
	for b, err := range dbin.Bundle(bytes.NewReader(bundle), number) {
		if err != nil {
			return err
		}
		if wanted.contains(b.Number()) {
			if err := a.adoptBlock(b); err != nil {
				return err
			}
			last = b.ID
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	defer a.publish(true)
	return a.chain.finalize(a.chain.find(last)) // a bundle is final even if it links to none of our blocks
}

func (a *Archive) adoptBlock(b *block.Block) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.chain.have.contains(b.Number()) {
		return nil
	}
	return a.write(b, filled|confirmed)
}

// adoptOneBlocks fills a gap from the store's one-block files, working backward from the final block after the gap. A
// reader leaves such files when it finishes mid-bundle.
func (a *Archive) adoptOneBlocks(ctx context.Context, gap Range) error {
	files := NewPrefetcher(a.remote.get)
	defer files.Close()
	var listed []backup.Object
	for number := gap.Last; gap.contains(number); number-- {
		a.mu.Lock()
		id, known := a.chain.finalID(number)
		missing := !a.chain.have.contains(number)
		a.mu.Unlock()
		if !known || !missing {
			return nil
		}
		if listed == nil || number == bundleOf(number).Last {
			var err error
			if listed, err = a.remote.oneBlockFiles(ctx, number); err != nil {
				return err
			}
		}
		b, err := a.ancestor(ctx, files, listed, id, gap.First)
		if errors.Is(err, block.ErrNotFound) || dbin.IsBad(err) {
			return nil
		}
		if err != nil {
			return err
		}
		if err := a.adoptBlock(b); err != nil {
			return err
		}
	}
	return nil
}
