// Package textfile decodes text files as saved by editors: UTF-8 with or without a byte order mark, and UTF-16 with one (Notepad's
// "Unicode"). Use Read or Decode for every file written by hand.
package textfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"unicode/utf16"

	"roundtable/internal/lib/textlimit"
)

// ErrEncoding means that a file's first bytes indicate no known encoding. The error never quotes the file.
var ErrEncoding = errors.New("the file is not UTF-8 text, or was cut off: save it as UTF-8")

var (
	utf8BOM    = []byte("\xef\xbb\xbf")
	utf16LEBOM = []byte("\xff\xfe")
	utf16BEBOM = []byte("\xfe\xff")
)

// Decode returns the text as UTF-8 without a byte order mark. The result may share memory with b.
func Decode(b []byte) ([]byte, error) {
	b = bytes.TrimPrefix(b, utf8BOM)
	switch {
	case bytes.HasPrefix(b, utf16LEBOM):
		return fromUTF16(b[2:], binary.LittleEndian)
	case bytes.HasPrefix(b, utf16BEBOM):
		return fromUTF16(b[2:], binary.BigEndian)
	case bytes.IndexByte(b, 0) >= 0: // UTF-16 without a mark, or not text
		return nil, ErrEncoding
	}
	return b, nil
}

// Read reads and decodes a file written by a person. It rejects files larger than 16 MiB.
func Read(file string) ([]byte, error) {
	text, err := textlimit.ReadFile(file)
	if err != nil {
		return nil, err
	}
	if text, err = Decode(text); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return text, nil
}

func fromUTF16(b []byte, order binary.ByteOrder) ([]byte, error) {
	if len(b)%2 != 0 {
		return nil, ErrEncoding
	}
	units := make([]uint16, len(b)/2)
	for i := range units {
		units[i] = order.Uint16(b[2*i:])
	}
	return []byte(string(utf16.Decode(units))), nil
}
