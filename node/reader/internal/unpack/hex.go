package unpack

import (
	"encoding/binary"
	"encoding/hex"
	"slices"
)

// AppendUnhex is like hex.AppendDecode, but faster for the lower-case digits that make up most of nodeos' output. On
// error it returns dst at its original length.
func AppendUnhex(dst, text []byte) ([]byte, error) {
	start := len(dst)
	dst = slices.Grow(dst, len(text)/2)[:start+len(text)/2]
	out := dst[start:]
	for len(text) >= 16 && len(out) >= 8 {
		low, badLow := unhexWord(binary.LittleEndian.Uint64(text))
		high, badHigh := unhexWord(binary.LittleEndian.Uint64(text[8:]))
		if badLow|badHigh != 0 {
			break
		}
		binary.LittleEndian.PutUint64(out, uint64(low)|uint64(high)<<32)
		text = text[16:]
		out = out[8:]
	}
	if _, err := hex.Decode(out, text); err != nil {
		return dst[:start], err
	}
	return dst, nil
}

// unhexWord decodes eight lower-case digits at once. For any other input, bad is not zero.
func unhexWord(digits uint64) (value uint32, bad uint64) {
	const ones = 0x0101010101010101
	v := digits&(0x0f*ones) + (digits>>6&ones)*9
	v &= 0x0f * ones
	// Validate by re-encoding: only valid digits survive the round trip.
	letters := (v + 6*ones) >> 4 & ones
	bad = (v + '0'*ones + letters*('a'-'0'-10)) ^ digits
	v = (v<<4 | v>>8) & 0x00ff00ff00ff00ff
	v = (v | v>>8) & 0x0000ffff0000ffff
	return uint32(v | v>>16), bad
}
