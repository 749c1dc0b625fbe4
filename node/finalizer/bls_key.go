package finalizer

import (
	"encoding/base64"
	"fmt"
	"io"
	"slices"

	"github.com/cloudflare/circl/ecc/bls12381"
	"golang.org/x/crypto/ripemd160" //nolint:staticcheck // the chain's key checksums are RIPEMD-160
)

// Nodes vote on the finality of blocks with BLS keys. This file generates them, and bls_key_parse.go parses them.

// KeyPair is a node's BLS12-381 voting key, in the formats that nodeos reads.
type KeyPair struct {
	secret string // PVT_BLS_...
	Public string // PUB_BLS_...
	Proof  string // SIG_BLS_...: the proof of possession that regfinkey requires
	Point  []byte // the public key as set_finalizers takes it: x and y, 48 bytes each, little endian
}

// GenerateKey derives a key from 32 bytes of r.
func GenerateKey(r io.Reader) (KeyPair, error) {
	b := make([]byte, bls12381.ScalarSize)
	if _, err := io.ReadFull(r, b); err != nil {
		return KeyPair{}, fmt.Errorf("finalizer key: %w", err)
	}
	var scalar bls12381.Scalar
	scalar.SetBytes(b) // reduced modulo the group order
	return fromScalar(&scalar)
}

func fromScalar(scalar *bls12381.Scalar) (KeyPair, error) {
	secret, err := scalar.MarshalBinary() // big endian
	if err != nil {
		return KeyPair{}, fmt.Errorf("finalizer key: %w", err)
	}
	slices.Reverse(secret)
	var g bls12381.G1
	g.ScalarMult(scalar, bls12381.G1Generator())
	point := littleEndian(g.Bytes())
	var hash, proof bls12381.G2
	hash.Hash(point, []byte("BLS_POP_BLS12381G2_XMD:SHA-256_SSWU_RO_POP_"))
	proof.ScalarMult(scalar, &hash)
	return KeyPair{
		secret: "PVT_BLS_" + withChecksum(secret), Public: "PUB_BLS_" + withChecksum(point), Point: point,
		Proof: "SIG_BLS_" + withChecksum(littleEndian(proof.Bytes())),
	}, nil
}

// littleEndian reverses the two big-endian coordinates of a point, in place.
func littleEndian(point []byte) []byte {
	half := len(point) / 2
	slices.Reverse(point[:half])
	slices.Reverse(point[half:])
	return point
}

// withChecksum encodes data, followed by the first 4 bytes of its RIPEMD-160, in base64.
func withChecksum(data []byte) string {
	h := ripemd160.New()
	h.Write(data)
	return base64.RawURLEncoding.EncodeToString(h.Sum(slices.Clone(data))[:len(data)+4])
}

// Format prints only the public key, whatever the verb.
func (k KeyPair) Format(f fmt.State, _ rune) { _, _ = io.WriteString(f, k.Public) }

// Provider returns the config.ini line that gives a node the key.
func (k KeyPair) Provider() string {
	return "signature-provider = " + k.Public + "=KEY:" + k.secret
}
