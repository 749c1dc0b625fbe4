package action

import (
	"bytes"
	"cmp"
	"compress/zlib"
	"context"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"roundtable/fsm"
	"roundtable/node/nodeapi"
)

const (
	// headerSize covers the fixed-size fields at the start of a packed transaction: expiry and reference block.
	headerSize = 10
	// searchBatch limits the blocks read at a time, so that a long search still reports progress and resends.
	searchBatch = 128

	executed     = "executed"
	rawBlockPath = "/v1/chain/get_raw_block"
)

// search looks for a transaction in irreversible blocks, in order.
type search struct {
	node   Node
	recent *blockCache
	tx     fsm.Transaction

	searched     uint32 // the last block read or skipped
	time         int64  // timestamp of the last block read, in Unix ms
	found        bool   // the last block read contains the transaction
	firstMissing uint32 // the first block that the node lacks; if set, absence cannot be proven
}

// expired reports whether the transaction is in none of the blocks read, and cannot be in a later one.
func (s *search) expired() bool { return !s.found && s.time > s.tx.Expires }

// advanceTo continues the search up to the last irreversible block. It skips blocks that the node has dropped, and
// stops at any other unreadable block.
func (s *search) advanceTo(ctx context.Context, seen nodeapi.Info) error {
	if len(s.tx.Packed) < headerSize {
		return errors.New("the committed transaction is truncated")
	}
	next := *s
	lib := seen.LIBNum
	var failure error
	for n := 0; n < searchBatch && failure == nil; n++ {
		if next.searched >= lib || next.found || next.expired() {
			break
		}
		num := next.searched + 1
		failure = next.read(ctx, num)
		if num <= seen.Earliest && errors.Is(failure, nodeapi.ErrUnknownBlock) {
			resume := min(s.recent.firstAfter(num), max(seen.Earliest, num+1))
			failure = nil
			next.firstMissing = cmp.Or(next.firstMissing, num)
			next.searched = min(resume-1, lib)
		}
	}
	if next.searched == s.searched {
		return failure
	}
	// A node that was restored meanwhile may have answered with reversible blocks.
	info, err := s.node.Info(ctx)
	if err != nil {
		return err
	}
	if info.LIBNum < next.searched {
		return fmt.Errorf("the node's last irreversible block went back from %d to %d", lib, info.LIBNum)
	}
	*s = next
	return failure
}

// block holds the fields that we use from get_raw_block and get_block.
type block struct {
	Time     nodeapi.Time `json:"timestamp"`
	Previous string       `json:"previous"`
	Receipts []receipt    `json:"transactions"` // nil if the response omits them
}

type receipt struct {
	Status string          `json:"status"`
	Trx    json.RawMessage `json:"trx"`
}

// read searches one block. It prefers get_raw_block, which avoids ABI decoding in nodeos.
func (s *search) read(ctx context.Context, num uint32) error {
	b, err := s.fetch(ctx, rawBlockPath, num)
	found := false
	certain := false
	switch {
	case err == nil:
		found, certain = s.inRawBlock(b)
	case !errors.Is(err, nodeapi.ErrUnknownEndpoint):
		return err
	}
	if !certain {
		if b, err = s.fetch(ctx, "/v1/chain/get_block", num); err != nil {
			return err
		}
		if found, err = s.inDecodedBlock(b); err != nil {
			return fmt.Errorf("block %d: %w", num, err)
		}
	}
	s.searched = num
	s.time = b.Time.UnixMilli()
	s.found = found
	return nil
}

// fetch requests a block, and checks that the response is the requested block on the transaction's chain.
func (s *search) fetch(ctx context.Context, path string, num uint32) (block, error) {
	b, kept := s.recent.block(num)
	if !kept || path != rawBlockPath {
		var err error
		if b, err = getBlock(ctx, s.node, path, num); err != nil {
			return b, err
		}
	}
	previous, err := hex.DecodeString(b.Previous)
	switch {
	case err != nil || len(previous) != 32 || binary.BigEndian.Uint32(previous) != num-1,
		b.Time.IsZero(), b.Receipts == nil:
		return b, fmt.Errorf("the node's answer is not block %d", num)
	case num-1 == s.tx.LIB && !bytes.Equal(previous[8:12], s.tx.Packed[6:headerSize]):
		return b, fmt.Errorf("the node's block %d is not the one that the transaction refers to", s.tx.LIB)
	}
	return b, nil
}

func getBlock[T uint32 | string](ctx context.Context, api Caller, path string, which T) (b block, err error) {
	if err := api.Call(ctx, path, map[string]T{"block_num_or_id": which}, &b); err != nil {
		return b, fmt.Errorf("block %v: %w", which, err)
	}
	return b, nil
}

// inRawBlock looks for the transaction in a raw block, which lacks transaction ids. A forwarding node can compress a
// transaction or re-encode its lengths without changing its id, so different bytes with the same header are
// inconclusive.
func (s *search) inRawBlock(b block) (found, certain bool) {
	packed := hex.EncodeToString(s.tx.Packed)
	certain = true
	for _, r := range b.Receipts {
		var variant []json.RawMessage // [0, ID] or [1, TRANSACTION]
		if json.Unmarshal(r.Trx, &variant) != nil || len(variant) != 2 || r.Status == "" {
			return false, false
		}
		var id string
		var t nodeapi.Transaction
		switch {
		case r.Status != executed:
		case string(variant[0]) == "0" && json.Unmarshal(variant[1], &id) == nil:
			found = found || id == s.tx.ID
		case json.Unmarshal(variant[1], &t) != nil:
			certain = false
		case t.Compression == "none" && t.Packed == packed:
			found = true
		default:
			header, ok := packedPrefix(t, headerSize)
			certain = certain && ok && !bytes.Equal(header, s.tx.Packed[:headerSize])
		}
	}
	return found, found || certain
}

// packedPrefix decompresses a transaction and returns up to size bytes. It fails if the header is incomplete.
func packedPrefix(t nodeapi.Transaction, size int64) (beginning []byte, ok bool) {
	packed, err := hex.DecodeString(t.Packed)
	if err != nil || !slices.Contains([]string{"none", "zlib"}, t.Compression) {
		return nil, false
	}
	var plain io.Reader = bytes.NewReader(packed)
	if t.Compression == "zlib" {
		if plain, err = zlib.NewReader(plain); err != nil {
			return nil, false
		}
	}
	beginning, err = io.ReadAll(io.LimitReader(plain, size))
	return beginning, err == nil && len(beginning) >= headerSize
}

// inDecodedBlock looks for the transaction's id in a get_block response.
func (s *search) inDecodedBlock(b block) (bool, error) {
	for _, r := range b.Receipts {
		var t struct {
			ID string `json:"id"`
		}
		if (json.Unmarshal(r.Trx, &t.ID) != nil && json.Unmarshal(r.Trx, &t) != nil) || t.ID == "" || r.Status == "" {
			return false, errors.New("a transaction has no id or no status")
		}
		if t.ID == s.tx.ID && r.Status == executed {
			return true, nil
		}
	}
	return false, nil
}
