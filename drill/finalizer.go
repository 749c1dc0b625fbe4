package drill

import (
	"encoding/base64"
	"fmt"
	"io"
	"slices"

	"github.com/cloudflare/circl/ecc/bls12381"
	"golang.org/x/crypto/ripemd160" //nolint:staticcheck // the chain's key checksums are RIPEMD-160
)

// finalizerKey is a BLS12-381 key with which a node votes for blocks, in the forms that nodeos reads.
type finalizerKey struct {
	secret string // PVT_BLS_...
	public string // PUB_BLS_...
	proof  string // SIG_BLS_...: the proof of possession that regfinkey requires
	point  []byte // the public key as set_finalizers takes it: x and y, 48 bytes each, little endian
}

// newFinalizerKey derives a key from 32 bytes of r.
func newFinalizerKey(r io.Reader) (finalizerKey, error) {
	b := make([]byte, bls12381.ScalarSize)
	if _, err := io.ReadFull(r, b); err != nil {
		return finalizerKey{}, fmt.Errorf("drill: finalizer key: %w", err)
	}
	var scalar bls12381.Scalar
	scalar.SetBytes(b) // reduced by the order of the group
	return finalizerKeyOf(&scalar)
}

func finalizerKeyOf(scalar *bls12381.Scalar) (finalizerKey, error) {
	secret, err := scalar.MarshalBinary() // big endian
	if err != nil {
		return finalizerKey{}, fmt.Errorf("drill: finalizer key: %w", err)
	}
	slices.Reverse(secret)
	var g bls12381.G1
	g.ScalarMult(scalar, bls12381.G1Generator())
	point := littleEndian(g.Bytes())
	var hash, proof bls12381.G2
	hash.Hash(point, []byte("BLS_POP_BLS12381G2_XMD:SHA-256_SSWU_RO_POP_"))
	proof.ScalarMult(scalar, &hash)
	return finalizerKey{
		secret: "PVT_BLS_" + withChecksum(secret), public: "PUB_BLS_" + withChecksum(point), point: point,
		proof: "SIG_BLS_" + withChecksum(littleEndian(proof.Bytes())),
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

// provider is the line of config.ini that gives a node the key.
func (k finalizerKey) provider() string {
	return "signature-provider = " + k.public + "=KEY:" + k.secret
}
