package abi

import (
	"encoding/binary"
	"errors"
	"strings"
)

const nameSymbols = ".12345abcdefghijklmnopqrstuvwxyz"

var errName = errors.New("must be a name: up to 12 of a-z, 1-5 and dots, perhaps a 13th up to j, no dot at the end")

// AppendName appends a name's text: 5 bits for each of 12 characters, starting at the top, and 4 for the 13th.
func AppendName(dst []byte, v uint64) []byte {
	for i := 0; v != 0; i++ {
		if i == 12 {
			return append(dst, nameSymbols[v>>60])
		}
		dst = append(dst, nameSymbols[v>>59])
		v <<= 5
	}
	return dst
}

// ParseName returns the value of a name, and whether text is one.
func ParseName(text string) (uint64, bool) {
	if len(text) > 13 || strings.HasSuffix(text, ".") {
		return 0, false
	}
	var v uint64
	for i := range len(text) {
		switch digit := nameDigit(text[i]); {
		case digit < 0 || i == 12 && digit > 15:
			return 0, false
		case i == 12:
			v |= uint64(digit)
		default:
			v |= uint64(digit) << (59 - 5*i)
		}
	}
	return v, true
}

// nameDigit returns the index of c in nameSymbols, or -1.
func nameDigit(c byte) int {
	switch {
	case 'a' <= c && c <= 'z':
		return int(c-'a') + 6
	case '1' <= c && c <= '5':
		return int(c - '0')
	case c == '.':
		return 0
	}
	return -1
}

func packName(dst []byte, text string) ([]byte, error) {
	v, ok := ParseName(text)
	if !ok {
		return nil, errName
	}
	return binary.LittleEndian.AppendUint64(dst, v), nil
}
