package security

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net"
	"strings"
	"time"

	"roundtable/internal/textfile"
)

// CA signs the members' certificates. Every cluster has its own and trusts no other.
type CA struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

const (
	caLifetime = 20 * 365 * 24 * time.Hour
	// MemberLife is the lifetime of a member's certificate. A running manager renews the certificate when a third of
	// its lifetime remains.
	MemberLife = 90 * 24 * time.Hour
	// backdateMargin allows for clocks that are behind the issuer's.
	backdateMargin = 5 * time.Minute
	// maxClockSkew is the largest tolerated difference between the clocks of two issuers.
	maxClockSkew = time.Minute
)

// ErrNoCA is returned if this member does not have the CA's key.
var ErrNoCA = errors.New("security: this member does not have the cluster's CA key")

var errUntrustedKey = errors.New("security: the CA's key matches none of the CA certificates in the bundle")

// NewCA generates a cluster's CA.
func NewCA(cluster string, now time.Time) (*CA, error) {
	key, err := newKey()
	if err != nil {
		return nil, err
	}
	return newCA(key, cluster, now)
}

func newCA(key *ecdsa.PrivateKey, cluster string, now time.Time) (*CA, error) {
	serial := newSerial()
	template := &x509.Certificate{
		SerialNumber: serial, NotBefore: now.Add(-backdateMargin), NotAfter: now.Add(caLifetime),
		// An old CA and its successor coexist for a while, so the serial number keeps their names distinct.
		Subject: pkix.Name{CommonName: "roundtable " + cluster, SerialNumber: hex.EncodeToString(serial.Bytes()[:4])},
		IsCA:    true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, fmt.Errorf("security: CA: %w", err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, fmt.Errorf("security: CA: %w", err)
	}
	return &CA{cert, key}, nil
}

// LoadCA returns the CA that a key belongs to, from a bundle that may hold the certificates of several CAs.
func LoadCA(bundlePEM, keyPEM []byte) (*CA, error) {
	certs, err := ParseCertificates(bundlePEM)
	if err != nil {
		return nil, fmt.Errorf("security: CA: %w", err)
	}
	key, err := parseKey(keyPEM)
	if err != nil {
		return nil, fmt.Errorf("security: the CA's key: %w", err)
	}
	for _, c := range certs {
		if key.PublicKey.Equal(c.PublicKey) && c.IsCA {
			return &CA{c, key}, nil
		}
	}
	return nil, errUntrustedKey
}

// Cert returns the CA's certificate as PEM.
func (c *CA) Cert() []byte { return certPEM(c.cert.Raw) }

// PrivateKey returns the CA's key, with which the cluster seals its records.
func (c *CA) PrivateKey() *ecdsa.PrivateKey { return c.key }

// ParseCAKey parses a CA's key without its certificate.
func ParseCAKey(text []byte) (*ecdsa.PrivateKey, error) { return parseKey(text) }

// Key returns the CA's key as PEM. Anyone who has it can issue member certificates.
func (c *CA) Key() ([]byte, error) { return keyPEM(c.key) }

// Fingerprint returns the SHA-256 of a certificate in lowercase hex: the digest that `openssl x509 -fingerprint
// -sha256` prints.
func Fingerprint(cert *x509.Certificate) string {
	sum := sha256.Sum256(cert.Raw)
	return hex.EncodeToString(sum[:])
}

// Sign issues a member's certificate for a request from NewRequest. It expires after the duration life, or with the CA
// if that is sooner. Only the key and the hosts are taken from the request: the caller sets the member's name, and the
// key usages are fixed. The result is a PEM chain that includes the CA's certificate, because a joining member knows
// only the CA's fingerprint and must receive the certificate in the handshake.
func (c *CA) Sign(request []byte, member string, life time.Duration, now time.Time) ([]byte, error) {
	r, err := parseRequest(request)
	if err != nil {
		return nil, err
	}
	names, addresses := splitHosts(append([]string{member, "localhost", "127.0.0.1", "::1"}, r.hosts...))
	template := &x509.Certificate{
		SerialNumber: newSerial(), NotBefore: now.Add(-backdateMargin), NotAfter: now.Add(life),
		Subject: pkix.Name{CommonName: member}, DNSNames: names, IPAddresses: addresses,
		BasicConstraintsValid: true, KeyUsage: x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	if template.NotAfter.After(c.cert.NotAfter) {
		template.NotAfter = c.cert.NotAfter
	}
	if template.NotBefore.Before(c.cert.NotBefore) {
		template.NotBefore = c.cert.NotBefore
	}
	der, err := x509.CreateCertificate(rand.Reader, template, c.cert, r.key, c.key)
	if err != nil {
		return nil, fmt.Errorf("security: sign for %s: %w", member, err)
	}
	return append(certPEM(der), c.Cert()...), nil
}

// newSerial returns a random positive 127-bit number, whose top byte is never 0.
func newSerial() *big.Int {
	b := make([]byte, 16)
	_, _ = rand.Read(b) // never fails
	b[0] = b[0]&0x7f | 0x40
	return new(big.Int).SetBytes(b)
}

func newKey() (*ecdsa.PrivateKey, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("security: %w", err)
	}
	return key, nil
}

const (
	certBlock = "CERTIFICATE"
	keyBlock  = "PRIVATE KEY"
	csrBlock  = "CERTIFICATE REQUEST"
)

func certPEM(der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: certBlock, Bytes: der})
}

