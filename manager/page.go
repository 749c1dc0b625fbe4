package manager

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"os"
	"slices"
	"strings"
	"sync/atomic"

	"roundtable/config"
	"roundtable/internal/fsutil"
	"roundtable/internal/logkey"
	"roundtable/internal/memo"
	"roundtable/internal/pace"
	"roundtable/internal/redact"
	"roundtable/internal/textfile"
)

// pageCertificate is the operator's own certificate for the web page.
type pageCertificate struct {
	files    memo.Value[struct{}, *tls.Certificate]
	lastGood atomic.Pointer[tls.Certificate]
}

// load returns the certificate in the files. A renewal replaces them one after the other, so it returns the last good
// one with an error.
func (c *pageCertificate) load(p config.Page) (*tls.Certificate, error) {
	pair, err := c.files.Get(struct{}{}, func(use func(string)) (*tls.Certificate, error) {
		use(p.Cert)
		use(p.Key)
		return readPageCertificate(p)
	})
	if err == nil {
		c.lastGood.Store(pair)
	}
	return c.lastGood.Load(), err
}

func readPageCertificate(p config.Page) (*tls.Certificate, error) {
	if err := redact.CheckPath(p.Key); err != nil {
		return nil, err
	}
	info, err := os.Stat(p.Key)
	if err != nil {
		return nil, err
	}
	cert, certErr := textfile.ReadTidy(p.Cert)
	key, keyErr := textfile.ReadTidy(p.Key)
	if err := errors.Join(certErr, keyErr, fsutil.CheckPrivate(p.Key, info)); err != nil {
		return nil, err
	}
	pair, err := tls.X509KeyPair(cert, key)
	return &pair, err
}

func (p *preflight) checkPageCertificate(context.Context) error {
	if p.cfg.Page.Listen == "" {
		return nil
	}
	_, err := readPageCertificate(p.cfg.Page)
	return p.problem("page.cert", err,
		"page.cert and page.key must be a certificate and its key, as PEM; install them with: roundtable home put")
}

// listenPage returns the listener of page.listen, if that is set.
func (m *manager) listenPage(ctx context.Context) ([]net.Listener, error) {
	p := m.cfg.Page
	if p.Listen == "" {
		return nil, nil
	}
	if _, err := m.pageCertificate.load(p); err != nil {
		m.log.Error("the page cannot be served until page.cert and page.key are usable", logkey.Err, err)
	}
	listener, err := listen(ctx, "page.listen", p.Listen)
	if err != nil {
		return nil, err
	}
	conf := &tls.Config{MinVersion: tls.VersionTLS13, GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		pair, err := m.pageCertificate.load(p)
		if pair == nil {
			return nil, err
		}
		return pair, nil
	}}
	return []net.Listener{tls.NewListener(pace.Listener(listener), conf)}, nil
}

// pageURL returns the address at which a browser opens this member's page, without a warning if possible.
func (m *manager) pageURL() string {
	pair := m.pageCertificate.lastGood.Load()
	if pair == nil {
		return m.cfg.APIURL()
	}
	host := m.cfg.Manager.Advertise
	if pair.Leaf.VerifyHostname(host) != nil {
		i := slices.IndexFunc(pair.Leaf.DNSNames, func(name string) bool { return !strings.HasPrefix(name, "*") })
		if i < 0 {
			return m.cfg.APIURL()
		}
		host = pair.Leaf.DNSNames[i]
	}
	_, port, _ := net.SplitHostPort(m.cfg.Page.Listen) // it is valid
	return "https://" + net.JoinHostPort(host, port)
}
