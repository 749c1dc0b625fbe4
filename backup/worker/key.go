package worker

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"time"

	"filippo.io/age"

	"roundtable/backup"
	"roundtable/internal/textfile"
)

// NewKey generates an age identity file with one post-quantum identity, and returns it with its recipient.
func NewKey(now time.Time) (text []byte, recipient string, err error) { return backup.NewAgeKey(now) }

// errKey does not quote the file, which may hold a mistyped key.
var errKey = errors.New("it is not an age identity file")

// errMixedKeys replaces age's own error, which comes only at the first write and names no cure.
var errMixedKeys = errors.New("post-quantum and classic keys are mixed, which age does not support")

// keyFailure explains an error of keys.
func keyFailure(err error) *Failure {
	advice := "create a key with: roundtable backup keygen"
	if errors.Is(err, errMixedKeys) {
		advice = "keep the key that the repository was created with, and remove the keys and recipients of the other kind"
	}
	return &Failure{Code: "key", Text: "invalid encryption key: " + err.Error(), Hint: advice}
}

// keys parses the identity file, and returns the identities to decrypt with and the recipients to encrypt for.
func (r Repository) keys() (all []age.Identity, recipients []age.Recipient, err error) {
	if r.Key != "" {
		text, err := textfile.DecodeTidy([]byte(r.Key))
		if err != nil {
			return nil, nil, fmt.Errorf("%w: %w", errKey, err)
		}
		if all, err = age.ParseIdentities(bytes.NewReader(text)); err != nil {
			return nil, nil, textfile.Explain(errKey, string(text))
		}
	}
	for _, id := range all {
		switch id := id.(type) {
		case *age.X25519Identity:
			recipients = append(recipients, id.Recipient())
		case *age.HybridIdentity:
			recipients = append(recipients, id.Recipient())
		default:
			return nil, nil, errors.New("this type of age identity is not supported")
		}
	}
	for _, text := range r.Recipients {
		more, err := age.ParseRecipients(strings.NewReader(text))
		if err != nil {
			return nil, nil, fmt.Errorf("invalid age recipient: %.12q", text)
		}
		recipients = append(recipients, more...)
	}
	if mixesKinds(recipients) {
		return nil, nil, errMixedKeys
	}
	return all, recipients, nil
}

func mixesKinds(recipients []age.Recipient) bool {
	quantum := 0
	for _, r := range recipients {
		if _, ok := r.(*age.HybridRecipient); ok {
			quantum++
		}
	}
	return quantum > 0 && quantum < len(recipients)
}
