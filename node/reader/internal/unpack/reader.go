package unpack

import (
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"time"

	"roundtable/chain"
)

const digestSize = 32

var (
	errShort = errors.New("the data ends too early")
	errBool  = errors.New("a flag is neither 0 nor 1")
)

// Reader consumes data in nodeos' binary format. After an error, it discards its data and returns zero values, so one
// check at the end is enough. Returned slices alias the data.
type Reader struct {
	data []byte
	err  error
}

// NewReader returns a Reader of data.
func NewReader(data []byte) Reader { return Reader{data: data} }

// Err returns the first error.
func (r *Reader) Err() error { return r.err }

// Fail records err, unless there is an earlier error.
func (r *Reader) Fail(err error) {
	if r.err == nil {
		r.err = err
	}
	r.data = nil
}

// Finish is like Err, but also fails if unread data remains.
func (r *Reader) Finish() error {
	if len(r.data) > 0 {
		r.Fail(fmt.Errorf("%d bytes follow the end of the structure", len(r.data)))
	}
	return r.err
}

// Len returns the number of unread bytes.
func (r *Reader) Len() int { return len(r.data) }

// Rest returns the unread bytes without consuming them.
func (r *Reader) Rest() []byte { return r.data }

// since returns the bytes consumed after rest was obtained from Rest.
func (r *Reader) since(rest []byte) []byte {
	if r.err != nil {
		return nil
	}
	return rest[:len(rest)-len(r.data)]
}

// Take returns the next n bytes, or nil if there are fewer.
func (r *Reader) Take(n int) []byte {
	if uint(n) > uint(len(r.data)) {
		r.Fail(errShort)
		return nil
	}
	b := r.data[:n:n]
	r.data = r.data[n:]
	return b
}

// Uint8 reads one byte.
func (r *Reader) Uint8() uint8 {
	if b := r.Take(1); len(b) == 1 {
		return b[0]
	}
	return 0
}

// Uint16 reads two bytes.
func (r *Reader) Uint16() uint16 {
	if b := r.Take(2); len(b) == 2 {
		return binary.LittleEndian.Uint16(b)
	}
	return 0
}

// Uint32 reads four bytes.
func (r *Reader) Uint32() uint32 {
	if b := r.Take(4); len(b) == 4 {
		return binary.LittleEndian.Uint32(b)
	}
	return 0
}

// Uint64 reads eight bytes.
func (r *Reader) Uint64() uint64 {
	if b := r.Take(8); len(b) == 8 {
		return binary.LittleEndian.Uint64(b)
	}
	return 0
}

// Int64 reads a signed 64-bit integer.
func (r *Reader) Int64() int64 { return int64(r.Uint64()) }

// Bool reads a bool, or the flag that says whether an optional value follows.
func (r *Reader) Bool() bool {
	v := r.Uint8()
	if v > 1 {
		r.Fail(errBool)
	}
	return v == 1
}

// Varuint reads a variable-length integer. Like nodeos, it stops after five bytes and drops the bits above 32, because
// anyone can put an oversized number into a valid transaction.
func (r *Reader) Varuint() uint32 {
	var v uint32
	for i, b := range r.data {
		v |= uint32(b&0x7f) << (7 * i)
		if b < 0x80 || i == binary.MaxVarintLen32-1 {
			r.data = r.data[i+1:]
			return v
		}
	}
	r.Fail(errShort)
	return 0
}

// Count reads the length of a list whose elements have at least minSize bytes. It fails if the remaining data is too
// short, so the result is safe for allocations and loops.
func (r *Reader) Count(minSize int) int {
	n := uint64(r.Varuint())
	if n*uint64(minSize) > uint64(len(r.data)) {
		r.Fail(errShort)
		return 0
	}
	return int(n)
}

// each reads a list's length and yields its indexes, stopping at the first error.
func (r *Reader) each(minSize int) iter.Seq[int] {
	return func(yield func(int) bool) {
		for i := range r.Count(minSize) {
			if r.err != nil || !yield(i) {
				return
			}
		}
	}
}

// Bytes reads length-prefixed bytes or a string.
func (r *Reader) Bytes() []byte { return r.Take(r.Count(1)) }

// Digest reads a SHA-256 digest, such as an id.
func (r *Reader) Digest() []byte { return r.Take(digestSize) }

// Name reads a name.
func (r *Reader) Name() Name { return Name(r.Uint64()) }

// BlockTime reads a block timestamp, encoded as a slot number.
func (r *Reader) BlockTime() time.Time {
	return time.UnixMilli(chain.Slot(r.Uint32()).UnixMilli()).UTC()
}
