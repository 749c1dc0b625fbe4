package backup

import (
	"fmt"
	"time"

	"filippo.io/age"
)

// Backups are encrypted with age. This file generates its identity files, each with one identity, in the format of
// age-keygen.

// NewAgeKey returns a file with a post-quantum identity, and its recipient.
func NewAgeKey(now time.Time) (text []byte, recipient string, err error) {
	id, err := age.GenerateHybridIdentity()
	if err != nil {
		return nil, "", fmt.Errorf("generate a key: %w", err)
	}
	recipient = id.Recipient().String()
	return formatAgeKey(now, recipient, id.String()), recipient, nil
}

// NewClassicAgeKey is like NewAgeKey, with an X25519 identity. age does not encrypt for both kinds at once, so a
// repository that has such a key can only get more of them.
func NewClassicAgeKey(now time.Time) (text []byte, recipient string, err error) {
	id, err := age.GenerateX25519Identity()
	if err != nil {
		return nil, "", fmt.Errorf("generate a key: %w", err)
	}
	recipient = id.Recipient().String()
	return formatAgeKey(now, recipient, id.String()), recipient, nil
}

func formatAgeKey(created time.Time, recipient, identity string) []byte {
	date := created.UTC().Format(time.RFC3339)
	return fmt.Appendf(nil, "# created: %s\n# public key: %s\n%s\n", date, recipient, identity)
}
