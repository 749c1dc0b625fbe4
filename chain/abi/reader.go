package abi

import (
	"encoding/binary"
	"errors"
	"math"
)

var (
	errShort  = errors.New("the data ends too early")
	errVarint = errors.New("a variable-length integer has more than 32 bits")
)

// reader consumes binary data. After its first error it has no data left and returns zeros.
type reader struct {
	data []byte
	err  error
	wide bool // variable-length integers may have 64 bits
}

func (r *reader) fail(err error) {
	if r.err == nil {
		r.err = err
	}
	r.data = nil
}

// take returns the next n bytes, or nil if there are fewer.
func (r *reader) take(n uint64) []byte {
	if n > uint64(len(r.data)) {
		r.fail(errShort)
		return nil
	}
	b := r.data[:n]
	r.data = r.data[n:]
	return b
}

// uint reads an unsigned integer of up to 8 bytes.
func (r *reader) uint(size uint64) uint64 {
	var b [8]byte
	copy(b[:], r.take(size))
	return binary.LittleEndian.Uint64(b[:])
}

// int reads a signed integer of up to 8 bytes.
func (r *reader) int(size uint64) int64 {
	unused := 64 - 8*size
	return int64(r.uint(size)<<unused) >> unused
}

func (r *reader) varuint() uint64 {
	v, n := binary.Uvarint(r.data)
	switch {
	case n == 0:
		r.fail(errShort)
	case n < 0 || (!r.wide && (n > binary.MaxVarintLen32 || v > math.MaxUint32)):
		r.fail(errVarint)
	default:
		r.data = r.data[n:]
		return v
	}
	return 0
}

// blob reads length-prefixed bytes.
func (r *reader) blob() []byte { return r.take(r.varuint()) }
