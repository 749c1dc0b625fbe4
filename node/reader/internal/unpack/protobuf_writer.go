package unpack

import (
	"encoding/binary"
	"encoding/hex"
	"time"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
)

// With generated types, a decoder spends most of its time building messages. So a Writer writes the protobuf wire
// format directly.

// Field is a field's number.
type Field = protowire.Number

// Writer appends fields to Buf. As in proto3, a scalar with its zero value is omitted. An element of a repeated field
// must be written even if it is empty: use Element, or Begin and End.
type Writer struct {
	Buf []byte

	tagSize int // tag size of the latest Begin
}

// Reset empties the buffer and keeps its memory.
func (w *Writer) Reset() { w.Buf = w.Buf[:0] }

func (w *Writer) tag(f Field, t protowire.Type) {
	w.Buf = binary.AppendUvarint(w.Buf, protowire.EncodeTag(f, t))
}

// Uint writes an unsigned integer or an enum.
func (w *Writer) Uint(f Field, v uint64) {
	if v != 0 {
		w.tag(f, protowire.VarintType)
		w.Buf = binary.AppendUvarint(w.Buf, v)
	}
}

// Int writes an int32 or int64.
func (w *Writer) Int(f Field, v int64) { w.Uint(f, uint64(v)) }

// Bool writes a bool.
func (w *Writer) Bool(f Field, v bool) { w.Uint(f, protowire.EncodeBool(v)) }

// Bytes writes bytes, or a string that is known to be valid UTF-8.
func (w *Writer) Bytes(f Field, v []byte) {
	if len(v) > 0 {
		w.Element(f, v)
	}
}

// Element writes bytes or an encoded message, even if it is empty.
func (w *Writer) Element(f Field, v []byte) {
	w.tag(f, protowire.BytesType)
	w.Buf = protowire.AppendBytes(w.Buf, v)
}

// String writes a string that is known to be valid UTF-8.
func (w *Writer) String(f Field, v string) {
	if v != "" {
		w.tag(f, protowire.BytesType)
		w.Buf = protowire.AppendString(w.Buf, v)
	}
}

// Text writes a string from an untrusted source. Each invalid UTF-8 byte becomes U+FFFD, because parsers would reject
// the message.
func (w *Writer) Text(f Field, v []byte) {
	if len(v) > 0 {
		w.TextElement(f, v)
	}
}

// TextElement is Text for an element of a repeated field.
func (w *Writer) TextElement(f Field, v []byte) {
	if utf8.Valid(v) {
		w.Element(f, v)
		return
	}
	start := w.Begin(f)
	for len(v) > 0 {
		r, size := utf8.DecodeRune(v)
		w.Buf = utf8.AppendRune(w.Buf, r)
		v = v[size:]
	}
	w.End(start)
}

// Hex writes bytes as a string of hex digits.
func (w *Writer) Hex(f Field, v []byte) {
	if len(v) > 0 {
		w.tag(f, protowire.BytesType)
		w.Buf = hex.AppendEncode(binary.AppendUvarint(w.Buf, uint64(hex.EncodedLen(len(v)))), v)
	}
}

// Time writes a google.protobuf.Timestamp.
func (w *Writer) Time(f Field, t time.Time) {
	const seconds, nanos = 1, 2
	start := w.Begin(f)
	w.Int(seconds, t.Unix())
	w.Int(nanos, int64(t.Nanosecond()))
	w.End(start)
}

// Begin opens a message, or a string that the caller appends to Buf. Pass its result to End.
func (w *Writer) Begin(f Field) (start int) {
	before := len(w.Buf)
	w.tag(f, protowire.BytesType)
	w.tagSize = len(w.Buf) - before
	w.Buf = append(w.Buf, 0)
	return len(w.Buf)
}

// End writes the length of what was appended since Begin, shifting the data if the length needs more than the one
// reserved byte.
func (w *Writer) End(start int) {
	size := len(w.Buf) - start
	if extra := protowire.SizeVarint(uint64(size)) - 1; extra > 0 {
		w.Buf = append(w.Buf, make([]byte, extra)...)
		copy(w.Buf[start+extra:], w.Buf[start:])
	}
	binary.PutUvarint(w.Buf[start-1:], uint64(size))
}

// EndString is like End for a string or bytes field, but removes the field if it is empty.
func (w *Writer) EndString(start int) {
	if len(w.Buf) > start {
		w.End(start)
		return
	}
	w.Buf = w.Buf[:start-1-w.tagSize]
}
