package block

import (
	"context"
	"errors"
	"iter"
)

var (
	// ErrNotFound means that a block is known to be absent: before the first block, after the head, or on an unseen
	// fork.
	ErrNotFound = errors.New("block not found")
	// ErrGap means that a block of the chain is missing here and may be filled in later.
	ErrGap = errors.New("the block is in a gap")
)

// Span is the part of the chain that a Source holds. All fields are zero until it has a block.
type Span struct {
	First uint32 // the lowest block
	Final Header // the last irreversible block; zero if the Source has none
	Head  Header

	// Earliest, if nonzero, means that blocks from Earliest up to First may still arrive.
	Earliest uint32
	// Searching means that those earlier blocks may be in a store that has not responded yet. Otherwise they are a gap.
	Searching bool
}

// Pending reports whether from is below First and earlier blocks may still arrive.
func (s Span) Pending(from uint32) bool { return s.Earliest != 0 && from < s.First }

// Source is a chain of blocks that grows and forks. It is safe for concurrent use. Errors other than ErrNotFound and
// ErrGap do not say whether the block exists.
type Source interface {
	// Span returns the current span, and a channel that is closed at the next change or when a gap is filled.
	Span() (Span, <-chan struct{})
	// ByNumber returns a block of the head's branch. The branch can change between calls, so check Parent.
	ByNumber(ctx context.Context, number uint32) (*Block, error)
	// ByID returns a block on any branch, including abandoned forks.
	ByID(ctx context.Context, id ID) (*Block, error)
	// Final yields the irreversible blocks in order, from the given block through the last irreversible block at the
	// time of the call. It reads each bundle once, and stops after an error.
	Final(ctx context.Context, from uint32) iter.Seq2[*Block, error]
}
