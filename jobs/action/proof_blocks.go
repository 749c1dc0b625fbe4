package action

// Blocks can prove only that an action is absent. A matching action may be another job's or the operator's, so finding
// one does not show that this run took effect. Absence counts only in irreversible blocks, since a fork can replace the
// others with blocks that do contain the action.

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"math"
	"slices"

	"roundtable/fsm"
	"roundtable/internal/clock"
	"roundtable/node/nodeapi"
)

// maxProofBlocks limits the search for an action to an hour of blocks.
const maxProofBlocks = 7200

// searchResult is what blocks show about a run's action. The values are shown to the operator.
type searchResult string

// Only actionAbsent rules out a duplicate.
const (
	actionAbsent   searchResult = "the blocks from that period do not contain the action"
	actionPossible searchResult = "the blocks from that period do not rule the action out"
	blocksMissing  searchResult = "the node lacks blocks from that period"
	spanTooLong    searchResult = "that period has too many blocks to search"
)

// searchProgress says which blocks of a span were found not to contain the action.
type searchProgress struct {
	lastIrreversible uint32 // the last block that was read while it was irreversible
	highest          uint32 // the highest block that was read at all
}

// searchBlocks looks for a job's action in the blocks of its Span. The span may reach into the future, so the search
// follows the chain until the whole span is irreversible, or until it is clear that there will be no proof.
func (r *run) searchBlocks(ctx context.Context, job fsm.Job) (searchResult, error) {
	var read searchProgress
	lastPossible := uint32(math.MaxUint32)
	for {
		info, err := r.cfg.Node.Info(ctx)
		if err != nil {
			return "", err
		}
		r.recent.read(ctx, info)
		span, err := r.span(ctx, job, info)
		if err != nil {
			return "", err
		}

		// The estimate of the span's end grows as the node drops blocks, so keep the lowest bound of all polls.
		lastPossible = min(lastPossible, lastPossibleBlock(info, span.Until))
		span.Last = min(span.Last, lastPossible)
		if span.First <= span.Last && span.Last-span.First >= maxProofBlocks {
			return spanTooLong, nil
		}

		result, err := r.searchNewBlocks(ctx, job.Spec.Action, span, info, &read)
		if err != nil || result != actionAbsent {
			return result, err
		}

		// The node may be on a fork of its own, which has few or no blocks in the span. So even an empty span is no
		// proof until a later block is irreversible.
		if info.LIBNum > span.Last {
			return actionAbsent, nil
		}
		r.progress("waiting for block %d to be irreversible, to confirm that the action was not already sent",
			span.Last+1)
		if err := clock.Sleep(ctx, blockPollInterval); err != nil {
			return "", err
		}
	}
}

// searchNewBlocks searches the part of a span that the node has reached, and updates read. It reads a block when it
// first appears, to notice an action early, and again once it is irreversible. actionAbsent covers only these blocks.
func (r *run) searchNewBlocks(
	ctx context.Context, action fsm.ActionSpec, span Span, info nodeapi.Info, read *searchProgress,
) (searchResult, error) {
	first := max(span.First, read.lastIrreversible+1)
	last := min(span.Last, info.HeadNum)
	for num := first; num <= last; num++ {
		isReversible := num > info.LIBNum
		if isReversible && num <= read.highest {
			continue
		}
		b, err := r.cachedOrFetchedBlock(ctx, num)
		switch {
		case errors.Is(err, nodeapi.ErrUnknownBlock), errors.Is(err, nodeapi.ErrUnknownEndpoint):
			return blocksMissing, nil
		case err != nil:
			return "", err
		case r.mayContainAction(b, action):
			return actionPossible, nil
		}
		read.highest = max(read.highest, num)
	}
	read.lastIrreversible = min(info.LIBNum, span.Last)
	return actionAbsent, nil
}

func (r *run) cachedOrFetchedBlock(ctx context.Context, num uint32) (block, error) {
	if b, cached := r.recent.block(num); cached {
		return b, nil
	}
	return getBlock(ctx, r.cfg.Node, rawBlockPath, num)
}

// mayContainAction reports whether a raw block has a transaction that could be the lost one.
func (r *run) mayContainAction(b block, action fsm.ActionSpec) bool {
	if b.Receipts == nil { // the node did not list the transactions
		return true
	}
	state, _ := r.cfg.Cluster.View()
	return slices.ContainsFunc(b.Receipts, func(candidate receipt) bool {
		return mayBeLostTransaction(candidate, action, state)
	})
}

// mayBeLostTransaction reports whether a transaction has an action's contract, name and signer, and is not recorded in
// the raft log. The action's data is not compared, since the job's file may have changed. On error it returns true: a
// transaction that cannot be decoded may be any.
func mayBeLostTransaction(candidate receipt, action fsm.ActionSpec, state *fsm.State) bool {
	const (
		deferredTag = "0"                    // a job never sends a deferred transaction
		prefixBytes = 4 * fsm.MaxTransaction // a job's action is near the start of the transaction
	)
	var variant [2]json.RawMessage // [0, ID] for a deferred transaction, or [1, TRANSACTION]
	var t nodeapi.Transaction
	if json.Unmarshal(candidate.Trx, &variant) != nil || json.Unmarshal(variant[1], &t) != nil {
		return string(variant[0]) != deferredTag
	}
	packed, ok := packedPrefix(t, prefixBytes)
	if !ok {
		return true
	}
	hasAction := bytes.Contains(packed, packNames(action.Account, action.Name))
	hasSigner := bytes.Contains(packed, packNames(action.Actor, action.Permission))
	if !hasAction || !hasSigner {
		return false
	}
	id := sha256.Sum256(packed)
	return !state.HasTransaction(hex.EncodeToString(id[:]))
}

// packNames returns two Antelope names as they appear next to each other in a packed transaction.
func packNames(first, second string) []byte {
	var p nodeapi.Packer
	p.Name(nodeapi.Name(first))
	p.Name(nodeapi.Name(second))
	packed, _ := p.Bytes() // an invalid name fails the attempt later
	return packed
}
