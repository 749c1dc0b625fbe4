// Package archive keeps blocks on disk and in a store.
package archive

import (
	"context"
	"errors"
	"iter"

	"roundtable/node/reader/internal/block"
)

// Archive is a chain of blocks.
type Archive struct{}

func Open(Config) (*Archive, error)             { return nil, errors.ErrUnsupported }
func (*Archive) Append(*block.Block) error      { return errors.ErrUnsupported }
func (*Archive) Fill(*block.Block) error        { return errors.ErrUnsupported }
func (*Archive) Sync() error                    { return errors.ErrUnsupported }
func (*Archive) Close() error                   { return errors.ErrUnsupported }
func (*Archive) Run(context.Context) error      { return errors.ErrUnsupported }
func (*Archive) Finish(context.Context) error   { return errors.ErrUnsupported }
func (*Archive) Throttle(context.Context) error { return errors.ErrUnsupported }
func (*Archive) Status() Status                 { return Status{} }

func (*Archive) Span() (block.Span, <-chan struct{}) { return block.Span{}, nil }
func (*Archive) ByNumber(context.Context, uint32) (*block.Block, error) {
	return nil, block.ErrNotFound
}
func (*Archive) ByID(context.Context, block.ID) (*block.Block, error)         { return nil, block.ErrNotFound }
func (*Archive) Final(context.Context, uint32) iter.Seq2[*block.Block, error] { return nil }
