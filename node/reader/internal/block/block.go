// Package block defines the block type shared by the reader's components (block.go), and converts a block to JSON
// (json.go).
package block

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"time"
)

const (
	// Type is the protobuf message of a payload.
	Type = "sf.antelope.type.v1.Block"
	// TypeURL names that message in an Any and in a file's header.
	TypeURL = "type.googleapis.com/" + Type
	// First is the lowest block that nodeos executes: block 1 is the genesis state.
	First = 2
)

// ErrTooLarge means that a block exceeds the file format's size limit.
var ErrTooLarge = errors.New("the block is too large for a block file")

// ID is a block's id. Its first four bytes are the block's number.
type ID [32]byte

// ParseID parses 64 hex digits.
func ParseID(text string) (ID, error) {
	var id ID
	if len(text) != hex.EncodedLen(len(id)) {
		return ID{}, fmt.Errorf("a block id must have 64 hex digits, not %d", len(text))
	}
	if _, err := hex.Decode(id[:], []byte(text)); err != nil {
		return ID{}, fmt.Errorf("a block id must have 64 hex digits: %w", err)
	}
	return id, nil
}

// Number returns the block's number, 0 for the zero ID.
func (id ID) Number() uint32 { return binary.BigEndian.Uint32(id[:]) }

// String returns the id in hex.
func (id ID) String() string { return hex.EncodeToString(id[:]) }

// Header gives a block's position in the chain.
type Header struct {
	ID     ID
	Parent ID
	LIB    uint32 // the last irreversible block when this one was accepted
	Time   time.Time
}

// Number returns the block's number.
func (h Header) Number() uint32 { return h.ID.Number() }

// Block is an accepted block. It is shared between goroutines and must not be changed.
type Block struct {
	Header
	Payload []byte // an encoded sf.antelope.type.v1.Block
}
