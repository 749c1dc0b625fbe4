package abi

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"roundtable/chain/k1"
	"roundtable/internal/hint"
)

// The schemes of keys and signatures, by their number in the binary form.
const (
	schemeK1 = 0
	schemeWA = 2
)

var schemes = [...]string{"K1", "R1", "WA"}

var (
	errScheme  = errors.New("a key or signature is not of the type K1, R1 or WA")
	errKeySize = fmt.Errorf("a key or signature has more than %d bytes", maxKeySize)
)

// keyFormat describes public keys or signatures. Their string form is the prefix, the scheme, and the base58-encoded
// content and checksum.
type keyFormat struct {
	prefix string
	legacy string // if set, replaces prefix and scheme for K1; the checksum then omits the scheme
	size   uint64 // bytes, for K1 and R1
	// WebAuthn adds extraBytes bytes, then extraBlobs blobs.
	extraBytes uint64
	extraBlobs int
	expected   string
}

var (
	publicKeys = keyFormat{
		prefix: "PUB_", legacy: "EOS", size: 33, extraBytes: 1, extraBlobs: 1,
		expected: "a public key (EOS..., PUB_K1_..., PUB_R1_... or PUB_WA_...)",
	}
	signatures = keyFormat{
		prefix: "SIG_", size: 65, extraBlobs: 2, expected: "a signature (SIG_K1_..., SIG_R1_... or SIG_WA_...)",
	}
)

// AppendPublicKey appends the string form of the public key at the start of data, and returns the data after it. Unlike
// AppendJSON, it accepts a WebAuthn key of any size, as a block does.
func AppendPublicKey(dst, data []byte) (text, rest []byte, err error) {
	r := reader{data: data}
	text = publicKeys.appendText(dst, &r, len(data))
	return text, r.data, r.err
}

// AppendSignature is AppendPublicKey for a signature.
func AppendSignature(dst, data []byte) (text, rest []byte, err error) {
	r := reader{data: data}
	text = signatures.appendText(dst, &r, len(data))
	return text, r.data, r.err
}

// content reads the bytes after the scheme number.
func (f *keyFormat) content(r *reader, scheme uint64, maxSize int) []byte {
	all := r.data
	r.take(f.size)
	if scheme == schemeWA {
		r.take(f.extraBytes)
		for range f.extraBlobs {
			r.blob()
		}
	}
	size := len(all) - len(r.data)
	if size > maxSize {
		r.fail(errKeySize)
	}
	return all[:size]
}

func (f *keyFormat) appendText(dst []byte, r *reader, maxSize int) []byte {
	scheme := r.varuint()
	if scheme >= uint64(len(schemes)) {
		r.fail(errScheme)
	}
	content := f.content(r, scheme, maxSize)
	if r.err != nil {
		return dst
	}
	suffix := schemes[scheme]
	if scheme == schemeK1 && f.legacy != "" {
		dst = append(dst, f.legacy...)
		suffix = ""
	} else {
		dst = append(append(append(dst, f.prefix...), suffix...), '_')
	}
	var buffer [80]byte
	sum := k1.Base58Checksum(content, suffix)
	return k1.AppendBase58(dst, append(append(buffer[:0], content...), sum[:]...))
}

func (f *keyFormat) pack(dst []byte, text string) ([]byte, error) {
	scheme, suffix, digits := f.split(text)
	if scheme < 0 || len(digits) > 2*maxKeySize {
		return nil, fmt.Errorf("must be %s", f.expected)
	}
	b, ok := k1.DecodeBase58(digits)
	if !ok || len(b) < k1.Base58ChecksumSize {
		return nil, fmt.Errorf("must be %s", f.expected)
	}
	content := b[:len(b)-k1.Base58ChecksumSize]
	if sum := k1.Base58Checksum(content, suffix); !bytes.Equal(sum[:], b[len(content):]) {
		return nil, hint.New("has an invalid checksum", "a character may be mistyped or missing")
	}
	r := reader{data: content}
	f.content(&r, uint64(scheme), maxKeySize)
	if r.err != nil || len(r.data) > 0 {
		return nil, fmt.Errorf("has the wrong length for %s", f.expected)
	}
	return append(append(dst, byte(scheme)), content...), nil
}

// split returns the scheme's number (-1 if unknown), the checksum suffix, and the base58 digits.
func (f *keyFormat) split(text string) (scheme int, suffix, digits string) {
	if rest, ok := strings.CutPrefix(text, f.prefix); ok {
		suffix, digits, _ = strings.Cut(rest, "_")
		return slices.Index(schemes[:], suffix), suffix, digits
	}
	if digits, ok := strings.CutPrefix(text, f.legacy); ok && f.legacy != "" {
		return schemeK1, "", digits
	}
	return -1, "", ""
}
