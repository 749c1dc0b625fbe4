package firehose

import (
	"context"
	"fmt"
	"iter"
	"sync/atomic"
	"time"

	"roundtable/node/reader/internal/block"
)

const (
	// recentBlocks is how far below the final block a client still counts as live. Before Savanna, finality moves
	// twelve blocks at a time.
	recentBlocks = 24
	// turn is how long a stream may go on reading history while another waits.
	turn = time.Second
)

// isOld reports whether reading a block probably means opening a bundle.
func isOld(number uint32, span block.Span) bool {
	return uint64(number)+recentBlocks < uint64(span.Final.Number())
}

// history bounds the concurrent reads of old blocks, and with them the memory for open bundles. Recent blocks are read
// without waiting, so that readers of history cannot delay live streams.
type history struct {
	source  block.Source
	slots   chan struct{} // waiting senders are served in order
	waiting atomic.Int64
}

func (h *history) acquire(ctx context.Context) error {
	h.waiting.Add(1)
	defer h.waiting.Add(-1)
	select {
	case h.slots <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (h *history) release() { <-h.slots }

func (h *history) byNumber(ctx context.Context, number uint32) (*block.Block, error) {
	return h.one(ctx, number, func() (*block.Block, error) { return h.source.ByNumber(ctx, number) })
}

func (h *history) byID(ctx context.Context, id block.ID) (*block.Block, error) {
	return h.one(ctx, id.Number(), func() (*block.Block, error) { return h.source.ByID(ctx, id) })
}

func (h *history) one(ctx context.Context, number uint32, read func() (*block.Block, error)) (*block.Block, error) {
	if span, _ := h.source.Span(); isOld(number, span) {
		if err := h.acquire(ctx); err != nil {
			return nil, err
		}
		defer h.release()
	}
	return read()
}

// read yields final blocks in order, for one turn: at least one block or an error, and none after to. They are read in
// a goroutine, which can give up its slot while the caller is stuck sending to a slow client.
func (h *history) read(ctx context.Context, from, to uint32) iter.Seq2[*block.Block, error] {
	return func(yield func(*block.Block, error) bool) {
		ctx, cancel := context.WithCancel(ctx)
		blocks := make(chan *block.Block, 1)
		var err error
		go func() {
			defer close(blocks)
			err = h.takeTurn(ctx, from, to, blocks)
		}()
		defer func() {
			cancel()
			for range blocks { // until the goroutine has closed its bundle
			}
		}()
		for b := range blocks {
			if !yield(b, nil) {
				return
			}
		}
		if err != nil {
			yield(nil, err)
		}
	}
}

func (h *history) takeTurn(ctx context.Context, from, to uint32, out chan<- *block.Block) error {
	if err := h.acquire(ctx); err != nil {
		return err
	}
	defer h.release()
	var turns <-chan time.Time
	next := from
	for b, err := range h.source.Final(ctx, from) {
		if err != nil {
			return err
		}
		if b.Number() != next {
			return fmt.Errorf("the source gave block %d in place of %d", b.Number(), next)
		}
		if next == from {
			turns = time.Tick(turn) // only now, so that a slow store does not use up the turn
		}
		for sent := false; !sent; {
			select {
			case out <- b:
				sent = true
			case <-turns:
				if h.waiting.Load() > 0 {
					return nil
				}
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		}
		if next == to {
			return nil
		}
		next++
	}
	if next == from {
		return fmt.Errorf("the source did not give its final block %d", from)
	}
	return nil
}
