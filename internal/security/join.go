package security

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"roundtable/internal/textfile"
)

// joinPrefix is the start of every join string.
const joinPrefix = "rtj1_"

const (
	maxJoin     = 8 << 10 // characters
	joinSumSize = 4       // bytes of the checksum that detects an incomplete copy
)

// Join holds everything that a new member needs to find the cluster, authenticate it, and be admitted. `roundtable
// members add` prints it as one string. It contains the invite, so it is secret until used.
type Join struct {
	Member string   `json:"m"` // the member that may join
	APIs   []string `json:"u"` // URLs of members' APIs; any of them accepts the request
	CAs    []string `json:"f"` // fingerprints of the cluster's trusted CAs (Fingerprint)
	Invite string   `json:"i"` // text of the invite (NewInvite)
}

// ErrJoin is returned for input that is not a valid join string.
var ErrJoin = errors.New("not a join string")

// Text encodes the join as one string of letters, digits, dashes and underscores.
func (j Join) Text() string {
	b, _ := json.Marshal(j) // strings only: it cannot fail
	sum := sha256.Sum256(b)
	return joinPrefix + base64.RawURLEncoding.EncodeToString(append(b, sum[:joinSumSize]...))
}

// String omits the invite, so that it cannot be logged by accident.
func (j Join) String() string { return fmt.Sprintf("join of %s through %v", j.Member, j.APIs) }

// ParseJoin parses a join string, ignoring any whitespace that was copied along with it.
func ParseJoin(text string) (Join, error) {
	var j Join
	text = textfile.CleanValue(text)
	if err := textfile.CheckASCII(text); err != nil {
		return j, fmt.Errorf("%w: %w", ErrJoin, err)
	}
	rest, ok := strings.CutPrefix(text, joinPrefix)
	if !ok || len(rest) > maxJoin {
		return j, fmt.Errorf("%w: it must begin with %s", ErrJoin, joinPrefix)
	}
	b, err := base64.RawURLEncoding.DecodeString(rest)
	if err != nil || len(b) < joinSumSize {
		return j, fmt.Errorf("%w: it was not copied in full", ErrJoin)
	}
	b, sum := b[:len(b)-joinSumSize], b[len(b)-joinSumSize:]
	if want := sha256.Sum256(b); string(sum) != string(want[:joinSumSize]) {
		return j, fmt.Errorf("%w: it was not copied in full", ErrJoin)
	}
	if err := json.Unmarshal(b, &j); err != nil {
		return Join{}, fmt.Errorf("%w: %s", ErrJoin, "it is from another version of roundtable")
	}
	return j, j.check()
}

// check rejects a Join that is incomplete or malformed, or has a non-https URL.
func (j Join) check() error {
	if j.Member == "" || len(j.APIs) == 0 || len(j.CAs) == 0 {
		return fmt.Errorf("%w: its member, address or CA is missing", ErrJoin)
	}
	for _, api := range j.APIs {
		if u, err := url.Parse(api); err != nil || u.Scheme != "https" || u.Host == "" {
			return fmt.Errorf("%w: %q is not the https URL of a member", ErrJoin, api)
		}
	}
	for _, f := range j.CAs {
		if b, err := hex.DecodeString(f); err != nil || len(b) != sha256.Size {
			return fmt.Errorf("%w: it has an invalid CA fingerprint", ErrJoin)
		}
	}
	if _, err := ParseInvite(j.Invite); err != nil {
		return fmt.Errorf("%w: it has no valid invite", ErrJoin)
	}
	return nil
}
