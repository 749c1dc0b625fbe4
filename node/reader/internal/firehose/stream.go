package firehose

import (
	"context"

	"connectrpc.com/connect"

	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/pb/bstream"
	pbfirehose "roundtable/node/reader/internal/pb/firehose"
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
	if f.unverified = req.Cursor != ""; f.unverified {
		f.at, err = resumeAt(req.Cursor, f.stop)
	} else {
		f.at, err = s.startAt(ctx, req.StartBlockNum, f.stop)
	}
	if err != nil {
		return err
	}
	f.send = func(step Step, b *block.Block) error {
		s.count(step)
		return out.Send(&pbfirehose.Response{
			Block: payload(b), Metadata: metadata(b.Header), Step: pbfirehose.ForkStep(step),
			Cursor: cursor{position: f.at, block: b.ID}.String(),
		})
	}
	if err := out.Send(nil); err != nil { // the headers tell the client that its start is fixed
		return err
	}
	return f.run(ctx)
}

func resumeAt(text string, stop uint32) (position, error) {
	c, err := parseCursor(text)
	if err != nil {
		return position{}, err
	}
	if at := max(c.start, c.tip.Number()); at > stop {
		return position{}, errorf(connect.CodeInvalidArgument,
			"the cursor is at block %d, after the stop block %d: raise stop_block_num, or set it to 0", at, stop)
	}
	return c.position, nil
}

func (s *Server) startAt(ctx context.Context, start int64, stop uint32) (position, error) {
	if start > noStop {
		return position{}, errorf(connect.CodeInvalidArgument,
			"start_block_num is %d, but block numbers end at %d", start, uint32(noStop))
	}
	if start <= int64(stop) { // otherwise it is wrong on any chain, and need not wait for a block
		span, err := s.awaitBlocks(ctx)
		if err != nil {
			return position{}, err
		}
		if start < 0 {
			start += int64(span.Head.Number())
		}
		start = max(start, int64(span.First))
	}
	if start > int64(stop) {
		return position{}, errorf(connect.CodeInvalidArgument,
			"the stream would start at block %d, after the stop block %d: raise stop_block_num, or set it to 0",
			start, stop)
	}
	return position{start: uint32(start)}, nil
}

// awaitBlocks returns the span once the Source has a block.
func (s *Server) awaitBlocks(ctx context.Context) (block.Span, error) {
	for {
		draining := s.draining.Err() != nil
		span, changed := s.cfg.Source.Span()
		switch {
		case span.First != 0:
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

// relay implements sf.bstream.v1.BlockStream/Blocks. Relayers resolve forks themselves: they get no undo, but need
// every block of a new branch, also those below their first.
func (s *Server) relay(ctx context.Context, req *bstream.BlockRequest, out *connect.ServerStream[bstream.Block]) error {
	before, _ := s.cfg.Source.Span()
	span, err := s.awaitBlocks(ctx)
	if err != nil {
		return err
	}
	f := &follower{Server: s, stop: noStop, at: position{start: span.First}}
	if before.First != 0 { // otherwise every block is new to this relayer
		if first := burstStart(req.Burst, span); first > span.Head.Number() {
			f.at.tip = span.Head.ID
		} else {
			f.at.start = first
		}
	}
	f.send = func(step Step, b *block.Block) error {
		f.at.start = span.First
		if step == Undo {
			return nil
		}
		s.count(step)
		return out.Send(envelope(b))
	}
	if err := out.Send(nil); err != nil {
		return err
	}
	return f.run(ctx)
}

// burstStart returns the first block for a relayer. As in Firehose's own relayer, a burst of -1 means the final block,
// and a lower one is a negated block number.
func burstStart(burst int64, span block.Span) uint32 {
	next := int64(span.Head.Number()) + 1
	first := next - burst
	switch {
	case burst == -1:
		first = int64(span.Final.Number())
	case burst < -1:
		first = -max(burst, -next)
	}
	return uint32(max(first, int64(span.First)))
}
