// Package blocktime finds the block at a given time, and the time of a given block, through a node's API.
//
// A slot has at most one block, so a block that is k slots from the target is at most k block numbers from it, and
// exactly k if no slot between them was missed. That narrows the search much faster than bisection.
package blocktime

import (
	"context"
	"errors"
	"fmt"

	"roundtable/chain"
	"roundtable/node/nodeapi"
)

// Blocks returns the blocks of a chain by number, as nodeapi.Client does.
type Blocks interface {
	BlockInfo(ctx context.Context, num uint32) (nodeapi.BlockInfo, error)
}

var (
	errAfterHead    = errors.New("the slot is after the head")
	errInconsistent = errors.New("the node's blocks are inconsistent, as after a switch to another fork")
)

// ErrTooEarly matches the error for a slot before a node's earliest block.
var ErrTooEarly = errors.New("the slot is before the earliest block")

// tooEarlyError means that the requested block predates the node's earliest block.
type tooEarlyError struct{ earliest nodeapi.BlockInfo }

func (tooEarlyError) Unwrap() error { return ErrTooEarly }

func (e tooEarlyError) Error() string {
	return fmt.Sprintf("the node's earliest block is %d, from %s", e.earliest.Num, chain.UTC(e.earliest.Time.UnixMilli()))
}

// Found is the result of Search.
type Found struct {
	Block nodeapi.BlockInfo  // the last one at or before the slot
	Next  *nodeapi.BlockInfo // the one after it, if the slot was missed
}

// Search finds the block at slot in the chain that info describes. It fails for a slot outside the node's blocks.
func Search(ctx context.Context, blocks Blocks, info nodeapi.Info, slot chain.Slot) (Found, error) {
	head := nodeapi.BlockInfo{Num: info.HeadNum, ID: info.HeadID, Time: info.HeadTime, Producer: info.HeadProducer}
	switch {
	case slot > slotOf(head):
		return Found{}, errAfterHead
	case slot == slotOf(head):
		return Found{Block: head}, nil
	}
	low, err := lowerBound(ctx, blocks, info, slot)
	switch {
	case err != nil:
		return Found{}, err
	case slotOf(low) > slot:
		return Found{}, errInconsistent
	}
	return narrow(ctx, blocks, low, head, slot)
}

func slotOf(b nodeapi.BlockInfo) chain.Slot { return b.Block().Slot }

// lowerBound returns the slot's block if no later slot was missed, and otherwise an earlier block.
func lowerBound(ctx context.Context, blocks Blocks, info nodeapi.Info, slot chain.Slot) (nodeapi.BlockInfo, error) {
	if num := int64(info.HeadNum) - int64(info.Head().Slot-slot); num > int64(info.Earliest) {
		return fetch(ctx, blocks, uint32(num))
	}
	first, err := earliest(ctx, blocks, info)
	if err == nil && slotOf(first) > slot {
		err = tooEarlyError{first}
	}
	return first, err
}

// earliest returns the node's first block. A pruning node may have just dropped the block that info names.
func earliest(ctx context.Context, blocks Blocks, info nodeapi.Info) (nodeapi.BlockInfo, error) {
	num := max(info.Earliest, 1)
	b, err := fetch(ctx, blocks, num)
	if errors.Is(err, nodeapi.ErrUnknownBlock) && num < info.HeadNum {
		return fetch(ctx, blocks, num+1)
	}
	return b, err
}

func fetch(ctx context.Context, blocks Blocks, num uint32) (nodeapi.BlockInfo, error) {
	b, err := blocks.BlockInfo(ctx, num)
	if err == nil && (b.Num != num || b.Time.IsZero()) {
		err = errInconsistent
	}
	return b, err
}

// narrow searches between low, at or before the slot, and high, after it. It interpolates, and bisects whenever a guess
// has not halved the candidates, so it needs at most twice as many calls as bisection.
func narrow(ctx context.Context, blocks Blocks, low, high nodeapi.BlockInfo, slot chain.Slot) (Found, error) {
	var before int64 // the number of candidates before the last guess; 0 after a bisection
	for {
		numbers, slots := int64(high.Num)-int64(low.Num), int64(slotOf(high))-int64(slotOf(low))
		ahead := int64(slot - slotOf(low))
		switch {
		case numbers < 1 || slots < numbers:
			return Found{}, errInconsistent
		case ahead == 0:
			return Found{Block: low}, nil
		case numbers == 1:
			return Found{Block: low, Next: &high}, nil
		}
		// first, last and step are offsets from low.
		first := max(1, ahead-(slots-numbers))
		last := min(ahead, numbers-1)
		step := (first + last) / 2
		if candidates := last - first + 1; before == 0 || candidates <= before/2 {
			interpolated := int64(float64(ahead)*float64(numbers)/float64(slots) + 0.5)
			step = min(max(interpolated, first), last)
			before = candidates
		} else {
			before = 0
		}
		b, err := fetch(ctx, blocks, low.Num+uint32(step))
		switch {
		case err != nil:
			return Found{}, err
		case slotOf(b) <= slot:
			low = b
		default:
			high = b
		}
	}
}
