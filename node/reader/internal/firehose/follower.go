package firehose

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"connectrpc.com/connect"

	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/dbin"
)

// Step is a response's effect on the client's chain. The values match sf.firehose.v2.ForkStep.
type Step int32

// The steps.
const (
	New Step = iota + 1
	Undo
	Final
)

const (
	noStop = math.MaxUint32
	// recentBlocks is how far a client may lag behind the final block and still count as live. Before Savanna,
	// finality moves twelve blocks at a time.
	recentBlocks = 24
)

// isOld reports whether reading a block probably requires opening a bundle (a file of merged blocks).
func isOld(number uint32, span block.Span) bool {
	return uint64(number)+recentBlocks < uint64(span.Final.Number())
}

var (
	errIdle    = errors.New("nothing to send until the chain changes")
	errStopped = errors.New("the stop block has been sent")
)

// missingError ends a stream unless the missing block arrives within Limits.GapTimeout.
type missingError struct{ error }

// follower moves one client's position towards the head of the Source, or towards its final block.
type follower struct {
	*Server
	at        position
	stop      uint32
	finalOnly bool
	send      func(Step, *block.Block) error // called after the position is updated
	flush     func() error                   // called before any wait

	unverified bool      // at.final is from a cursor, and is not yet known to be final here
	finalTime  time.Time // timestamp of at.final, if the cursor had one
	undone     bool      // the client has already undone at.tip
	unknownTip block.ID  // a tip above our head that Source.ByID did not return
}

// run sends blocks until the stop block, an error, or a draining server's last block.
func (f *follower) run(ctx context.Context) error {
	var giveUp <-chan time.Time
	for ctx.Err() == nil {
		draining := f.draining.Err() != nil // read first, so that span includes all pre-drain blocks
		span, changed := f.cfg.Source.Span()
		before := f.at.tip
		err := f.step(ctx, span)
		if err := f.flush(); err != nil {
			return err
		}
		if errors.Is(err, block.ErrGap) {
			err = missingError{errorf(connect.CodeUnavailable, "this reader has a gap at or near block %d: "+
				"resume from your last cursor on another reader, or here once the gap is filled", f.at.next())}
		}
		var missing missingError
		isMissing := errors.As(err, &missing)
		if !isMissing || f.at.tip != before {
			giveUp = nil
		}
		switch {
		case err == nil:
			continue
		case errors.Is(err, errStopped):
			return nil
		case isMissing && draining:
			return missing.error
		case isMissing:
			if giveUp == nil {
				giveUp = time.After(f.limits.GapTimeout)
			}
		case !errors.Is(err, errIdle):
			return err
		case draining:
			return errDrained(span)
		}
		select {
		case <-changed:
		case <-f.draining.Done():
		case <-ctx.Done():
		case <-giveUp:
			return missing.error
		}
	}
	return context.Cause(ctx)
}

// step sends at least one response, or returns an error.
func (f *follower) step(ctx context.Context, span block.Span) error {
	if span.First == 0 {
		return errIdle
	}
	if err := f.verifyChain(ctx, span); err != nil {
		return err
	}
	if f.undone {
		if err := f.rewindUndoneTip(ctx, span); err != nil {
			return err
		}
	}
	next := f.at.next()
	last := span.Head.Number()
	if f.finalOnly {
		last = span.Final.Number()
	}
	switch {
	case next < span.First:
		return errBeforeFirst(next, span)
	case next <= min(last, f.stop):
		return f.forward(ctx, span)
	case f.at.empty(), f.finalOnly && f.at.tip.Number() > last:
		return errIdle
	}
	switch onBranch, err := f.onBranch(ctx, span, f.at.tip); {
	case err != nil:
		return err
	case !onBranch:
		return f.undo(ctx, span)
	case f.at.tip.Number() == f.stop:
		return errStopped
	}
	return errIdle
}

// forward sends the next block, or several if they are old.
func (f *follower) forward(ctx context.Context, span block.Span) error {
	next := f.at.next()
	if !isOld(next, span) {
		b, err := f.byNumber(ctx, span, next)
		if err != nil {
			return err
		}
		return f.extend(ctx, span, b)
	}
	for b, err := range f.cfg.Source.Final(ctx, next) {
		switch {
		case err != nil:
			return err
		case b.Number() != f.at.next():
			return fmt.Errorf("the source returned block %d instead of %d", b.Number(), f.at.next())
		case !f.extendsTip(b):
			return f.undo(ctx, span)
		}
		if err = f.extend(ctx, span, b); err == nil && dbin.Base(f.at.next()) == f.at.next() {
			err = f.flush() // the next bundle may have to be downloaded
		}
		if err != nil || b.Number() == span.Final.Number() {
			return err
		}
	}
	return fmt.Errorf("the source did not return its final block %d", f.at.next())
}

func (f *follower) extendsTip(b *block.Block) bool { return f.at.empty() || b.Parent == f.at.tip }

// extend sends b if it follows the client's tip, and otherwise undoes the tip.
func (f *follower) extend(ctx context.Context, span block.Span, b *block.Block) error {
	if !f.extendsTip(b) {
		return f.undo(ctx, span)
	}
	f.at.advance(b.ID, span.Final.ID)
	step := New
	if f.finalOnly {
		step = Final
	}
	if err := f.send(step, b); err != nil {
		return err
	}
	if b.Number() == f.stop {
		return errStopped
	}
	return nil
}

// byNumber returns a block between span.First and span.Head.
func (f *follower) byNumber(ctx context.Context, span block.Span, number uint32) (*block.Block, error) {
	b, err := f.cfg.Source.ByNumber(ctx, number)
	if errors.Is(err, block.ErrNotFound) && number > span.Final.Number() {
		return nil, errIdle // a fork switch has lowered the head since span was read
	}
	return b, err
}
