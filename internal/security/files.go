package security

import (
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"roundtable/internal/durable"
	"roundtable/internal/fsutil"
	"roundtable/internal/redact"
	"roundtable/internal/textfile"
)

// Files holds the paths of a member's TLS files. CAKey exists on the founder, and wherever the operator copied it.
// Other members have their certificates signed by a member that has it.
type Files struct {
	CA    string // certificates of the trusted CAs: two while one CA replaces another
	CAKey string // may be missing
	Cert  string // this member's certificate, followed by its CA's
	Key   string
	// GossipKey is the same on every member.
	GossipKey string
}

// InHome returns the paths that `roundtable init` uses.
func InHome(home string) Files {
	dir := filepath.Join(home, "tls")
	return Files{CA: filepath.Join(dir, "ca.pem"), CAKey: filepath.Join(dir, "ca.key"), Cert: filepath.Join(dir, "cert.pem"), Key: filepath.Join(dir, "key.pem"), GossipKey: filepath.Join(dir, "gossip.key")}
}

// nextKey returns where a new key is kept until its certificate is installed.
func (f Files) nextKey() string { return NextKeyFile(f.Key) }

// GossipKeySize is the key size that selects AES-256 in memberlist.
const GossipKeySize = 32

// NewGossipKey generates a gossip encryption key, in the format of its file.
func NewGossipKey() []byte {
	b := make([]byte, GossipKeySize)
	_, _ = rand.Read(b) // never fails
	return append([]byte(base64.StdEncoding.EncodeToString(b)), '\n')
}

// ParseGossipKeys parses a gossip key file. It has several lines during a key rotation: the first key encrypts, and all
// of them decrypt.
func ParseGossipKeys(text []byte) ([][]byte, error) {
	text, err := textfile.DecodeTidy(text)
	if err != nil {
		return nil, fmt.Errorf("security: the gossip key: %w", err)
	}
	var keys [][]byte
	for line := range strings.FieldsSeq(string(text)) {
		key, err := base64.StdEncoding.DecodeString(line)
		if err != nil || len(key) != GossipKeySize {
			err = fmt.Errorf("security: a gossip key must be %d bytes in base64, on a line of its own", GossipKeySize)
			return nil, textfile.Explain(err, string(text))
		}
		keys = append(keys, key)
	}
	if len(keys) == 0 {
		return nil, errors.New("security: there is no gossip key")
	}
	return keys, nil
}

// credentials is the content of a member's files: a matching key pair, and the trusted CAs.
type credentials struct {
	text [3][]byte // contents of CA, Cert and Key, to detect changes
	pair tls.Certificate
	cas  []*x509.Certificate
	pool *x509.CertPool
}

func (m *credentials) leaf() *x509.Certificate { return m.pair.Leaf }

// read reads a member's files. If an installation was interrupted after writing the certificate, it first moves the
// matching key into place.
func (f Files) read() (*credentials, error) {
	m := &credentials{}
	for i, file := range []string{f.CA, f.Cert, f.Key} {
		if err := redact.CheckPath(file); err != nil && file == f.Key {
			return nil, fmt.Errorf("security: tls.key: %w", err)
		}
		b, err := textfile.ReadTidy(file)
		if err != nil {
			return nil, fmt.Errorf("security: %w", err)
		}
		m.text[i] = b
	}
	pair, err := tls.X509KeyPair(m.text[1], m.text[2])
	if err != nil {
		if b, readErr := textfile.ReadTidy(f.nextKey()); readErr == nil {
			if pair, err = tls.X509KeyPair(m.text[1], b); err == nil {
				m.text[2] = b
				if err := os.Rename(f.nextKey(), f.Key); err != nil {
					return nil, fmt.Errorf("security: %w", err)
				}
			}
		}
	}
	if err != nil {
		err = textfile.Explain(textfile.Explain(err, string(m.text[1])), string(m.text[2]))
		return nil, fmt.Errorf("security: %s and %s: %w", f.Cert, f.Key, err)
	}
	m.pair = pair
	return m, m.parseCAs(f.CA)
}

func (m *credentials) parseCAs(name string) (err error) {
	if m.cas, err = ParseCertificates(m.text[0]); err != nil {
		return fmt.Errorf("security: %s: %w", name, err)
	}
	m.pool = x509.NewCertPool()
	for _, c := range m.cas {
		m.pool.AddCert(c)
	}
	return nil
}

func (m *credentials) same(o *credentials) bool {
	return slices.EqualFunc(m.text[:], o.text[:], bytes.Equal)
}

// check verifies that the certificate is this member's, is from the cluster's CA, and is valid now.
func (m *credentials) check(member string, now time.Time) error {
	if cn := m.leaf().Subject.CommonName; cn != member {
		return fmt.Errorf("security: the certificate belongs to member %q, not %q", cn, member)
	}
	return verify([]*x509.Certificate{m.leaf()}, m.pool, x509.ExtKeyUsageClientAuth, now)
}

