package chain

import "strings"

// The chain stores names, such as those of accounts and actions, in 64 bits. This file converts them to and from text.

const symbols = ".12345abcdefghijklmnopqrstuvwxyz"

// IsValidName reports whether text is a valid, non-empty name.
func IsValidName(text string) bool {
	_, ok := ParseName(text)
	return ok && text != ""
}

// AppendName appends a name's text. From the most significant bit, the first 12 characters take 5 bits each, and the
// 13th takes 4.
func AppendName(dst []byte, v uint64) []byte {
	for i := 0; v != 0; i++ {
		if i == 12 {
			return append(dst, symbols[v>>60])
		}
		dst = append(dst, symbols[v>>59])
		v <<= 5
	}
	return dst
}

// ParseName returns the value of a name, and whether it is valid.
func ParseName(text string) (uint64, bool) {
	if len(text) > 13 || strings.HasSuffix(text, ".") {
		return 0, false
	}
	var v uint64
	for i := range len(text) {
		switch digit := digitOf(text[i]); {
		case digit < 0 || (i == 12 && digit > 15):
			return 0, false
		case i == 12:
			v |= uint64(digit)
		default:
			v |= uint64(digit) << (59 - 5*i)
		}
	}
	return v, true
}

// digitOf returns the index of c in symbols, or -1.
func digitOf(c byte) int {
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
