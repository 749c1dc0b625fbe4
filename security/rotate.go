package security

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"roundtable/durable"
	"roundtable/internal/lib/usertext"
)

// A cluster rotates its CA in three steps, during which any two members can always connect. NewCA makes one member
// trust a new CA, and renewals spread that trust. UseCA starts signing with the new CA. ForgetCAs removes the old CA,
// member by member, once every certificate is from the new one. A running manager picks up the changed files.

func (f Files) nextCAKey() string     { return f.CAKey + ".next" }
func (f Files) previousCAKey() string { return f.CAKey + ".last" }

// LastCA returns the path of the previous CA's key, or "" if there is none.
func (f Files) LastCA() string {
	if _, err := os.Stat(f.previousCAKey()); err != nil {
		return ""
	}
	return f.previousCAKey()
}

// NewCA generates the next CA alongside the signing one, and adds it to this member's trusted CAs. It is idempotent,
// and does not need the old key, which may be lost.
func (f Files) NewCA(cluster string, now time.Time) error {
	bundle, err := usertext.Read(f.CA)
	if err != nil {
		return fmt.Errorf("security: %w", err)
	}
	if f.CAKey == "" {
		return ErrNoCA
	}
	text, err := readOrCreate(f.nextCAKey(), func() ([]byte, error) {
		key, err := newKey()
		if err != nil {
			return nil, err
		}
		return keyPEM(key)
	})
	if err != nil {
		return err
	}
	if _, err := LoadCA(bundle, text); err == nil {
		return nil // it is already in the bundle
	}
	key, err := parseKey(text)
	if err != nil {
		return fmt.Errorf("security: %s: %w", f.nextCAKey(), err)
	}
	ca, err := newCA(key, cluster, now)
	if err != nil {
		return err
	}
	return durable.Write(f.CA, usertext.Append(bundle, ca.Cert()))
}

// UseCA makes the next CA the signing one. The previous CA's key is kept next to it.
func (f Files) UseCA() error {
	next, err := usertext.Read(f.nextCAKey())
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("security: there is no next CA: %s", f.nextCAKey())
	}
	if err != nil {
		return fmt.Errorf("security: %w", err)
	}
	bundle, err := usertext.Read(f.CA)
	if err != nil {
		return fmt.Errorf("security: %w", err)
	}
	if _, err := LoadCA(bundle, next); err != nil {
		return err
	}
	last, err := usertext.Read(f.CAKey)
	if err == nil {
		err = durable.Write(f.previousCAKey(), last)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("security: %w", err)
	}
	if err := os.Rename(f.nextCAKey(), f.CAKey); err != nil {
		return fmt.Errorf("security: %w", err)
	}
	return durable.Sync(filepath.Dir(f.CAKey))
}

// ForgetCAs stops trusting every CA except the issuer of this member's certificate, and returns the removed CAs'
// fingerprints. It fails if this member signs with one of them.
func (f Files) ForgetCAs() (gone []string, err error) {
	m, err := f.read()
	if err != nil {
		return nil, err
	}
	issuer := m.info().Issuer
	i := slices.IndexFunc(m.cas, func(c *x509.Certificate) bool { return Fingerprint(c) == issuer })
	if i < 0 {
		return nil, errors.New("security: this member's certificate is not from any trusted CA")
	}
	if ca, _, err := f.ca(); err == nil && Fingerprint(ca.cert) != issuer {
		return nil, errors.New("security: this member's certificate is not from the current CA: renew it first")
	} else if err != nil && !errors.Is(err, ErrNoCA) {
		return nil, err
	}
	for _, c := range m.cas {
		if fingerprint := Fingerprint(c); fingerprint != issuer {
			gone = append(gone, fingerprint)
		}
	}
	if len(gone) == 0 {
		return nil, nil
	}
	return gone, durable.Write(f.CA, certPEM(m.cas[i].Raw))
}