// Limits on what a peer may present: its own certificate and a few CA certificates.
const (
	maxChain       = 8
	maxCertificate = 8 << 10 // bytes
)

// verify checks a peer's chain, which starts with the peer's own certificate. Intermediates are ignored: our CAs sign
// only members, and verifying an untrusted peer's certificates could exhaust our CPU.
func verify(chain []*x509.Certificate, pool *x509.CertPool, usage x509.ExtKeyUsage, now time.Time) error {
	if len(chain) > maxChain {
		return fmt.Errorf("security: the chain has %d certificates, at most %d are allowed", len(chain), maxChain)
	}
	leaf := chain[0]
	if _, ok := p256(leaf.PublicKey); !ok || len(leaf.Raw) > maxCertificate {
		return fmt.Errorf("security: not a member's certificate (%d bytes, %s): expected at most %d bytes and an ECDSA P-256 key", len(leaf.Raw), leaf.PublicKeyAlgorithm, maxCertificate)
	}
	_, err := leaf.Verify(x509.VerifyOptions{Roots: pool, KeyUsages: []x509.ExtKeyUsage{usage}, CurrentTime: now})
	return err
}

// Issued is the CA's response to a member's request.
type Issued struct {
	Cert []byte // the chain, as PEM
	CA   []byte // the bundle of CAs to trust, as PEM; empty if unchanged
}

// Check verifies that the certificate is for this member and key, and is from a CA whose fingerprint is in cas. If cas
// is empty, any CA in the accompanying bundle is accepted.
func (i Issued) Check(key []byte, member string, cas []string, now time.Time) error {
	pair, err := tls.X509KeyPair(i.Cert, key)
	if err != nil {
		return fmt.Errorf("security: the issued certificate: %w", err)
	}
	m := &credentials{pair: pair}
	m.text[0] = i.CA
	if err := m.parseCAs("the issued CA bundle"); err != nil {
		return err
	}
	if len(cas) > 0 {
		m.pool = x509.NewCertPool()
		for _, c := range m.cas {
			if slices.Contains(cas, Fingerprint(c)) {
				m.pool.AddCert(c)
			}
		}
	}
	return m.check(member, now)
}

// install writes a new key and its certificate. A crash at any point leaves a working pair.
func (f Files) install(key []byte, issued Issued) error {
	if len(issued.CA) > 0 {
		if err := durable.Write(f.CA, issued.CA); err != nil {
			return err
		}
	}
	if err := durable.Write(f.nextKey(), key); err != nil {
		return err
	}
	if err := durable.Write(f.Cert, issued.Cert); err != nil {
		return err
	}
	if err := os.Rename(f.nextKey(), f.Key); err != nil && !errors.Is(err, fs.ErrNotExist) {
		// Files.read may already have moved it
		return fmt.Errorf("security: %w", err)
	}
	return durable.Sync(filepath.Dir(f.Key))
}

// lock keeps a running manager and an operator's command from renewing concurrently.
func (f Files) lock() (unlock func(), err error) {
	dir, err := fsutil.OpenLockFile(filepath.Dir(f.Key), os.O_RDONLY, 0)
	if err != nil {
		return nil, fmt.Errorf("security: %w", err)
	}
	if err := dir.TryLock(fsutil.Exclusive); err != nil {
		dir.Close()
		return nil, fmt.Errorf("security: the certificate in %s is being renewed by another process: %w", filepath.Dir(f.Key), err)
	}
	return func() { dir.Close() }, nil
}

// errReplacedKey is the ErrNoCA of a member whose copy of the key was left behind by a rotation.
var errReplacedKey = fmt.Errorf("%w: its tls.ca_key is not the key of the current CA", ErrNoCA)

// CurrentCA returns the CA that this member can sign with, or ErrNoCA.
func (f Files) CurrentCA() (*CA, error) {
	ca, _, err := f.ca()
	return ca, err
}

// ca loads the CA with its key, and the bundle of trusted CAs. A key counts as missing if its CA is not trusted, or is
// older than the issuer of this member's certificate. Whatever it signed would be refused once that CA is forgotten.
func (f Files) ca() (ca *CA, bundle []byte, err error) {
	key, err := textfile.ReadTidy(f.CAKey)
	if errors.Is(err, fs.ErrNotExist) || f.CAKey == "" {
		return nil, nil, ErrNoCA
	}
	if err != nil {
		return nil, nil, fmt.Errorf("security: %w", err)
	}
	if bundle, err = textfile.ReadTidy(f.CA); err != nil {
		return nil, nil, fmt.Errorf("security: %w", err)
	}
	ca, err = LoadCA(bundle, key)
	if errors.Is(err, errUntrustedKey) {
		return nil, nil, errReplacedKey
	}
	if err != nil {
		return nil, nil, err
	}
	if f.isIssuedBySuccessor(ca, bundle) {
		return nil, nil, errReplacedKey
	}
	return ca, bundle, nil
}
