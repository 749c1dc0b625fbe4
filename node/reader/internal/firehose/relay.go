package firehose

import (
	"context"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"connectrpc.com/connect"

	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/pb/bstream"
	"roundtable/node/reader/internal/pb/field"
)

// relayerRetention is how long a relayer can be disconnected and still get the blocks it missed.
const relayerRetention = 10 * time.Minute

// relayers records where Firehose relayers left off. A reconnecting relayer asks only for new blocks, and stalls at a
// gap unless it finds the missing blocks in one-block files. It ignores duplicates.
type relayers struct {
	open atomic.Int64

	mu          sync.Mutex
	disconnects map[uint32]time.Time // time of the last disconnect, by the final block where a relayer left off
}

// recordDisconnect records that a relayer was sent every block up to final.
func (r *relayers) recordDisconnect(final uint32) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.expire()
	if final != 0 {
		r.disconnects[final] = time.Now()
	}
}

// firstMissed returns the first block that a returning relayer may be missing, or noStop.
func (r *relayers) firstMissed() uint32 {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.expire()
	first := uint32(noStop)
	for final := range r.disconnects {
		first = min(first, final-min(final, recentBlocks)) // the last blocks sent may have been lost
	}
	return first
}

func (r *relayers) expire() {
	maps.DeleteFunc(r.disconnects, func(_ uint32, at time.Time) bool { return time.Since(at) > relayerRetention })
}

// relay implements sf.bstream.v1.BlockStream/Blocks. Relayers resolve forks themselves: they get no undo steps, but
// need every block of a new branch, even below their starting block.
func (s *Server) relay(ctx context.Context, req *bstream.BlockRequest, out *connect.ServerStream[bstream.Block]) error {
	s.relayers.open.Add(1)
	defer s.relayers.open.Add(-1)
	before, _ := s.cfg.Source.Span()
	span, err := s.await(ctx, hasBlocks)
	if err != nil {
		return err
	}
	first := burstStart(req.Burst, span)
	switch {
	case before.First == 0: // the relayer waited for our first block; do not send it the whole store
		first = max(span.First, span.Final.Number()-min(span.Final.Number(), recentBlocks))
	case req.Burst == 0:
		first = max(min(first, s.relayers.firstMissed()), span.First)
	}
	f := &follower{Server: s, stop: noStop, at: position{start: first}}
	if first > span.Head.Number() {
		f.at = position{start: span.First, tip: span.Head.ID}
	}
	to, err := startResponse(ctx, out)
	if err != nil {
		return err
	}
	f.flush, f.send = to.flush, func(step Step, b *block.Block) error {
		f.at.start = span.First
		if step == Undo {
			return nil
		}
		s.count(step)
		return to.send(envelope(b.Header), field.Envelope_Payload, b)
	}
	defer func() { s.relayers.recordDisconnect(max(f.at.final.Number(), span.Final.Number())) }()
	return f.run(ctx)
}

// burstStart returns the first block for a relayer. As in Firehose's own relayer, a burst of -1 means the final block,
// and anything lower is a negated block number.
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
