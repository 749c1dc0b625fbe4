package archive

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"roundtable/backup"
	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/dbin"
)

// searchInterval is how often the store is searched for the blocks of an open gap.
const searchInterval = 15 * time.Second

// survey holds what the uploader knows about the store.
type survey struct {
	missingBlock atomic.Uint32 // a block whose bundle was not found in the store, or 0

	checked              bool      // Archive.check has run, and need not run again yet
	empty                bool      // the last check found no bundles in the store
	chainCompared        bool      // Archive.compare found no sign of another chain
	olderBundlesImported bool      // bundles before our first block were imported since the last check
	uploadsSucceeded     bool      // the last bundle uploads succeeded
	probedFirst          uint32    // our lowest block when probe last found an older bundle
	searched             ranges    // the gaps covered by the last search
	next                 time.Time // when the next search is due
	prunedThrough        uint32    // the highest uploaded block at the last pruning
}

// bundleHeaders holds a bundle's block headers. first and last are zero if the bundle is unreadable.
type bundleHeaders struct {
	all         []block.Header
	first, last block.Header
}

// search compares the store with the archive and imports missing blocks. It reports whether uploads may begin. If the
// store already has bundles, nothing is uploaded until we have a final block to compare them with.
func (a *Archive) search(ctx context.Context) (ready bool, err error) {
	v := &a.survey
	searchDue := !time.Now().Before(v.next)
	if searchDue && v.checked {
		if err := a.recheck(ctx); err != nil {
			return false, err
		}
	}
	if (searchDue && v.missingBlock.Load() != 0) || errors.Is(a.uploader.lastError(), ErrOtherChain) {
		v.checked = false
	}
	if searchDue && v.checked {
		if err := a.probe(ctx); err != nil {
			return false, err
		}
	}
	fresh := !v.checked
	if fresh {
		if err := a.check(ctx); err != nil {
			return false, err
		}
	}
	a.mu.Lock()
	c := &a.chain
	horizon := min(c.highestIrreversible(), c.expectedRange().Last)
	finishing := a.finishing
	hasFinal := c.tip.Number() != 0
	have := slices.Clone(c.have)
	wanted := c.gaps()
	if !v.olderBundlesImported && c.start == 0 && hasFinal {
		wanted = have.missing(Range{block.First, horizon})
	}
	a.mu.Unlock()

	if !v.chainCompared && hasFinal {
		if err := a.compare(ctx, have); err != nil {
			return false, err
		}
		v.chainCompared = true
	}
	if searchDue || fresh {
		if err := a.claim(ctx); err != nil {
			return false, err
		}
	}
	wanted = wanted.within(ranges{{block.First, horizon}})
	if searchDue || fresh || len(wanted.without(v.searched)) > 0 {
		for _, gap := range slices.Backward(wanted) {
			if err := a.searchGap(ctx, gap); err != nil {
				return false, err
			}
		}
		v.searched, v.next = wanted, time.Now().Add(searchInterval)
	}
	v.olderBundlesImported = v.olderBundlesImported || hasFinal
	if v.olderBundlesImported || v.empty {
		a.mu.Lock()
		c.startSearched = true
		a.publish(false)
		a.mu.Unlock()
	}
	return v.chainCompared || v.empty || finishing, nil
}

// probe looks for the bundle before our first block. A reader that started earlier may have uploaded it by now.
func (a *Archive) probe(ctx context.Context) error {
	span := a.span.Load()
	if a.config.Start != 0 || span.First <= block.First || a.survey.probedFirst == span.First {
		return nil
	}
	found, err := a.remote.survey(ctx, Range{span.First - 1, span.First - 1})
	if len(found) > 0 {
		a.survey.checked = false
		a.survey.probedFirst = span.First
	}
	return err
}

