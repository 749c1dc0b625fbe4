package abi

import (
	"math/big"
	"slices"
	"strings"
)

const base58Digits = "123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz"

// maxShortBase58 is the size above which math/big, whose time is less than quadratic, is worth its allocations.
const maxShortBase58 = 256

// appendBase58 appends b in base58. It works on four bytes and five digits at a time.
func appendBase58(dst, b []byte) []byte {
	const limbDigits, limbBase = 5, 58 * 58 * 58 * 58 * 58
	for len(b) > 0 && b[0] == 0 {
		dst, b = append(dst, base58Digits[0]), b[1:]
	}
	if len(b) > maxShortBase58 {
		return appendLongBase58(dst, b)
	}
	limbs := make([]uint32, 0, 24) // the lowest first; enough for a K1 signature
	for len(b) > 0 {
		size := min(len(b), 4)
		var carry uint64
		for _, c := range b[:size] {
			carry = carry<<8 | uint64(c)
		}
		b = b[size:]
		for i, limb := range limbs {
			carry += uint64(limb) << (8 * size)
			limbs[i], carry = uint32(carry%limbBase), carry/limbBase
		}
		for ; carry > 0; carry /= limbBase {
			limbs = append(limbs, uint32(carry%limbBase))
		}
	}
	start := len(dst)
	for i, limb := range limbs {
		for n := 0; n < limbDigits && (limb > 0 || i < len(limbs)-1); n++ {
			dst, limb = append(dst, base58Digits[limb%58]), limb/58
		}
	}
	slices.Reverse(dst[start:])
	return dst
}

// appendLongBase58 appends a number without leading zeros.
func appendLongBase58(dst, b []byte) []byte {
	const bigDigits = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUV"
	start := len(dst)
	dst = new(big.Int).SetBytes(b).Append(dst, len(bigDigits))
	for i := start; i < len(dst); i++ {
		dst[i] = base58Digits[strings.IndexByte(bigDigits, dst[i])]
	}
	return dst
}

func decodeBase58(text string) ([]byte, bool) {
	zeros := len(text) - len(strings.TrimLeft(text, base58Digits[:1]))
	n, radix, digit := new(big.Int), big.NewInt(58), new(big.Int)
	for i := range len(text) {
		d := strings.IndexByte(base58Digits, text[i])
		if d < 0 {
			return nil, false
		}
		n.Mul(n, radix).Add(n, digit.SetInt64(int64(d)))
	}
	return append(make([]byte, zeros), n.Bytes()...), true
}
