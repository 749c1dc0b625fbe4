package security

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"roundtable/internal/durable"
	"roundtable/internal/textfile"
)

// Found sets up a new cluster's credentials: it creates the CA and gossip key in the founder's home, and returns the CA
// and the gossip key file's content. It replaces nothing: it reuses the files of an interrupted attempt,
// and fails if they are inconsistent.
func Found(f Files, cluster string, now time.Time) (ca *CA, gossipKey []byte, err error) {
	if ca, err = f.loadOrCreateCA(cluster, now); err != nil {
		return nil, nil, err
	}
	gossipKey, err = readOrCreate(f.GossipKey, func() ([]byte, error) { return NewGossipKey(), nil })
	if err != nil {
		return nil, nil, err
	}
	if _, err := ParseGossipKeys(gossipKey); err != nil {
		return nil, nil, fmt.Errorf("%s: %w", f.GossipKey, err)
	}
	return ca, gossipKey, nil
}

func (f Files) loadOrCreateCA(cluster string, now time.Time) (*CA, error) {
	if _, err := os.Stat(f.CA); err == nil {
		ca, _, err := f.ca()
		if errors.Is(err, ErrNoCA) && !errors.Is(err, errReplacedKey) {
			return nil, fmt.Errorf("%w: %s exists without it", ErrNoCA, f.CA)
		}
		return ca, err
	}
	keyText, err := readOrCreate(f.CAKey, func() ([]byte, error) {
		key, err := newKey()
		if err != nil {
			return nil, err
		}
		return keyPEM(key)
	})
	if err != nil {
		return nil, err
	}
	key, err := parseKey(keyText)
	if err != nil {
		return nil, fmt.Errorf("security: %s: %w", f.CAKey, err)
	}
	ca, err := newCA(key, cluster, now)
	if err != nil {
		return nil, err
	}
	return ca, durable.Create(f.CA, ca.Cert())
}

// Admit creates a member's key and a certificate for the given hosts, and writes the CA's certificate and the gossip
// key next to them. An interrupted attempt may have had other hosts, so a certificate that lacks one is issued again.
func (c *CA) Admit(f Files, member string, hosts []string, gossipKey []byte, now time.Time) error {
	key, err := f.MemberKey()
	if err != nil {
		return err
	}
	issue := func() ([]byte, error) {
		request, err := RequestFor(key, member, hosts)
		if err != nil {
			return nil, err
		}
		return c.Sign(request, member, MemberLife, now)
	}
	cert, err := readOrCreate(f.Cert, issue)
	if err != nil {
		return err
	}
	if err := (Issued{Cert: cert, CA: c.Cert()}).Check(key, member, nil, now); err != nil {
		return fmt.Errorf("%s: %w", f.Cert, err)
	}
	if chain, _ := ParseCertificates(cert); len(chain) == 0 || missingHost(chain[0], hosts) {
		if cert, err = issue(); err != nil {
			return err
		}
		if err := durable.Write(f.Cert, cert); err != nil {
			return err
		}
	}
	if _, err := readOrCreate(f.CA, func() ([]byte, error) { return c.Cert(), nil }); err != nil {
		return err
	}
	_, err = readOrCreate(f.GossipKey, func() ([]byte, error) { return gossipKey, nil })
	return err
}

// MemberKey returns the member's key, generating it if there is none.
func (f Files) MemberKey() ([]byte, error) {
	return readOrCreate(f.Key, func() ([]byte, error) {
		key, err := newKey()
		if err != nil {
			return nil, err
		}
		return keyPEM(key)
	})
}

// Put writes the files issued to a joining member, replacing any that a failed attempt left.
func (f Files) Put(issued Issued, gossipKey []byte) error {
	return errors.Join(durable.Write(f.CA, issued.CA), durable.Write(f.GossipKey, gossipKey), durable.Write(f.Cert, issued.Cert))
}

func readOrCreate(file string, create func() ([]byte, error)) ([]byte, error) {
	switch b, err := textfile.ReadTidy(file); {
	case err == nil:
		return b, nil
	case !errors.Is(err, fs.ErrNotExist):
		return nil, fmt.Errorf("security: %w", err)
	}
	b, err := create()
	if err != nil {
		return nil, err
	}
	return b, durable.Create(file, b)
}
