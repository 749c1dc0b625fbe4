package firehose

import (
	"context"
	"errors"
	"fmt"
	"time"

	"connectrpc.com/connect"

	"roundtable/internal/logkey"
	"roundtable/node/reader/internal/block"
)

// blockInterval is the minimum time between two blocks of an Antelope chain.
const blockInterval = 500 * time.Millisecond

// verifyChain refuses a cursor from another chain, and pauses the stream while this reader's branch lacks the cursor's
// final block.
func (f *follower) verifyChain(ctx context.Context, span block.Span) error {
	if !f.unverified {
		return nil
	}
	theirs := f.at.final.Number()
	ours := span.Final.Number()
	if theirs < span.First { // nothing to compare with; the next block's parent is checked instead
		f.unverified = span.Pending(theirs)
		return nil
	}
	// Without this check, a cursor from a longer chain would wait for years.
	if theirs > ours && ours > 0 && f.tooFarAhead(span.Final) {
		return errOtherChain(theirs)
	}
	switch onBranch, err := f.onBranch(ctx, span, f.at.final); {
	case errors.Is(err, block.ErrGap): // the client may not need the missing blocks
	case err != nil:
		return err
	case onBranch:
		f.unverified = theirs > ours
	case theirs <= ours:
		return errOtherChain(theirs)
	default:
		return errIdle
	}
	return nil
}

// tooFarAhead reports whether too little time has passed for this chain to reach the cursor's final block from ours.
func (f *follower) tooFarAhead(ours block.Header) bool {
	needed := time.Duration(f.at.final.Number()-ours.Number()) * blockInterval
	if !f.finalTime.IsZero() {
		return f.finalTime.Sub(ours.Time) < needed
	}
	const clockError = time.Hour
	passed := time.Since(ours.Time)
	return passed >= 0 && passed+clockError < needed
}

// rewindUndoneTip moves the tip from an already undone block to its parent.
func (f *follower) rewindUndoneTip(ctx context.Context, span block.Span) error {
	b, err := f.findForkedOut(ctx, span, f.at.tip)
	if err == nil {
		f.at.retreat(b.Parent)
		f.undone = false
	}
	return err
}

// onBranch reports whether a block is the head or one of its ancestors.
func (f *follower) onBranch(ctx context.Context, span block.Span, id block.ID) (bool, error) {
	switch number := id.Number(); {
	case number >= span.Head.Number():
		return id == span.Head.ID, nil
	case number == span.Final.Number():
		return id == span.Final.ID, nil
	case number+1 < span.First:
		return false, errBeforeFirst(number+1, span)
	}
	child, err := f.byNumber(ctx, span, id.Number()+1)
	return err == nil && child.Parent == id, err
}

// undo undoes the client's blocks that are not on the head's branch.
func (f *follower) undo(ctx context.Context, span block.Span) error {
	if f.finalOnly {
		return errorf(connect.CodeInvalidArgument, "the cursor's block %d is on an abandoned fork, and a final-only stream "+
			"cannot undo it: resume without final_blocks_only, or %s", f.at.tip.Number(), f.restartHint())
	}
	abandoned, err := f.blocksToUndo(ctx, span)
	if err != nil {
		return err
	}
	for _, id := range abandoned {
		b, err := f.findForkedOut(ctx, span, id)
		if err != nil {
			return err
		}
		f.at.retreat(b.Parent)
		if err := f.send(Undo, b); err != nil {
			return err
		}
	}
	return nil
}

// blocksToUndo lists the blocks to undo, newest first. It keeps only ids, since a fork can be deep.
func (f *follower) blocksToUndo(ctx context.Context, span block.Span) ([]block.ID, error) {
	if tip := f.at.tip; tip.Number() > span.Head.Number() {
		// Either the head moved backward, in which case the Source has the tip, or this reader is behind. Waiting is
		// safe in both cases, even after an error.
		if tip == f.unknownTip {
			return nil, errIdle
		}
		if _, err := f.cfg.Source.ByID(ctx, tip); err != nil {
			f.unknownTip = tip
			return nil, errIdle
		}
	}
	var abandoned []block.ID
	at := f.at
	for !at.empty() {
		onBranch, err := f.onBranch(ctx, span, at.tip)
		if err != nil {
			return nil, err
		}
		if onBranch {
			break
		}
		if at.tip.Number() <= at.final.Number() {
			if at.final.Number() > span.Final.Number() {
				return nil, errIdle // our branch will be abandoned, so wait for the fork switch
			}
			return nil, errOtherChain(at.final.Number())
		}
		b, err := f.findForkedOut(ctx, span, at.tip)
		if err != nil {
			return nil, err
		}
		abandoned = append(abandoned, b.ID)
		at.retreat(b.Parent)
	}
	if len(abandoned) == 0 || at.tip == span.Head.ID { // the branch has changed again, or the client is merely ahead
		return nil, errIdle
	}
	return abandoned, nil
}

// findForkedOut returns a block that must be undone, or an error that tells the client how to continue without it.
func (f *follower) findForkedOut(ctx context.Context, span block.Span, id block.ID) (*block.Block, error) {
	b, err := f.findAnywhere(ctx, id)
	switch {
	case err == nil:
		return b, nil
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	}
	code := connect.CodeNotFound
	where := "no reader here has it"
	if !errors.Is(err, block.ErrNotFound) {
		f.log.Debug("cannot search for a block to undo", logkey.Err, err)
		code = connect.CodeUnavailable
		where = "the store or a reader that may have it is not responding"
	}
	err = errorf(code, "block %d (%s) must be undone, but %s: resume on the reader that sent it, or %s",
		id.Number(), id, where, f.restartHint())
	if id.Number() > span.Final.Number() {
		return nil, missingError{err} // its fork may still reach this reader
	}
	return nil, err
}

func (s *Server) findAnywhere(ctx context.Context, id block.ID) (*block.Block, error) {
	b, err := s.cfg.Source.ByID(ctx, id)
	if err == nil || s.cfg.AskPeers == nil {
		return b, err
	}
	b, peersErr := s.cfg.AskPeers(ctx, id)
	if errors.Is(peersErr, block.ErrNotFound) {
		return nil, err
	}
	return b, peersErr
}

func (f *follower) restartHint() string {
	if final := f.at.final.Number(); final >= f.at.start && final != 0 {
		return fmt.Sprintf("discard your blocks after the last final one, %d, and start without a cursor at %d",
			final, final+1)
	}
	return fmt.Sprintf("discard your blocks, none of which was final, and start without a cursor at %d", f.at.start)
}
