package node

import (
	"context"
	"errors"

	"roundtable/node/nodeapi"
)

const (
	maxRememberedBlocks = 1024 // number of recent block ids to remember
	maxBlocksPerCall    = 32   // blocks requested per call, which limits the load on a syncing node
)

// follower reports each block of the best chain in order, and repeats a block number if a fork switch replaced that
// block. It is not safe for concurrent use.
type follower struct {
	get     func(ctx context.Context, num uint32) (nodeapi.BlockInfo, error)
	report  func(nodeapi.BlockInfo)
	maxGap  uint32
	back    uint32 // blocks to report before the first head
	tip     uint32 // highest block number whose entry in seen is known to be on the best chain
	seen    map[uint32]string
	skipped uint64
}

// follow reports blocks up to the head. It returns after at most maxBlocksPerCall blocks or at the first error, and the
// next call continues from there. The first call also reports all f.back blocks before the initial head.
func (f *follower) follow(ctx context.Context, head nodeapi.Info) error {
	if f.seen == nil {
		f.seen = map[uint32]string{}
	}
	if f.seen[head.HeadNum] == head.HeadID {
		f.tip = head.HeadNum // the current head is known, and so are all blocks before it
		return nil
	}
	steps := uint32(maxBlocksPerCall)
	if f.tip == 0 {
		first := max(head.HeadNum-min(head.HeadNum, f.back), min(head.Earliest, head.HeadNum), 1)
		f.tip = first - 1
		steps = max(steps, f.back+1)
	}
	if f.tip >= head.HeadNum {
		f.tip = head.HeadNum - min(head.HeadNum, 1)
	}
	if head.HeadNum-f.tip > f.maxGap {
		f.skipped += uint64(head.HeadNum - f.maxGap - f.tip)
		f.tip = head.HeadNum - f.maxGap
		clear(f.seen)
	}
	for range steps {
		if f.tip >= head.HeadNum {
			return nil
		}
		b, err := f.get(ctx, f.tip+1)
		if errors.Is(err, nodeapi.ErrUnknownBlock) && f.tip < head.LIBNum && len(f.seen) > 0 {
			// The block is irreversible, so it will never appear: the block log is disabled or pruned.
			next := min(max(head.Earliest, f.tip+2), head.HeadNum)
			f.skipped += uint64(next - 1 - f.tip)
			f.tip = next - 1
			clear(f.seen)
			continue
		}
		if errors.Is(err, nodeapi.ErrUnknownBlock) {
			if len(f.seen) == 0 {
				f.tip = head.HeadNum - 1 // a node started from a chain snapshot has no earlier blocks
			}
			return nil // the chain became shorter: a fork switch or a restart
		}
		if err != nil {
			return err
		}
		if known := f.seen[f.tip]; known != "" && known != b.Previous {
			f.tip-- // an earlier block was replaced, too: check that one first
			continue
		}
		f.tip++
		if f.seen[b.Num] == b.ID {
			continue
		}
		for n := b.Num + 1; f.seen[n] != ""; n++ { // later blocks are on the abandoned fork, too
			delete(f.seen, n)
		}
		f.seen[b.Num] = b.ID
		delete(f.seen, b.Num-maxRememberedBlocks)
		f.report(b)
	}
	return nil
}
