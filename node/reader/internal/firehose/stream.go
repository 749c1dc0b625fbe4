package firehose

import (
	"context"
	"errors"

	"connectrpc.com/connect"

	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/pb/firehose"
)

// stream implements sf.firehose.v2.Stream/Blocks.
func (s *Server) stream(
	ctx context.Context, req *pbfirehose.Request, out *connect.ServerStream[pbfirehose.Response],
) error {
	if len(req.Transforms) > 0 {
		return errTransforms()
	}
	f := &follower{Server: s, stop: noStop, finalOnly: req.FinalBlocksOnly}
	if req.StopBlockNum != 0 {
		f.stop = uint32(min(req.StopBlockNum, noStop))
	}
	var err error
	f.unverified = req.Cursor != ""
	if f.unverified {
		err = f.resume(req.Cursor)
	} else {
		f.at, err = s.startAt(ctx, req.StartBlockNum, f.stop)
	}
	if err != nil {
		return err
	}
	to, err := startResponse(ctx, out) // the headers tell the client that its start block has been determined
	if err != nil {
		return err
	}
	f.flush, f.send = to.flush, func(step Step, b *block.Block) error {
		s.count(step)
		return to.send(&pbfirehose.Response{
			Metadata: metadata(b.Header), Step: pbfirehose.ForkStep(step), Cursor: f.at.cursorAfter(step, b.Header),
		}, fieldBlock, b)
	}
	return f.run(ctx)
}

func (f *follower) resume(text string) error {
	c, err := parseCursor(text)
	if err != nil {
		return err
	}
	if at := max(c.start, c.tip.Number()); at > f.stop {
		return errorf(connect.CodeInvalidArgument,
			"the cursor is at block %d, after the stop block %d: raise stop_block_num, or set it to 0", at, f.stop)
	}
	f.at = c.position
	f.undone = c.undone
	f.finalTime = c.finalTime
	return nil
}

func (s *Server) startAt(ctx context.Context, start int64, stop uint32) (position, error) {
	if start > noStop {
		return position{}, errorf(connect.CodeInvalidArgument,
			"start_block_num is %d, but block numbers end at %d", start, uint32(noStop))
	}
	if start <= int64(stop) { // otherwise the request is invalid on any chain, so do not wait for a block
		span, err := s.await(ctx, hasBlocks)
		if err != nil {
			return position{}, err
		}
		if start < 0 {
			start += int64(span.Head.Number())
		}
		first, err := s.firstFrom(ctx, uint32(max(start, 0)))
		if err != nil {
			return position{}, err
		}
		start = int64(first)
	}
	if start > int64(stop) {
		return position{}, errorf(connect.CodeInvalidArgument,
			"the stream would start at block %d, after the stop block %d: raise stop_block_num, or set it to 0",
			start, stop)
	}
	return position{start: uint32(start)}, nil
}

func hasBlocks(span block.Span) bool { return span.First != 0 }

func (s *Server) await(ctx context.Context, ready func(block.Span) bool) (block.Span, error) {
	for {
		draining := s.draining.Err() != nil
		span, changed := s.cfg.Source.Span()
		switch {
		case ready(span):
			return span, nil
		case draining:
			return span, errStopping()
		}
		select {
		case <-changed:
		case <-s.draining.Done():
		case <-ctx.Done():
			return span, context.Cause(ctx)
		}
	}
}

// firstFrom returns the Source's first block at or after start. It waits while an earlier one may still arrive.
func (s *Server) firstFrom(ctx context.Context, start uint32) (uint32, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, s.limits.GapTimeout, errIdle)
	defer cancel()
	span, err := s.await(ctx, func(span block.Span) bool { return !span.Pending(start) })
	if errors.Is(err, errIdle) {
		err = errPending(span)
	}
	return max(start, span.First), err
}
