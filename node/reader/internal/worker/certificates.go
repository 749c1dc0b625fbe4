package worker

import (
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"roundtable/internal/logkey"
	"roundtable/internal/security"
	"roundtable/internal/textfile"
)

const (
	// memberServerName is the TLS server name that readers use with each other. It selects the member's certificate,
	// which other readers can verify, even if clients get a different one.
	memberServerName = "member.roundtable.invalid"
	// reloadInterval limits how often handshakes reread the certificate files.
	reloadInterval = time.Second
)

// certificates provides TLS configurations from files that the manager or an operator renews.
type certificates struct {
	job func() *Job
	log *slog.Logger

	mu      sync.Mutex
	member  *security.CertManager // nil in a cluster without TLS
	public  *tls.Certificate      // nil unless Job.Cert is in use
	loaded  time.Time             // zero until the first successful load
	problem string                // the last logged error
}

// load returns the current certificates. If the files are unusable, as during a renewal, the last good certificates
// stay in use.
func (c *certificates) load() (member *security.CertManager, public *tls.Certificate, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.loaded) < reloadInterval {
		return c.member, c.public, nil
	}
	switch err := errors.Join(c.loadMember(), c.loadPublic()); {
	case err == nil:
		c.problem = ""
	case c.loaded.IsZero():
		return c.member, c.public, err
	case err.Error() != c.problem:
		c.problem = err.Error()
		c.log.Warn("cannot reload a certificate: keeping the previous one", logkey.Err, err)
	}
	c.loaded = time.Now()
	return c.member, c.public, nil
}

func (c *certificates) loadMember() (err error) {
	job := c.job()
	if c.member != nil {
		return c.member.Reload()
	}
	if job.Identity.Cert == "" {
		return nil
	}
	if c.member, err = security.Open(security.Config{Files: job.Identity, Member: job.Member}); err == nil {
		c.member.Know(func(member string) int64 { return c.job().Admitted[member] })
	}
	return err
}

func (c *certificates) loadPublic() error {
	job := c.job()
	if !job.TLS || job.Cert == "" {
		return nil
	}
	pair, err := readKeyPair(job.Cert, job.Key)
	if err != nil {
		return fmt.Errorf("%s and %s: %w", job.Cert, job.Key, err)
	}
	c.public = &pair
	return nil
}

func readKeyPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, err := textfile.ReadTidy(certFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := textfile.ReadTidy(keyFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}

// server returns the listener's configuration, nil if there is no certificate.
func (c *certificates) server() (*tls.Config, error) {
	switch member, public, err := c.load(); {
	case err != nil:
		return nil, err
	case member != nil || public != nil:
		return &tls.Config{MinVersion: tls.VersionTLS12, GetConfigForClient: c.forClient}, nil
	case c.job().TLS:
		return nil, errors.New("TLS is on, but there is no certificate")
	}
	return nil, nil
}

func (c *certificates) forClient(hello *tls.ClientHelloInfo) (config *tls.Config, err error) {
	switch member, public, loadErr := c.load(); {
	case loadErr != nil:
		return nil, loadErr
	case member == nil || (public != nil && hello.ServerName != memberServerName):
		config = &tls.Config{MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{*public}}
	default:
		if config, err = member.API(func(string) {}).GetConfigForClient(hello); err != nil {
			return nil, err
		}
	}
	config.NextProtos = []string{"h2", "http/1.1"}
	return config, nil
}

// client returns the configuration for dialing another reader, nil in a cluster without TLS.
func (c *certificates) client(peer string) (*tls.Config, error) {
	member, _, err := c.load()
	if member == nil {
		return nil, err
	}
	config := member.Client(peer)
	config.ServerName = memberServerName
	return config, nil
}
