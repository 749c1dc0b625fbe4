package archive

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"roundtable/backup"
	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/dbin"
)

// searchInterval is how often the store is asked for the blocks of a gap that stays open.
const searchInterval = 15 * time.Second

// survey is what the uploader knows about the store.
type survey struct {
	doubt atomic.Bool // a client has missed a bundle

	listed   bool      // stored is from a complete listing
	stored   ranges    // bundles that were seen in the store
	compared bool      // nothing suggests that the store holds another chain
	explored bool      // the bundles before our first block have been taken in
	searched ranges    // the gaps of the last search
	next     time.Time // when to search them again
}

// ends are the first and the last block of a bundle.
type ends struct{ first, last block.Header }

// search compares the store with the archive, and takes from it what the archive lacks. It reports whether uploads
// may begin: a store that has bundles gets nothing before we have a final block to compare them with.
func (a *Archive) search(ctx context.Context) (ready bool, err error) {
	v := &a.survey
	due := !time.Now().Before(v.next)
	if due && v.doubt.Swap(false) || errors.Is(a.uploader.lastError(), ErrOtherChain) {
		v.listed = false
	}
	if due && v.listed {
		if err := a.probe(ctx); err != nil {
			return false, err
		}
	}
	fresh := !v.listed
	if fresh {
		if err := a.list(ctx); err != nil {
			return false, err
		}
	}
	a.mu.Lock()
	c := &a.chain
	horizon, finishing := min(c.horizon(), c.past().Last), a.finishing
	hasFinal, have := c.tip.Number() != 0, slices.Clone(c.have)
	wanted := c.gaps()
	if !v.explored && c.start == 0 && hasFinal {
		wanted = have.missing(Range{block.First, horizon})
	}
	a.mu.Unlock()

	if !v.compared && hasFinal {
		if err := a.compare(ctx, have); err != nil {
			return false, err
		}
		v.compared = true
	}
	wanted = wanted.within(ranges{{block.First, horizon}})
	if due || fresh || len(wanted.without(v.searched)) > 0 {
		for _, gap := range slices.Backward(wanted) {
			if err := a.searchGap(ctx, gap, !fresh); err != nil {
				return false, err
			}
		}
		v.searched, v.next = wanted, time.Now().Add(searchInterval)
	}
	v.explored = v.explored || hasFinal
	return v.compared || len(v.stored) == 0 || finishing, nil
}

// probe looks for the bundle before our first block, which a reader that started earlier may have uploaded by now.
func (a *Archive) probe(ctx context.Context) error {
	span := a.span.Load()
	if a.config.Start != 0 || span.First <= block.First || a.survey.stored.contains(span.First-1) {
		return nil
	}
	_, err := a.remote.get(ctx, dbin.Bundles+dbin.BundleName(span.First-1))
	if errors.Is(err, backup.ErrNotFound) {
		return nil
	}
	a.survey.listed = err != nil
	return err
}

// list reads the names of all bundles, and gives up those that we took to be in the store and are not.
func (a *Archive) list(ctx context.Context) error {
	stored, err := a.remote.listBundles(ctx, "")
	if err != nil {
		return err
	}
	v := &a.survey
	v.listed, v.stored, v.compared, v.explored = true, stored, false, false
	a.mu.Lock()
	defer a.mu.Unlock()
	maps.DeleteFunc(a.conflicts, func(base uint32, _ conflict) bool { return !stored.contains(bundleOf(base).Last) })
	if gone := a.chain.bundled.without(stored).without(a.spool.blocks()); len(gone) > 0 {
		a.log.Warn("bundles have disappeared from the store", "first", gone[0].First, "last", gone.last())
		a.chain.dropBundles(gone)
		a.publish(true)
	}
	return nil
}

// compare reads the highest bundle of the store that overlaps or touches our final blocks.
func (a *Archive) compare(ctx context.Context, have ranges) error {
	var near ranges
	for _, r := range have {
		near.add(Range{max(r.First-1, block.First), r.Last + 1})
	}
	common := a.survey.stored.within(near)
	if len(common) == 0 {
		return nil
	}
	if _, err := a.inspect(ctx, common.last()); err != nil && !dbin.IsBad(err) {
		return err
	}
	return nil
}

// inspect reads the bundle of a block from the store, and compares it with the final blocks that we know.
func (a *Archive) inspect(ctx context.Context, number uint32) (ends, error) {
	_, e, err := a.download(ctx, number)
	return e, err
}

// download is inspect, and returns the file too.
func (a *Archive) download(ctx context.Context, number uint32) ([]byte, ends, error) {
	a.mu.Lock()
	known := a.conflicts[dbin.Base(number)]
	a.mu.Unlock()
	if known.stands() {
		return nil, ends{}, known.err
	}
	data, err := a.remote.get(ctx, dbin.Bundles+dbin.BundleName(number))
	if errors.Is(err, backup.ErrNotFound) {
		a.survey.listed = false
	}
	if err != nil {
		return nil, ends{}, err
	}
	headers, err := readHeaders(bytes.NewReader(data), number)
	a.mu.Lock()
	for i := 0; i < len(headers) && err == nil; i++ {
		err = a.chain.agrees(headers[i].Parent, headers[i].ID)
	}
	if err == nil {
		delete(a.conflicts, dbin.Base(number))
	}
	a.mu.Unlock()
	if err != nil {
		return nil, ends{}, a.refuse(number, err)
	}
	return data, ends{headers[0], headers[len(headers)-1]}, nil
}

// searchGap closes as much of a gap as the store can.
func (a *Archive) searchGap(ctx context.Context, gap Range, relist bool) error {
	if err := a.learnEdges(ctx, gap); err != nil {
		return err
	}
	if relist {
		for _, prefix := range prefixes(gap) {
			found, err := a.remote.listBundles(ctx, prefix)
			if err != nil {
				return err
			}
			for _, r := range found {
				a.survey.stored.add(r)
			}
		}
	}
	if err := a.adopt(ctx, a.survey.stored.within(ranges{gap})); err != nil {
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

// learnEdges reads the ids that the blocks of a gap must link to. They are unknown where a bundle has been lost.
func (a *Archive) learnEdges(ctx context.Context, gap Range) error {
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

// prefixes returns at most two beginnings of names that together cover the bundles of a range.
func prefixes(r Range) []string {
	first, last, digits := r.First/dbin.BundleSize, r.Last/dbin.BundleSize, 8
	for last-first > 1 {
		first, last, digits = first/10, last/10, digits-1
	}
	if digits == 0 {
		return []string{""}
	}
	return slices.Compact([]string{fmt.Sprintf("%0*d", digits, first), fmt.Sprintf("%0*d", digits, last)})
}
