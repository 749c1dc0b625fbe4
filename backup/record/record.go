// Package record is the format in which a cluster saves itself in a backup repository: all that only its operator has,
// sealed with the key of the cluster's CA. record.go has the content and the seal, and store.go finds, adds and removes
// records. docs/reference/backup-format.md describes the bytes.
package record

import (
	"bytes"
	"compress/gzip"
	"crypto/aes"
	"crypto/cipher"
	"crypto/ecdsa"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"

	"roundtable/internal/hint"
)

// MaxSize limits a sealed record, in bytes. It has room for the largest state and the largest export.
const MaxSize = 128 << 20

const (
	formatLine = "roundtable-record 1"
	formatName = "roundtable-record "
)

// Record is the content of a record.
type Record struct {
	Saved      int64           `json:"saved"`      // Unix ms
	Member     string          `json:"member"`     // the writer
	Repository string          `json:"repository"` // the writer's name for the repository that this copy is in
	State      json.RawMessage `json:"state"`      // as in a raft snapshot
	Settings   json.RawMessage `json:"settings"`   // as in an export
	CAs        string          `json:"cas"`        // the CAs' certificates, as PEM
	// Omitted says which files could not be saved, and why.
	Omitted []string `json:"omitted,omitempty"`

	// The writer's own settings. The two texts lack the lines that hold a private key.

	NodeINI string   `json:"node_ini"` // node.config_template
	Peers   []string `json:"peers"`    // node.peers, without the members' nodes
	Config  string   `json:"config"`   // config.toml, only for people to read
}

// ErrForged means that a record was changed, or not written with the key that its name gives.
var ErrForged = errors.New("the record is damaged, or was changed by somebody without the CA key")

// KeyID returns the Name.Key of a CA's public key.
func KeyID(key *ecdsa.PublicKey) string {
	der, _ := x509.MarshalPKIXPublicKey(key) // fails only for a curve that no CA has
	sum := sha256.Sum256(der)
	return hex.EncodeToString(sum[:8])
}

// Seal encrypts and signs a record. Both cover its name, so that an old record cannot pass for a newer one. The
// signature lets members without the CA key check a record.
func (r Record) Seal(name Name, key *ecdsa.PrivateKey) ([]byte, error) {
	var packed bytes.Buffer
	packer, _ := gzip.NewWriterLevel(&packed, gzip.BestSpeed) // the level is valid
	if err := errors.Join(json.NewEncoder(packer).Encode(r), packer.Close()); err != nil {
		return nil, err
	}
	aead, err := cipherOf(key)
	if err != nil {
		return nil, err
	}
	body := aead.Seal(nil, nil, packed.Bytes(), []byte(name.String()))
	signature, err := ecdsa.SignASN1(rand.Reader, key, digest(name, body))
	if err != nil {
		return nil, err
	}
	return append(fmt.Appendf(nil, "%s\n%x\n", formatLine, signature), body...), nil
}

// Open is the inverse of Seal.
func Open(name Name, sealed []byte, key *ecdsa.PrivateKey) (r Record, err error) {
	body, err := verify(name, sealed, &key.PublicKey)
	if err != nil {
		return r, err
	}
	aead, err := cipherOf(key)
	if err != nil {
		return r, err
	}
	packed, err := aead.Open(nil, nil, body, []byte(name.String()))
	if err != nil {
		return r, ErrForged
	}
	unpacker, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return r, err
	}
	err = json.NewDecoder(unpacker).Decode(&r)
	return r, err
}

// verify returns the encrypted part of a record, if the key has signed it under this name.
func verify(name Name, sealed []byte, key *ecdsa.PublicKey) (body []byte, err error) {
	format, rest, _ := bytes.Cut(sealed, []byte("\n"))
	signatureText, body, _ := bytes.Cut(rest, []byte("\n"))
	if string(format) != formatLine && bytes.HasPrefix(format, []byte(formatName)) {
		return nil, hint.New("the record has an unknown format", "use the version of Roundtable that wrote it, or a later one")
	}
	signature, err := hex.DecodeString(string(signatureText))
	if err != nil || string(format) != formatLine || !ecdsa.VerifyASN1(key, digest(name, body), signature) {
		return nil, ErrForged
	}
	return body, nil
}

// digest begins with a text that no certificate does, so that neither signature can stand for the other.
func digest(name Name, body []byte) []byte {
	h := sha256.New()
	fmt.Fprintf(h, "%s\n%s\n", formatLine, name)
	h.Write(body)
	return h.Sum(nil)
}

func cipherOf(key *ecdsa.PrivateKey) (cipher.AEAD, error) {
	secret, err := key.Bytes()
	if err != nil {
		return nil, err
	}
	derived, err := hkdf.Key(sha256.New, secret, nil, formatLine, 32)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(derived)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}
