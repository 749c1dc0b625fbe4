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

	"roundtable/internal/durable"
	"roundtable/internal/hint"
	"roundtable/internal/textfile"
)

// A cluster rotates its CA in three steps, during which any two members can always connect. NewCA makes one member
// trust a new CA, and renewals spread that trust. UseCA starts signing with the new CA. ForgetCAs removes the old CA,
// member by member, once every certificate is from the new one. A running manager picks up the changed files.

func (f Files) nextCAKey() string     { return NextKeyFile(f.CAKey) }
func (f Files) previousCAKey() string { return LastCAKeyFile(f.CAKey) }

// successors returns the CAs of a bundle that are newer than the issuer of a certificate. A CA is its own issuer. Of
// two CAs from the same second, the later one in the bundle is the newer.
func successors(cas []*x509.Certificate, c *x509.Certificate) []*x509.Certificate {
	byAge := slices.Clone(cas)
	slices.SortStableFunc(byAge, func(a, b *x509.Certificate) int { return a.NotBefore.Compare(b.NotBefore) })
	for i, ca := range slices.Backward(byAge) {
		if c.CheckSignatureFrom(ca) == nil {
			return byAge[i+1:]
		}
	}
	return nil
}

// isIssuedBySuccessor reports whether this member has a certificate from a CA that is newer than the given one.
func (f Files) isIssuedBySuccessor(ca *CA, bundle []byte) bool {
	text, readErr := textfile.ReadTidy(f.Cert)
	chain, chainErr := ParseCertificates(text)
	cas, bundleErr := ParseCertificates(bundle)
	if errors.Join(readErr, chainErr, bundleErr) != nil {
		return false // a founder has no certificate at first
	}
	return slices.ContainsFunc(successors(cas, ca.cert), func(newer *x509.Certificate) bool {
		return chain[0].CheckSignatureFrom(newer) == nil
	})
}

// LastCA returns the path of a previous CA's key, or "" if there is none. It is CAKey itself on a member that had a
// second copy of the key when the CA was replaced.
func (f Files) LastCA() string {
	if _, _, err := f.ca(); errors.Is(err, errReplacedKey) {
		return f.CAKey
	}
	if _, err := os.Stat(f.previousCAKey()); err != nil {
		return ""
	}
	return f.previousCAKey()
}

// NewCA generates the next CA alongside the signing one, and adds it to this member's trusted CAs. It is idempotent,
// and does not need the old key, which may be lost.
func (f Files) NewCA(cluster string, now time.Time) error {
	bundle, err := textfile.ReadTidy(f.CA)
	if err != nil {
		return fmt.Errorf("security: %w", err)
	}
	cas, err := ParseCertificates(bundle)
	if err != nil {
		return fmt.Errorf("security: %s: %w", f.CA, err)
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
	for _, c := range cas { // the new CA must be the newest, even if this clock is behind
		if created := c.NotBefore.Add(backdateMargin); now.Before(created) {
			now = created
		}
	}
	ca, err := newCA(key, cluster, now)
	if err != nil {
		return err
	}
	return durable.Write(f.CA, textfile.Append(bundle, ca.Cert()))
}

// UseCA makes the next CA the signing one. The previous CA's key is kept next to it.
func (f Files) UseCA() error {
	next, err := textfile.ReadTidy(f.nextCAKey())
	if errors.Is(err, fs.ErrNotExist) {
		return hint.New("security: there is no next CA: "+f.nextCAKey(),
			"run this once, on the member where you ran: roundtable certificate ca new")
	}
	if err != nil {
		return fmt.Errorf("security: %w", err)
	}
	bundle, err := textfile.ReadTidy(f.CA)
	if err != nil {
		return fmt.Errorf("security: %w", err)
	}
	if _, err := LoadCA(bundle, next); err != nil {
		return err
	}
	last, err := textfile.ReadTidy(f.CAKey)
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
// fingerprints. It fails if one of them is newer than the issuer, or if this member signs with one. Only the member
// that has made a new CA, and has not used it, may drop that one.
func (f Files) ForgetCAs() (gone []string, err error) {
	unlock, err := f.lock() // a renewal writes the bundle too
	if err != nil {
		return nil, err
	}
	defer unlock()
	m, err := f.read()
	if err != nil {
		return nil, err
	}
	issuer := m.info().Issuer
	i := slices.IndexFunc(m.cas, func(c *x509.Certificate) bool { return Fingerprint(c) == issuer })
	if i < 0 {
		return nil, errors.New("security: this member's certificate is not from any trusted CA")
	}
	signer, _, err := f.ca()
	if err != nil && !errors.Is(err, ErrNoCA) {
		return nil, err
	}
	signsWithAnother := err == nil && Fingerprint(signer.cert) != issuer
	newer := slices.DeleteFunc(successors(m.cas, m.leaf()), f.isUnusedCA)
	if signsWithAnother || len(newer) > 0 {
		return nil, hint.New("security: this member's certificate is not from the current CA: renew it first",
			"on the member where you ran 'certificate ca use': roundtable certificate renew; on the others, add its --server URL")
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

// isUnusedCA reports whether this member has made a CA with NewCA, and has not called UseCA since. On error it returns
// false, so the CA counts as in use.
func (f Files) isUnusedCA(c *x509.Certificate) bool {
	key, err := textfile.ReadTidy(f.nextCAKey())
	if err != nil {
		return false
	}
	_, err = LoadCA(certPEM(c.Raw), key)
	return err == nil
}
