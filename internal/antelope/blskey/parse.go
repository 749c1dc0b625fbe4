package blskey

import (
	"bytes"
	"encoding/base64"
	"errors"
	"slices"
	"strings"

	"github.com/cloudflare/circl/ecc/bls12381"
)

// Parse reads a private key, PVT_BLS_... Its error never contains the input.
func Parse(text string) (Key, error) {
	const size = bls12381.ScalarSize
	text = strings.TrimRight(strings.TrimPrefix(text, "PVT_BLS_"), "=")
	b, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || len(b) < size || withChecksum(b[:size]) != text {
		return Key{}, errors.New("finalizer key: not a private BLS key")
	}
	slices.Reverse(b[:size])
	return Generate(bytes.NewReader(b))
}
