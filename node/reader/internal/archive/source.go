package archive

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"

	"roundtable/backup"
	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/dbin"
)

var _ block.Source = (*Archive)(nil)

// Span implements block.Source.
func (a *Archive) Span() (block.Span, <-chan struct{}) { return a.span.Watch() }

// ByNumber implements block.Source.
func (a *Archive) ByNumber(ctx context.Context, number uint32) (*block.Block, error) {
	for b, err := range a.blocks(ctx, Range{number, number}) {
		return b, err
	}
	return nil, block.ErrNotFound
}

// Final implements block.Source.
func (a *Archive) Final(ctx context.Context, from uint32) iter.Seq2[*block.Block, error] {
	last := a.span.Load().Final.Number()
	if last == 0 {
		return func(func(*block.Block, error) bool) {}
	}
	return a.blocks(ctx, Range{from, last})
}

// ByID implements block.Source.
func (a *Archive) ByID(ctx context.Context, id block.ID) (*block.Block, error) {
	number := id.Number()
	a.mu.Lock()
	c := &a.chain
	e := c.find(id)
	local := e != nil && !e.is(headerOnly) && (!e.is(filled) || e.is(final|onBranch))
	bundled := c.bundled.contains(number) && c.checkFinalIDs(id) == nil
	inGap := c.inGap(number) || c.span().Pending(number)
	a.mu.Unlock()

	if local {
		if b, err := a.load(e); !errors.Is(err, errBadRecord) {
			return b, err
		}
		return a.ByID(ctx, id)
	}
	if bundled {
		if b, err := a.ByNumber(ctx, number); err == nil && b.ID == id {
			return b, nil
		} else if err != nil && !errors.Is(err, block.ErrNotFound) {
			return nil, err
		}
	}
	listed, err := a.remote.list(ctx, dbin.ForkedBlocks+dbin.OneBlockPrefix(id))
	if err != nil {
		return nil, err
	}
	b, err := a.oneBlock(listed, id, func(file backup.Object) ([]byte, error) { return a.remote.get(ctx, file.Name) })
	if inGap && errors.Is(err, block.ErrNotFound) {
		return nil, block.ErrGap
	}
	return b, err
}

// locate returns the entry for a block on the head's branch, or nil if the block is only in a bundle.
func (a *Archive) locate(number uint32) (*entry, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	c := &a.chain
	switch {
	case number < c.start:
	case !c.startSearched && number >= block.First && number < c.span().First:
		return nil, block.ErrGap
	case c.have.contains(number):
		return c.finalEntry(number), nil
	case c.inGap(number):
		return nil, block.ErrGap
	case number >= c.root() && number <= c.head().Number():
		if e := c.branch[number-c.root()]; !e.is(headerOnly) {
			return e, nil
		}
	}
	return nil, block.ErrNotFound
}

// blocks yields a range of blocks on the head's branch, and stops after an error.
func (a *Archive) blocks(ctx context.Context, r Range) iter.Seq2[*block.Block, error] {
	return func(yield func(*block.Block, error) bool) {
		next := r.First
		stopped := false
		ahead := &readAhead{last: r.Last}
		defer a.shelf.release(ahead, r.Last)
		send := func(b *block.Block) bool {
			stopped = !yield(b, nil) || next == r.Last
			next++
			return !stopped
		}
		for !stopped && next <= r.Last {
			e, err := a.locate(next)
			switch {
			case ctx.Err() != nil:
				err = context.Cause(ctx)
			case err != nil:
			case e == nil:
				err = a.readBundle(ctx, next, ahead, send)
			default:
				var b *block.Block
				if b, err = a.load(e); err == nil {
					send(b)
				}
			}
			if err != nil && !errors.Is(err, errBadRecord) {
				yield(nil, err)
				return
			}
		}
	}
}

// readBundle sends the given block and the rest of its bundle, until send returns false.
func (a *Archive) readBundle(ctx context.Context, from uint32, ahead *readAhead, send func(*block.Block) bool) error {
	a.downloadAhead(from, ahead)
	bundle, waited, err := a.shelf.borrow(ctx, dbin.Base(from))
	a.shelf.release(ahead, from)
	if errors.Is(err, backup.ErrNotFound) {
		a.survey.missingBlock.Store(from)
		a.uploader.wake()
		return fmt.Errorf("%w: the store does not have %s", block.ErrGap, dbin.BundleName(from))
	}
	if err != nil {
		return fmt.Errorf("block %d: %w", from, err)
	}
	defer a.shelf.releaseBundle(bundle)
	a.shelf.resize(ahead, bundle, waited)
	if from == ahead.last {
		a.shelf.linger(bundle)
	}

	if first := bundle.blocks[0].Number(); first > from {
		return fmt.Errorf("%s: %w: it begins at block %d", dbin.BundleName(from), dbin.ErrShort, first)
	}
	for number := from; number <= bundleOf(from).Last; number++ {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		b, err := bundle.read(number)
		if err != nil || !send(b) {
			return err
		}
	}
	return nil
}

// downloadAhead prefetches the bundles after a block's bundle, as memory allows.
func (a *Archive) downloadAhead(number uint32, ahead *readAhead) {
	for range a.shelf.window(ahead) {
		number = bundleOf(number).Last + 1
		if number > ahead.last {
			return
		}
		if e, err := a.locate(number); e != nil || err != nil || !a.shelf.prefetchFor(ahead, number) {
			return
		}
	}
}

// loadBundle loads a bundle for the cache: from the local spool, or else from the store, checking it for conflicts.
func (a *Archive) loadBundle(ctx context.Context, into *unpacked, d *dbin.Decoder, base uint32) (int, error) {
	a.mu.Lock()
	err := a.spool.sizeError(base)
	a.mu.Unlock()
	if err != nil {
		return 0, err
	}
	data, err := os.ReadFile(a.spool.path(base))
	stored := errors.Is(err, fs.ErrNotExist)
	if stored {
		data, err = a.remote.get(ctx, bundleName(base))
	}
	if err == nil {
		err = into.fill(d.Bundle(bytes.NewReader(data), base))
	}
	if stored {
		err = a.checkStoredBundle(base, into.headers(), err)
	}
	return len(data), err
}

// readHeaders reads and checks the whole bundle containing a block. On success there is at least one header.
func readHeaders(r io.Reader, number uint32) (headers []block.Header, err error) {
	for b, err := range dbin.Bundle(r, number) {
		if err != nil {
			return nil, err
		}
		headers = append(headers, b.Header)
	}
	return headers, nil
}