// check marks bundles as missing if they should be in the store but are not. In a large store it checks only the
// oldest, the newest, and those around a bundle that was found missing.
func (a *Archive) check(ctx context.Context) (err error) {
	v := &a.survey
	if v.empty, err = a.remote.isEmpty(ctx); err != nil {
		return err
	}
	a.mu.Lock()
	expected := a.chain.bundled.without(a.spool.blocks())
	for _, r := range a.conflicting() {
		expected.add(r)
	}
	a.mu.Unlock()

	missingBlock := v.missingBlock.Load()
	gone := expected
	if len(expected) > 0 && !v.empty {
		split := max(dbin.Base(missingBlock), expected[0].First)
		for _, part := range []Range{{expected[0].First, split - 1}, {split, expected.last()}} {
			if part.First > part.Last {
				continue
			}
			found, err := a.remote.survey(ctx, part)
			if err != nil {
				return err
			}
			gone = gone.without(found)
		}
	}
	v.missingBlock.CompareAndSwap(missingBlock, 0)
	v.checked = true
	v.chainCompared = false
	v.olderBundlesImported = false

	a.mu.Lock()
	defer a.mu.Unlock()
	maps.DeleteFunc(a.conflicts, func(name string, _ conflict) bool {
		base, isBundle := parseBundleName(name)
		return isBundle && gone.contains(bundleOf(base).Last)
	})
	a.markMissing(gone)
	return nil
}

// inspect reads the bundle containing a block from the store, and compares it with our final blocks.
func (a *Archive) inspect(ctx context.Context, number uint32) (bundleHeaders, error) {
	_, e, err := a.download(ctx, number)
	return e, err
}

// download is like inspect, but also returns the file.
func (a *Archive) download(ctx context.Context, number uint32) ([]byte, bundleHeaders, error) {
	a.mu.Lock()
	known, expected := a.conflicts[bundleName(number)]
	expected = expected || a.chain.bundled.contains(bundleOf(number).Last)
	a.mu.Unlock()
	if known.recentlyChecked() {
		return nil, bundleHeaders{}, known.err
	}
	var headers []block.Header
	data, err := a.remote.get(ctx, bundleName(number))
	if errors.Is(err, backup.ErrNotFound) && expected {
		a.survey.missingBlock.Store(max(number, block.First))
		a.mu.Lock() // parallel uploads may get here together
		a.survey.checked = false
		a.mu.Unlock()
	}
	if err == nil {
		headers, err = readHeaders(bytes.NewReader(data), number)
	}
	if err := a.checkStoredBundle(number, headers, err); err != nil {
		return nil, bundleHeaders{}, err
	}
	return data, bundleHeaders{headers, headers[0], headers[len(headers)-1]}, nil
}

// searchGap fills as much of a gap as possible from the store.
func (a *Archive) searchGap(ctx context.Context, gap Range) error {
	if err := a.loadEdges(ctx, gap); err != nil {
		return err
	}
	found, err := a.remote.survey(ctx, gap)
	if err != nil {
		return err
	}
	if err := a.adopt(ctx, found.within(ranges{gap})); err != nil {
		return err
	}
	a.mu.Lock()
	rest := a.chain.have.missing(gap)
	a.mu.Unlock()
	for _, r := range rest {
		if err := a.adoptOneBlocks(ctx, r); err != nil {
			return err
		}
	}
	return nil
}

// loadEdges reads the block ids at both ends of a gap from the adjacent bundles. A lost bundle leaves them unknown.
func (a *Archive) loadEdges(ctx context.Context, gap Range) error {
	c := &a.chain
	for _, side := range []struct{ neighbor, edge uint32 }{{gap.First - 1, gap.First - 1}, {gap.Last + 1, gap.Last}} {
		a.mu.Lock()
		_, known := c.finalID(side.edge)
		bundled := c.bundled.contains(side.neighbor)
		a.mu.Unlock()
		if known || !bundled {
			continue
		}
		b, err := a.ByNumber(ctx, side.neighbor)
		if dbin.IsBad(err) || errors.Is(err, block.ErrGap) || errors.Is(err, block.ErrNotFound) {
			continue
		}
		if err != nil {
			return err
		}
		id := b.Parent
		if side.edge == side.neighbor {
			id = b.ID
		}
		a.mu.Lock()
		c.edges[side.edge] = id
		err = c.finalize(c.find(id)) // the gap's blocks may be here already
		a.publish(true)
		a.mu.Unlock()
		if err != nil {
			return err
		}
	}
	return nil
}
