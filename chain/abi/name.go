package abi

import (
	"encoding/binary"
	"errors"

	"roundtable/chain"
)

var errName = errors.New("must be a name: up to 12 of a-z, 1-5 and dots, optionally a 13th up to j, no dot at the end")

// AppendName appends a name as a string. From the most significant bit, 12 characters take 5 bits each, and the 13th
// takes 4.
func AppendName(dst []byte, v uint64) []byte { return chain.AppendName(dst, v) }

// ParseName returns the value of a name, and whether text is a valid name.
func ParseName(text string) (uint64, bool) { return chain.ParseName(text) }

func packName(dst []byte, text string) ([]byte, error) {
	v, ok := ParseName(text)
	if !ok {
		return nil, errName
	}
	return binary.LittleEndian.AppendUint64(dst, v), nil
}
