package k1

import (
	"crypto/sha256"
	"errors"
	"slices"
)

// maxEncodedLen limits the input of a parser; the longest form, a signature, has about 101 characters.
const maxEncodedLen = 128

var (
	errBase58   = errors.New("not base58")
	errChecksum = errors.New("wrong checksum")
	errLength   = errors.New("wrong length")
)

type checksum = [Base58ChecksumSize]byte

// wifSum is WIF's checksum: the first 4 bytes of a double SHA-256.
func wifSum(data []byte) checksum {
	first := sha256.Sum256(data)
	second := sha256.Sum256(first[:])
	return checksum(second[:])
}

// decodeWithChecksum decodes base58 text of exactly n data bytes followed by their checksum.
func decodeWithChecksum(s string, n int, sum func([]byte) checksum) ([]byte, error) {
	if len(s) > maxEncodedLen {
		return nil, errLength
	}
	b, ok := DecodeBase58(s)
	if !ok {
		return nil, errBase58 // errors never contain the input, since it may be a private key
	}
	if len(b) != n+Base58ChecksumSize {
		return nil, errLength
	}
	if sum(b[:n]) != checksum(b[n:]) {
		return nil, errChecksum
	}
	return b[:n], nil
}

func k1Checksum(data []byte) checksum     { return Base58Checksum(data, "K1") }
func legacyChecksum(data []byte) checksum { return Base58Checksum(data, "") }

func encodeWithChecksum(data []byte, sum func([]byte) checksum) string {
	check := sum(data)
	return string(AppendBase58(nil, slices.Concat(data, check[:])))
}
