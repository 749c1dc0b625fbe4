package firehose

import (
	"fmt"

	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/pb/bstream"
	"roundtable/node/reader/internal/pb/firehose"
)

// fieldBlock is the payload's field number in Stream and Fetch responses.
const fieldBlock = 1

func metadata(h block.Header) *pbfirehose.BlockMetadata {
	return &pbfirehose.BlockMetadata{
		Num: uint64(h.Number()), Id: h.ID.String(),
		ParentNum: uint64(h.Parent.Number()), ParentId: h.Parent.String(),
		LibNum: uint64(h.LIB), Time: timestamppb.New(h.Time),
	}
}

// envelope returns the message for a Firehose relayer, minus the payload.
func envelope(b block.Header) *bstream.Block {
	return &bstream.Block{
		Number: uint64(b.Number()), Id: b.ID.String(),
		ParentNum: uint64(b.Parent.Number()), ParentId: b.Parent.String(),
		LibNum: uint64(b.LIB), Timestamp: timestamppb.New(b.Time),
	}
}

func parseBlock(body *anypb.Any, meta *pbfirehose.BlockMetadata) (*block.Block, error) {
	if body.GetTypeUrl() != block.TypeURL {
		return nil, fmt.Errorf("received a %.100q, not a %s", body.GetTypeUrl(), block.Type)
	}
	id, err := block.ParseID(meta.GetId())
	if err != nil {
		return nil, fmt.Errorf("received a bad id: %w", err)
	}
	parent, err := block.ParseID(meta.GetParentId())
	if err != nil {
		return nil, fmt.Errorf("received a bad parent id: %w", err)
	}
	lib := uint32(meta.LibNum)
	if meta.Num != uint64(id.Number()) || parent.Number()+1 != id.Number() || meta.LibNum != uint64(lib) ||
		!meta.Time.IsValid() {
		return nil, fmt.Errorf("received block %s with inconsistent metadata", id)
	}
	header := block.Header{ID: id, Parent: parent, LIB: lib, Time: meta.Time.AsTime()}
	return &block.Block{Header: header, Payload: body.Value}, nil
}