func keyPEM(key *ecdsa.PrivateKey) ([]byte, error) {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, fmt.Errorf("security: %w", err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: keyBlock, Bytes: der}), nil
}

// ParseCertificates parses all certificates in a PEM file, which must have at least one.
func ParseCertificates(text []byte) ([]*x509.Certificate, error) {
	text, err := textfile.DecodeTidy(text)
	if err != nil {
		return nil, err
	}
	var list []*x509.Certificate
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != certBlock {
			return nil, fmt.Errorf("found a %s in a file that must contain only certificates", strings.ToLower(block.Type))
		}
		c, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, err
		}
		list = append(list, c)
	}
	if len(list) == 0 {
		return nil, textfile.Explain(errors.New("it contains no certificate (PEM)"), string(text))
	}
	return list, nil
}

// parseKey parses a private key written by us or by openssl ecparam.
func parseKey(text []byte) (*ecdsa.PrivateKey, error) {
	text, err := textfile.DecodeTidy(text)
	if err != nil {
		return nil, err
	}
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		var key crypto.PrivateKey
		var err error
		switch block.Type {
		case keyBlock:
			key, err = x509.ParsePKCS8PrivateKey(block.Bytes)
		case "EC PRIVATE KEY":
			key, err = x509.ParseECPrivateKey(block.Bytes)
		default:
			continue
		}
		if err != nil {
			return nil, errors.New("it is damaged") // the parser's error might quote the key
		}
		if ec, ok := key.(*ecdsa.PrivateKey); ok && ec.Curve == elliptic.P256() {
			return ec, nil
		}
		return nil, errors.New("it is not an ECDSA key on P-256")
	}
	return nil, textfile.Explain(errors.New("it contains no private key (PEM)"), string(text))
}

// splitHosts separates hosts into names and addresses, without duplicates. A member ID that is not a valid host name is
// omitted, since members identify each other by the ID in the common name.
func splitHosts(hosts []string) (names []string, addresses []net.IP) {
	seen := map[string]bool{}
	for _, h := range hosts {
		if seen[h] || CheckHost(h) != nil {
			continue
		}
		seen[h] = true
		if ip := net.ParseIP(h); ip != nil {
			addresses = append(addresses, ip)
		} else {
			names = append(names, h)
		}
	}
	return names, addresses
}
