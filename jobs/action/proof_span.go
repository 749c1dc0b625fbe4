package action

// The state knows a gap in the raft log as a period of time, but blocks are fetched by number. Producers miss slots, so
// a time does not determine a block number, and the node may no longer have the blocks to look it up. A range that is
// too narrow could hide a payment, so every estimate in this file errs towards a wider one.

import (
	"context"
	"errors"
	"math"

	"roundtable/api/blocktime"
	"roundtable/chain"
	"roundtable/fsm"
	"roundtable/node/nodeapi"
)

// firstBlockAfterGenesis is the first block that can contain a transaction.
const firstBlockAfterGenesis = 2

// Span is the period in which a run may have taken effect without being recorded, and the blocks of that period. The
// block range is overestimated if the node lacks blocks.
type Span struct {
	fsm.LogGap
	First, Last uint32 // empty if First > Last
}

// SpanOfDoubt returns the Span of a job's current run.
func (s *Sender) SpanOfDoubt(ctx context.Context, job fsm.Job) (Span, error) {
	info, err := s.cfg.Node.Info(ctx)
	if err != nil {
		return Span{}, err
	}
	return s.span(ctx, job, info)
}

func (s *Sender) span(ctx context.Context, job fsm.Job, info nodeapi.Info) (Span, error) {
	state, _ := s.cfg.Cluster.View()
	span := Span{LogGap: state.LogGapOf(job), First: firstBlockAfterGenesis}
	if span.Since != 0 {
		before, err := s.blockBoundsAt(ctx, info, span.Since-1)
		if err != nil {
			return span, err
		}
		span.First = before.lowest + 1
	}

	// A run that is scheduled by block number cannot have taken effect before that block.
	trigger := job.Firing.Trigger
	if trigger.Kind == fsm.TriggerSchedule && trigger.Block > span.First {
		span.First = trigger.Block
		if due, err := s.cfg.Node.BlockInfo(ctx, trigger.Block); err == nil { // otherwise keep the earlier time
			span.Since = due.Time.UnixMilli()
		}
	}

	end, err := s.blockBoundsAt(ctx, info, span.Until)
	span.Last = end.highest
	return span, err
}

// blockBounds is the range in which an unknown block number lies.
type blockBounds struct{ lowest, highest uint32 }

// blockBoundsAt returns bounds on the number of the last block at or before a time (Unix ms). They are equal if the
// node has that block.
func (s *Sender) blockBoundsAt(ctx context.Context, info nodeapi.Info, at int64) (blockBounds, error) {
	slot := chain.SlotAt(at)
	slotsAfterHead := int64(slot) - int64(info.Head().Slot) // negative for a time before the head block
	ifNoSlotMissed := uint32(max(int64(info.HeadNum)+slotsAfterHead, 1))
	if slotsAfterHead >= 0 {
		return blockBounds{lowest: info.HeadNum, highest: ifNoSlotMissed}, nil
	}
	found, err := blocktime.Search(ctx, s.cfg.Node, info, slot)
	switch {
	case errors.Is(err, blocktime.ErrTooEarly):
		return blockBounds{lowest: ifNoSlotMissed, highest: max(info.Earliest, 1)}, nil
	case errors.Is(err, nodeapi.ErrUnknownBlock):
		return blockBounds{lowest: ifNoSlotMissed, highest: info.HeadNum}, nil
	}
	return blockBounds{lowest: found.Block.Num, highest: found.Block.Num}, err
}

// lastPossibleBlock returns the highest block number that any fork can have reached by a time (Unix ms). Every fork
// builds on the last irreversible block, and adds at most one block in each slot.
func lastPossibleBlock(info nodeapi.Info, at int64) uint32 {
	if info.LIBTime.IsZero() {
		return math.MaxUint32
	}
	slotsAfterLIB := max(at-info.LIBTime.UnixMilli(), 0) / chain.SlotMillis
	return info.LIBNum + uint32(slotsAfterLIB)
}
