package k1

import (
	"errors"
	"fmt"
	"strings"

	"github.com/decred/dcrd/dcrec/secp256k1/v4"
	"github.com/decred/dcrd/dcrec/secp256k1/v4/ecdsa"
)

// Errors about signatures.
var (
	ErrSignature = errors.New("not a K1 signature (SIG_K1_...)")
	ErrRecover   = errors.New("no public key can be recovered from this signature")
)

// compactOffset is added to the recovery id in a compact signature's first byte: 27, plus 4 for a compressed key.
const compactOffset = 27 + 4

// Signature is a compact signature: recovery id + 31, R, S. It is comparable; the zero value is not a signature.
type Signature struct{ data [65]byte }

// Sign signs a digest deterministically: the same key and digest always give the same signature, byte-identical to
// keosd's. It tries RFC 6979 nonces in order, starting with the *second*, until the signature is canonical, as the
// chain requires.
func (k *PrivateKey) Sign(digest [32]byte) Signature {
	var secret [32]byte
	defer clear(secret[:])
	k.key.Key.PutBytes(&secret)
	var z secp256k1.ModNScalar
	z.SetBytes(&digest)

	for skipped := uint32(1); ; skipped++ {
		nonce := secp256k1.NonceRFC6979(secret[:], digest[:], nil, nil, skipped)
		r, id := commitTo(nonce)
		s := k.solve(nonce, &r, &z)
		nonce.Zero()
		// Canonical also rejects an R or S of zero, which ECDSA forbids.
		if sig := compact(r, s, id); sig.Canonical() {
			return sig
		}
	}
}

// recoveryID holds the bits needed to recover the point nonce * G from R.
type recoveryID byte

const (
	oddY     recoveryID = 1 << iota
	reducedX            // the point's x is R plus the group order
)

// commitTo returns R, the x coordinate of nonce * G modulo the group order, and that point's recovery id.
func commitTo(nonce *secp256k1.ModNScalar) (r secp256k1.ModNScalar, id recoveryID) {
	var point secp256k1.JacobianPoint
	secp256k1.ScalarBaseMultNonConst(nonce, &point)
	point.ToAffine()
	if point.Y.IsOdd() {
		id |= oddY
	}
	if r.SetBytes(point.X.Bytes()) != 0 {
		id |= reducedX
	}
	return r, id
}

// solve returns the S for which S * nonce = z + R * key, where z is the digest.
func (k *PrivateKey) solve(nonce, r, z *secp256k1.ModNScalar) (s secp256k1.ModNScalar) {
	var inverse secp256k1.ModNScalar
	defer inverse.Zero()
	inverse.InverseValNonConst(nonce)
	s.Mul2(r, &k.key.Key).Add(z).Mul(&inverse)
	return s
}

// compact encodes a signature with the lower of S and -S. Using -S corresponds to negating the nonce, which keeps x and
// flips the parity of y.
func compact(r, s secp256k1.ModNScalar, id recoveryID) (sig Signature) {
	if s.IsOverHalfOrder() {
		s.Negate()
		id ^= oddY
	}
	sig.data[0] = compactOffset + byte(id)
	r.PutBytesUnchecked(sig.data[1:33])
	s.PutBytesUnchecked(sig.data[33:65])
	return sig
}

// Canonical reports whether the chain accepts the signature's form: R and S have no sign bit and no unnecessary leading
// zero byte.
func (s Signature) Canonical() bool {
	canonical := func(b []byte) bool { return b[0]&0x80 == 0 && (b[0] != 0 || b[1]&0x80 != 0) }
	return canonical(s.data[1:33]) && canonical(s.data[33:65])
}

// Recover returns the public key that matches the signature and the digest.
func Recover(digest [32]byte, s Signature) (PublicKey, error) {
	if s.data[0] < compactOffset || s.data[0] > compactOffset+3 {
		return PublicKey{}, fmt.Errorf("%w: recovery id out of range", ErrRecover)
	}
	key, _, err := ecdsa.RecoverCompact(s.data[:], digest[:])
	if err != nil {
		return PublicKey{}, fmt.Errorf("%w: %w", ErrRecover, err)
	}
	return PublicKey{data: [33]byte(key.SerializeCompressed())}, nil
}

// ParseSignature parses SIG_K1_.... It checks only the form; see Recover.
func ParseSignature(s string) (Signature, error) {
	rest, ok := strings.CutPrefix(s, "SIG_K1_")
	if !ok {
		return Signature{}, fmt.Errorf("%w: unknown prefix", ErrSignature)
	}
	b, err := decodeWithChecksum(rest, 65, k1Checksum)
	if err != nil {
		return Signature{}, fmt.Errorf("%w: %w", ErrSignature, err)
	}
	return Signature{data: [65]byte(b)}, nil
}

// String returns the form SIG_K1_....
func (s Signature) String() string { return "SIG_K1_" + encodeWithChecksum(s.data[:], k1Checksum) }

// MarshalText returns SIG_K1_....
func (s Signature) MarshalText() ([]byte, error) { return []byte(s.String()), nil }
