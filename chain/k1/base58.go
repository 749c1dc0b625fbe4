package k1

import (
	"math/big"
	"slices"
	"strings"

	"golang.org/x/crypto/ripemd160" //nolint:staticcheck // the chain's key checksums are RIPEMD-160
)

const base58Digits = "123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz"

// bigIntThreshold is the size above which math/big, which runs in subquadratic time, is worth its allocations.
const bigIntThreshold = 256

// AppendBase58 appends b in base58. It works on four bytes and five digits at a time.
func AppendBase58(dst, b []byte) []byte {
	const limbDigits, limbBase = 5, 58 * 58 * 58 * 58 * 58
	for len(b) > 0 && b[0] == 0 {
		dst = append(dst, base58Digits[0])
		b = b[1:]
	}
	if len(b) > bigIntThreshold {
		return appendLongBase58(dst, b)
	}
	limbs := make([]uint32, 0, 24) // least significant first; enough for a K1 signature
	for len(b) > 0 {
		size := min(len(b), 4)
		var carry uint64
		for _, c := range b[:size] {
			carry = carry<<8 | uint64(c)
		}
		b = b[size:]
		for i, limb := range limbs {
			carry += uint64(limb) << (8 * size)
			limbs[i] = uint32(carry % limbBase)
			carry /= limbBase
		}
		for ; carry > 0; carry /= limbBase {
			limbs = append(limbs, uint32(carry%limbBase))
		}
	}
	start := len(dst)
	for i, limb := range limbs {
		for n := 0; n < limbDigits && (limb > 0 || i < len(limbs)-1); n++ {
			dst = append(dst, base58Digits[limb%58])
			limb /= 58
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

// DecodeBase58 decodes text and reports whether it is valid base58. It takes quadratic time, so callers limit the
// length.
func DecodeBase58(text string) ([]byte, bool) {
	zeros := len(text) - len(strings.TrimLeft(text, base58Digits[:1]))
	n := new(big.Int)
	radix := big.NewInt(58)
	digit := new(big.Int)
	for i := range len(text) {
		d := strings.IndexByte(base58Digits, text[i])
		if d < 0 {
			return nil, false
		}
		n.Mul(n, radix).Add(n, digit.SetInt64(int64(d)))
	}
	return append(make([]byte, zeros), n.Bytes()...), true
}

// Base58ChecksumSize is the length of the checksum that follows a key or a signature.
const Base58ChecksumSize = 4

// Base58Checksum returns the first bytes of the RIPEMD-160 of content and its scheme name, which is "" for a legacy
// key.
func Base58Checksum(content []byte, scheme string) [Base58ChecksumSize]byte {
	var sum [ripemd160.Size]byte
	h := ripemd160.New()
	h.Write(content)
	h.Write([]byte(scheme))
	return [Base58ChecksumSize]byte(h.Sum(sum[:0]))
}
