package abi

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/big"
	"math/bits"
	"slices"
	"strconv"
)

func magnitude(v int64) uint64 {
	if v < 0 {
		return -uint64(v)
	}
	return uint64(v)
}

// appendInteger appends a JSON number, or a string if the magnitude has more than 32 bits.
func appendInteger(dst []byte, magnitude uint64, negative bool) []byte {
	quoted := magnitude > math.MaxUint32
	if quoted {
		dst = append(dst, '"')
	}
	if negative {
		dst = append(dst, '-')
	}
	dst = strconv.AppendUint(dst, magnitude, 10)
	if quoted {
		dst = append(dst, '"')
	}
	return dst
}

// appendInt128 appends a decimal JSON string.
func appendInt128(dst []byte, high, low uint64, signed bool) []byte {
	dst = append(dst, '"')
	if signed && int64(high) < 0 {
		dst = append(dst, '-')
		var borrow uint64
		low, borrow = bits.Sub64(0, low, 0)
		high = -high - borrow
	}
	var digits [20]byte // low digits, split off until the rest fits in 64 bits
	first := len(digits)
	for high > 0 {
		var digit uint64
		low, digit = bits.Div64(high%10, low, 10)
		high /= 10
		first--
		digits[first] = '0' + byte(digit)
	}
	return append(append(strconv.AppendUint(dst, low, 10), digits[first:]...), '"')
}

func packInteger(dst []byte, n *node, text string) ([]byte, error) {
	const maxDigits = 40 // a sign and the digits of 128 bits
	modulus := new(big.Int).Lsh(big.NewInt(1), uint(8*n.size))
	lowest := new(big.Int)
	if n.kind == kindInt || n.kind == kindVarint {
		lowest.Rsh(modulus, 1).Neg(lowest)
	}
	highest := new(big.Int).Add(lowest, modulus)
	highest.Sub(highest, big.NewInt(1))

	v, ok := new(big.Int).SetString(text[:min(len(text), maxDigits)], 10)
	if !ok || len(text) > maxDigits || v.Cmp(lowest) < 0 || v.Cmp(highest) > 0 {
		return nil, fmt.Errorf("must be a whole number from %d to %d", lowest, highest)
	}
	switch n.kind {
	case kindVarint:
		return binary.AppendVarint(dst, v.Int64()), nil
	case kindVaruint:
		return binary.AppendUvarint(dst, v.Uint64()), nil
	}
	b := v.Mod(v, modulus).FillBytes(make([]byte, n.size))
	slices.Reverse(b)
	return append(dst, b...), nil
}

func appendFloat(dst []byte, raw, size uint64) []byte {
	v := math.Float64frombits(raw)
	if size == 4 {
		v = float64(math.Float32frombits(uint32(raw)))
	}
	switch {
	case math.IsNaN(v):
		return append(dst, "nan"...)
	case math.IsInf(v, 1):
		return append(dst, "inf"...)
	case math.IsInf(v, -1):
		return append(dst, "-inf"...)
	}
	return strconv.AppendFloat(dst, v, 'f', 17, 64)
}

func packFloat(dst []byte, size uint64, text string) ([]byte, error) {
	v, err := strconv.ParseFloat(text, int(8*size))
	if err != nil {
		return nil, fmt.Errorf("must be a number in the range of a float%d", 8*size)
	}
	if math.IsNaN(v) {
		v = math.Float64frombits(0x7ff8 << 48) // the C++ NaN; Go's NaN has an additional bit set
	}
	if size == 4 {
		return binary.LittleEndian.AppendUint32(dst, math.Float32bits(float32(v))), nil
	}
	return binary.LittleEndian.AppendUint64(dst, math.Float64bits(v)), nil
}

// appendBitset appends a digit for each of count bits, the highest first.
func appendBitset(dst, set []byte, count uint64) []byte {
	for ; count > 0; count-- {
		dst = append(dst, '0'+set[(count-1)/8]>>((count-1)%8)&1)
	}
	return dst
}

func packBitset(dst []byte, text string) ([]byte, error) {
	set := make([]byte, (len(text)+7)/8)
	for i := range len(text) {
		bit := text[len(text)-1-i] - '0'
		if bit > 1 {
			return nil, errors.New("must consist of the digits 0 and 1")
		}
		set[i/8] |= bit << (i % 8)
	}
	return append(binary.AppendUvarint(dst, uint64(len(text))), set...), nil
}
