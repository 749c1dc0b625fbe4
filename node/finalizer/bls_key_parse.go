package finalizer

import (
	"bytes"
	"encoding/base64"
	"errors"
	"slices"
	"strings"

	"github.com/cloudflare/circl/ecc/bls12381"
)

// ParseKey reads a private key, PVT_BLS_... Its error never contains the input.
func ParseKey(text string) (KeyPair, error) {
	const size = bls12381.ScalarSize
	text = strings.TrimRight(strings.TrimPrefix(text, "PVT_BLS_"), "=")
	b, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || len(b) < size || withChecksum(b[:size]) != text {
		return KeyPair{}, errors.New("finalizer key: not a private BLS key")
	}
	slices.Reverse(b[:size])
	return GenerateKey(bytes.NewReader(b))
}
