package firehose

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"iter"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/pb/antelope"
)

// genesis returns block 1 of a chain; the name decides all its ids.
func genesis(name string) *block.Block {
	id := block.ID(sha256.Sum256([]byte(name)))
	binary.BigEndian.PutUint32(id[:], 1)
	return &block.Block{Header: block.Header{ID: id, Time: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)}}
}

// child returns the next block on a named branch, with a payload of at least size bytes.
func child(parent *block.Block, branch string, lib uint32, size int) *block.Block {
	id := block.ID(sha256.Sum256(append(parent.ID[:], branch...)))
	binary.BigEndian.PutUint32(id[:], parent.Number()+1)
	body, err := proto.Marshal(&antelope.Block{
		Id: id.String(), Number: id.Number(), ActionMrootSavanna: make([]byte, size),
	})
	if err != nil {
		panic(err)
	}
	header := block.Header{ID: id, Parent: parent.ID, LIB: lib, Time: parent.Time.Add(blockInterval)}
	return &block.Block{Header: header, Payload: body}
}

// chain is a branch from genesis, indexed by number. Index 0 is nil.
type chain []*block.Block

// newChain returns a chain up to head, in which each block makes its grandparent final.
func newChain(name string, head uint32, size int) chain {
	c := chain{nil, genesis(name)}
	for n := uint32(block.First); n <= head; n++ {
		c = append(c, child(c[n-1], "", n-2, size))
	}
	return c
}

// fork returns another branch from block first to head. Finality does not move on it.
func (c chain) fork(branch string, first, head uint32) chain {
	f := append(chain{}, c[:first]...)
	for n := first; n <= head; n++ {
		f = append(f, child(f[n-1], branch, f[n-1].LIB, 0))
	}
	return f
}

// memory is a block.Source whose gaps and failures a test controls.
type memory struct {
	mu      sync.Mutex
	span    block.Span
	changed chan struct{}
	byID    map[block.ID]*block.Block
	branch  map[uint32]*block.Block
	gap     map[uint32]bool
	failure error // of every read

	open atomic.Int32 // iterations of Final
}

func newMemory(blocks ...*block.Block) *memory {
	m := &memory{
		changed: make(chan struct{}), byID: map[block.ID]*block.Block{}, branch: map[uint32]*block.Block{},
		gap: map[uint32]bool{},
	}
	m.add(blocks...)
	return m
}

// change runs f as one change of the Source.
func (m *memory) change(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
	close(m.changed)
	m.changed = make(chan struct{})
}

func (m *memory) add(blocks ...*block.Block) {
	m.change(func() {
		for _, b := range blocks {
			m.byID[b.ID], m.span.Head = b, b.Header
			if m.span.First == 0 {
				m.span.First = b.Number()
			}
			for a := b; a != nil && m.branch[a.Number()] != a; a = m.byID[a.Parent] {
				m.branch[a.Number()] = a
			}
			if final := m.branch[b.LIB]; final != nil && b.LIB > m.span.Final.Number() {
				m.span.Final = final.Header
			}
		}
	})
}

func (m *memory) Span() (block.Span, <-chan struct{}) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.span, m.changed
}

func (m *memory) ByNumber(_ context.Context, number uint32) (*block.Block, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if number > m.span.Head.Number() {
		return m.found(nil)
	}
	return m.found(m.branch[number])
}

func (m *memory) ByID(_ context.Context, id block.ID) (*block.Block, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.found(m.byID[id])
}

func (m *memory) found(b *block.Block) (*block.Block, error) {
	switch {
	case m.failure != nil:
		return nil, m.failure
	case b == nil:
		return nil, block.ErrNotFound
	case m.gap[b.Number()]:
		return nil, block.ErrGap
	}
	return b, nil
}

func (m *memory) Final(ctx context.Context, from uint32) iter.Seq2[*block.Block, error] {
	return func(yield func(*block.Block, error) bool) {
		m.open.Add(1)
		defer m.open.Add(-1)
		span, _ := m.Span()
		for n := from; n <= span.Final.Number(); n++ {
			if b, err := m.ByNumber(ctx, n); !yield(b, err) || err != nil {
				return
			}
		}
	}
}
