package firehose

import (
	"context"
	"errors"
	"math"
	"strings"

	"connectrpc.com/connect"

	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/pb/firehose"
)

// fetch implements sf.firehose.v2.Fetch/Block. In gRPC, a single response is the same as a stream of one.
func (s *Server) fetch(
	ctx context.Context, req *pbfirehose.SingleBlockRequest, out *connect.ServerStream[pbfirehose.SingleBlockResponse],
) error {
	if len(req.Transforms) > 0 {
		return errTransforms()
	}
	b, err := s.lookUp(ctx, req)
	switch {
	case errors.Is(err, block.ErrNotFound):
		return s.errNoSuchBlock()
	case errors.Is(err, block.ErrGap):
		return errorf(connect.CodeUnavailable, "this reader has a gap at that block, or its store has not answered "+
			"yet: ask another reader, or retry later")
	case err != nil:
		return err
	}
	to, err := startResponse(ctx, out)
	if err != nil {
		return err
	}
	s.count(New)
	if err := to.send(&pbfirehose.SingleBlockResponse{Metadata: metadata(b.Header)}, fieldBlock, b); err != nil {
		return err
	}
	return to.flush()
}

func (s *Server) lookUp(ctx context.Context, req *pbfirehose.SingleBlockRequest) (*block.Block, error) {
	switch ref := req.Reference.(type) {
	case *pbfirehose.SingleBlockRequest_BlockNumber_:
		if ref.BlockNumber.GetNum() > math.MaxUint32 {
			return nil, block.ErrNotFound
		}
		return s.cfg.Source.ByNumber(ctx, uint32(ref.BlockNumber.GetNum()))
	case *pbfirehose.SingleBlockRequest_BlockHashAndNumber_:
		id, err := block.ParseID(strings.TrimPrefix(ref.BlockHashAndNumber.GetHash(), "0x"))
		if err != nil {
			return nil, errorf(connect.CodeInvalidArgument, "hash is not a block id: %w", err)
		}
		if number := ref.BlockHashAndNumber.GetNum(); number != uint64(id.Number()) {
			return nil, errorf(connect.CodeNotFound, "that hash belongs to block %d, not %d: fix the num field",
				id.Number(), number)
		}
		// Do not ask peers: they send this same request, so it would loop.
		return s.cfg.Source.ByID(ctx, id)
	case *pbfirehose.SingleBlockRequest_Cursor_:
		c, err := parseCursor(ref.Cursor.GetCursor())
		if err != nil {
			return nil, err
		}
		return s.findAnywhere(ctx, c.block)
	}
	return nil, errorf(connect.CodeInvalidArgument, "set block_number, block_hash_and_number or cursor")
}

func (s *Server) errNoSuchBlock() error {
	span, _ := s.cfg.Source.Span()
	if span.First == 0 {
		return errorf(connect.CodeUnavailable, "this reader has no blocks yet: retry later")
	}
	return errorf(connect.CodeNotFound, "no such block: this reader has blocks %d to %d, and the forks it has seen",
		span.First, span.Head.Number())
}

// info implements sf.firehose.v2.EndpointInfo/Info.
func (s *Server) info(ctx context.Context, _ *pbfirehose.InfoRequest) (*pbfirehose.InfoResponse, error) {
	span, _ := s.cfg.Source.Span()
	if span.First == 0 {
		return nil, errorf(connect.CodeUnavailable, "this reader has no blocks yet: retry later")
	}
	if span.Searching {
		return nil, errPending(span)
	}
	first := s.firstID.Load()
	if first == nil || first.Number() != span.First {
		b, err := s.cfg.Source.ByNumber(ctx, span.First)
		if err != nil {
			return nil, err
		}
		id := b.ID // a copy, so that the payload can be freed
		first = &id
		if span.First <= span.Final.Number() {
			s.firstID.Store(first)
		}
	}
	return &pbfirehose.InfoResponse{
		ChainName:               s.cfg.ChainName,
		FirstStreamableBlockNum: uint64(span.First),
		FirstStreamableBlockId:  first.String(),
		BlockIdEncoding:         pbfirehose.InfoResponse_BLOCK_ID_ENCODING_HEX,
	}, nil
}
