package wire

import "roundtable/chain"

// BlockLookup is the response of GET /cluster/blocks.
type BlockLookup struct {
	Block  ChainBlock `json:"block,omitzero"` // the requested block, or the last block up to the time At
	At     string     `json:"at,omitempty"`   // the requested time
	Gap    *BlockGap  `json:"gap,omitempty"`  // set if that time's slot has no block
	Member string     `json:"member"`         // the member whose node was queried
	Calls  int        `json:"calls"`          // number of requests sent to that node

	// Estimate is the predicted block number at a future time, assuming no missed slots. It is set instead of Block if
	// the time is in the future and an estimate was requested.
	Estimate uint32 `json:"estimate,omitempty"`
}

// ChainBlock is a block of a node's current chain.
type ChainBlock struct {
	Num          uint32     `json:"num"`
	ID           string     `json:"id"`
	Time         string     `json:"time"`
	Slot         chain.Slot `json:"slot"`
	Producer     string     `json:"producer"`
	Irreversible bool       `json:"irreversible"` // if not, a fork may still replace it
}

// BlockGap is a run of slots without a block.
type BlockGap struct {
	MissedSlots uint64     `json:"missed_slots"`
	Next        ChainBlock `json:"next"` // the first block after the gap
}

// Values of Error.Code for GET /cluster/blocks.
const (
	CodeBlockTooEarly    = "block.too_early"   // before the node's earliest block
	CodeBlockNotYet      = "block.not_yet"     // after the node's head
	CodeBlockUnavailable = "block.unavailable" // the member has no node, or its node did not answer
)
