package deepmind

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"math"

	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/unpack"
)

// wordReader consumes the fields of a line, which are separated by single spaces and may be empty. After the first
// error, all results are meaningless but safe to use, so one check at the end is enough.
type wordReader struct {
	rest  []byte
	ended bool
	err   error
}

func (w *wordReader) check(what string, err error) {
	if err != nil && w.err == nil {
		w.err = fmt.Errorf("%s: %w", what, err)
	}
}

func (w *wordReader) failf(format string, args ...any) {
	if w.err == nil {
		w.err = fmt.Errorf(format, args...)
	}
}

func (w *wordReader) unknown(what string, word []byte) { w.failf("unknown %s %.40q", what, word) }

// end reports whether the whole line was understood.
func (w *wordReader) end() bool {
	if !w.ended {
		w.failf("unexpected text at the end of the line: %.40q", w.rest)
	}
	return w.err == nil
}

// until returns the text before the next separator, or up to the end of the line.
func (w *wordReader) until(separator byte, what string) []byte {
	i := bytes.IndexByte(w.rest, separator)
	if i < 0 {
		return w.last(what)
	}
	word := w.rest[:i]
	w.rest = w.rest[i+1:]
	return word
}

func (w *wordReader) next(what string) []byte { return w.until(' ', what) }

// last consumes the rest of the line.
func (w *wordReader) last(what string) []byte {
	if w.ended {
		w.failf("the line ends before the %s", what)
	}
	word := w.rest
	w.rest = nil
	w.ended = true
	return word
}

// text returns a word of printable ASCII.
func (w *wordReader) text(what string) []byte {
	word := w.next(what)
	for _, c := range word {
		if c < ' ' || c > '~' {
			w.failf("the %s %.40q is not printable ASCII", what, word)
			break
		}
	}
	return word
}

func (w *wordReader) name(what string) []byte { return w.nameUntil(' ', what) }

func (w *wordReader) nameUntil(separator byte, what string) []byte {
	word := w.until(separator, what)
	w.parseName(what, word)
	return word
}

func (w *wordReader) parseName(what string, word []byte) unpack.Name {
	name, ok := unpack.ParseName(word)
	if !ok {
		w.failf("the %s %.40q is not a valid name", what, word)
	}
	return name
}

func (w *wordReader) uint32(what string) uint32 {
	return uint32(w.parseUint(what, w.next(what), math.MaxUint32))
}

func (w *wordReader) uint64(what string) uint64 {
	return w.parseUint(what, w.next(what), math.MaxUint64)
}

func (w *wordReader) int64(what string) int64 {
	word := w.next(what)
	if len(word) > 0 && word[0] == '-' {
		return -int64(w.parseUint(what, word[1:], -math.MinInt64))
	}
	return int64(w.parseUint(what, word, math.MaxInt64))
}

func (w *wordReader) parseUint(what string, word []byte, limit uint64) (v uint64) {
	ok := len(word) > 0
	for _, c := range word {
		digit := uint64(c - '0')
		if ok = digit <= 9 && v <= (limit-digit)/10; !ok {
			break
		}
		v = v*10 + digit
	}
	if !ok {
		w.failf("the %s %.40q is not a number in range", what, word)
	}
	return v
}

// digest returns the text and the value of a SHA-256 digest, such as an id.
func (w *wordReader) digest(what string) (text []byte, value block.ID) {
	text = w.next(what)
	if len(text) != 2*len(value) {
		w.failf("the %s %.80q does not have 64 hex digits", what, text)
		return nil, value
	}
	w.unhex(value[:0], what, text)
	return text, value
}

func (w *wordReader) unhex(dst []byte, what string, word []byte) []byte {
	dst, err := unpack.AppendUnhex(dst, word)
	if bad, ok := errors.AsType[hex.InvalidByteError](err); ok {
		w.failf("the %s has %+q, which is not a hex digit", what, []byte{byte(bad)})
	} else if err != nil {
		w.failf("the %s has an odd number of hex digits", what)
	}
	return dst
}
