package security

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"encoding/hex"
	"errors"
	"strings"
)

// Tokens and invites consist of a prefix that identifies the kind (for secret scanners), a public ID, and 160 random
// bits. The cluster stores only the ID and the hash.
const (
	tokenPrefix  = "rt1_"
	invitePrefix = "rti1_"

	idBytes     = 5
	secretBytes = 20
)

// tokenEncoding is lowercase base32: it never needs quoting, and a double click selects all of it.
var tokenEncoding = base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567").WithPadding(base32.NoPadding)

// ErrToken is returned for a malformed token or invite.
var ErrToken = errors.New("security: not a token")

// NewToken generates a bearer token, rt1_ID_SECRET. The token is shown once; only id and hash are stored.
func NewToken() (text, id, hash string) { return newText(tokenPrefix) }

// NewInvite generates an invite for one member, rti1_ID_SECRET. It is passed on in a join string.
func NewInvite() (text, id, hash string) { return newText(invitePrefix) }

// ParseToken returns the ID in a token string. Only the hash proves that the token is valid.
func ParseToken(text string) (id string, err error) { return parseText(tokenPrefix, text) }

// ParseInvite returns the ID in an invite string.
func ParseInvite(text string) (id string, err error) { return parseText(invitePrefix, text) }

// HashToken returns the stored form of a token or an invite: the SHA-256 of the whole string in lowercase hex. The
// string has 160 random bits, so a slow hash is not needed.
func HashToken(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:])
}

func newText(prefix string) (text, id, hash string) {
	random := make([]byte, idBytes+secretBytes)
	_, _ = rand.Read(random) // never fails: crypto/rand aborts the program instead
	id = tokenEncoding.EncodeToString(random[:idBytes])
	text = prefix + id + "_" + tokenEncoding.EncodeToString(random[idBytes:])
	return text, id, HashToken(text)
}

func parseText(prefix, text string) (id string, err error) {
	rest, ok := strings.CutPrefix(text, prefix)
	id, secret, hasSeparator := strings.Cut(rest, "_")
	if !ok || !hasSeparator || len(id) != tokenEncoding.EncodedLen(idBytes) ||
		len(secret) != tokenEncoding.EncodedLen(secretBytes) {
		return "", ErrToken
	}
	if _, err := tokenEncoding.DecodeString(id + secret); err != nil {
		return "", ErrToken
	}
	return id, nil
}
