package security

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"strings"
)

const (
	maxRequest = 16 << 10 // bytes of PEM
	maxHosts   = 8        // in one request
	maxHost    = 253      // characters
	maxLabel   = 63
)

// ErrRequest is returned for a certificate request that must not be signed.
var ErrRequest = errors.New("security: the certificate request is refused")

// NewRequest generates a key and a certificate request for the given hosts, and returns both as PEM.
func NewRequest(member string, hosts []string) (key, request []byte, err error) {
	private, err := newKey()
	if err != nil {
		return nil, nil, err
	}
	if key, err = keyPEM(private); err != nil {
		return nil, nil, err
	}
	request, err = RequestFor(key, member, hosts)
	return key, request, err
}

// RequestFor returns a certificate request for an existing key.
func RequestFor(key []byte, member string, hosts []string) ([]byte, error) {
	for _, h := range hosts {
		if err := CheckHost(h); err != nil {
			return nil, err
		}
	}
	private, err := parseKey(key)
	if err != nil {
		return nil, fmt.Errorf("security: the member's key: %w", err)
	}
	names, addresses := splitHosts(hosts)
	template := &x509.CertificateRequest{Subject: pkix.Name{CommonName: member}, DNSNames: names, IPAddresses: addresses}
	der, err := x509.CreateCertificateRequest(rand.Reader, template, private)
	if err != nil {
		return nil, fmt.Errorf("security: request: %w", err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: csrBlock, Bytes: der}), nil
}

// request holds the parts of a certificate request that are used.
type request struct {
	key   *ecdsa.PublicKey
	hosts []string
}

// CheckRequest rejects a certificate request that Sign would reject, and returns the requested hosts. It keeps a bad
// request from using up an invite.
func CheckRequest(text []byte) (hosts []string, err error) {
	r, err := parseRequest(text)
	return r.hosts, err
}

func parseRequest(text []byte) (request, error) {
	if len(text) > maxRequest {
		return request{}, fmt.Errorf("%w: it has more than %d bytes", ErrRequest, maxRequest)
	}
	block, _ := pem.Decode(text)
	if block == nil || block.Type != csrBlock {
		return request{}, fmt.Errorf("%w: it is not a PEM-encoded %s", ErrRequest, strings.ToLower(csrBlock))
	}
	csr, err := x509.ParseCertificateRequest(block.Bytes)
	if err != nil {
		return request{}, fmt.Errorf("%w: %w", ErrRequest, err)
	}
	key, ok := p256(csr.PublicKey) // checked first: the signature of a large RSA key is expensive to verify
	if !ok {
		return request{}, fmt.Errorf("%w: the key must be an ECDSA key on P-256", ErrRequest)
	}
	if err := csr.CheckSignature(); err != nil { // proves that the client has the key
		return request{}, fmt.Errorf("%w: %w", ErrRequest, err)
	}
	r := request{key: key}
	r.hosts = append(r.hosts, csr.DNSNames...)
	for _, ip := range csr.IPAddresses {
		r.hosts = append(r.hosts, ip.String())
	}
	if len(r.hosts) > maxHosts {
		return request{}, fmt.Errorf("%w: it asks for %d hosts, at most %d are allowed", ErrRequest, len(r.hosts), maxHosts)
	}
	for _, h := range r.hosts {
		if err := CheckHost(h); err != nil {
			return request{}, fmt.Errorf("%w: %w", ErrRequest, err)
		}
	}
	return r, nil
}

// p256 returns the key if it is an ECDSA key on P-256, the only kind that members have.
func p256(key any) (*ecdsa.PublicKey, bool) {
	k, ok := key.(*ecdsa.PublicKey)
	return k, ok && k.Curve == elliptic.P256()
}

// CheckHost rejects hosts that must not be in a certificate: wildcards, addresses that do not identify a single host,
// and anything that is neither a name nor an address.
func CheckHost(host string) error {
	if ip := net.ParseIP(host); ip != nil {
		if ip.IsUnspecified() || ip.IsMulticast() {
			return fmt.Errorf("security: %s is not the address of a single host", host)
		}
		return nil
	}
	labels := strings.Split(host, ".")
	bad := len(host) > maxHost
	for _, l := range labels {
		if l == "" || len(l) > maxLabel {
			bad = true
			break
		}
		hyphenAtEdge := l[0] == '-' || l[len(l)-1] == '-'
		otherCharacters := strings.Trim(l, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_") != ""
		bad = bad || hyphenAtEdge || otherCharacters
	}
	last := labels[len(labels)-1]
	if bad || strings.Trim(last, "0123456789") == "" { // a name that ends in a number is a mistyped address
		return fmt.Errorf("security: %q is not a valid host", host)
	}
	return nil
}
