package abi

import (
	"encoding/binary"
	"errors"
	"strings"
)

const nameSymbols = ".12345abcdefghijklmnopqrstuvwxyz"

var errName = errors.New("must be a name: up to 12 of a-z, 1-5 and dots, perhaps a 13th up to j, no dot at the end")

// appendName appends a name's text: 5 bits for each of 12 characters, starting at the top, and 4 for the 13th.
func appendName(dst []byte, v uint64) []byte {
	for i := 0; v != 0; i++ {
		if i == 12 {
			return append(dst, nameSymbols[v>>60])
		}
		dst = append(dst, nameSymbols[v>>59])
		v <<= 5
	}
	return dst
}

func packName(dst []byte, text string) ([]byte, error) {
	if len(text) > 13 || strings.HasSuffix(text, ".") {
		return nil, errName
	}
	var v uint64
	for i := range len(text) {
		switch digit := strings.IndexByte(nameSymbols, text[i]); {
		case digit < 0 || i == 12 && digit > 15:
			return nil, errName
		case i == 12:
			v |= uint64(digit)
		default:
			v |= uint64(digit) << (59 - 5*i)
		}
	}
	return binary.LittleEndian.AppendUint64(dst, v), nil
}
