package manager

import (
	"context"
	"crypto/tls"
	"errors"
	"time"

	"roundtable/config"
	"roundtable/internal/security"
	"roundtable/internal/textfile"
	"roundtable/node/local"
)

const installKeyAdvice = "install the private key with roundtable home put FILE"

func (p *preflight) checkSigner(context.Context) error {
	c := p.cfg
	if !c.MaySign() {
		return nil
	}
	if c.Signer.Kind == "keosd" {
		return p.problem("signer.url", local.CheckSigner(c), "")
	}
	return p.problem("signer.key_file", local.CheckSigner(c), installKeyAdvice)
}

func (p *preflight) checkFinalizerKey(context.Context) error {
	_, err := local.OpenFinalizer(p.cfg.Finalizer, nil)
	return p.problem("finalizer.key_file", err, installKeyAdvice)
}

func (p *preflight) checkTLS(context.Context) error {
	c := p.cfg
	if c.Plain() {
		return nil
	}
	_, err := readGossipKeys(c)
	gossipErr := p.problem("tls.gossip_key", err, "copy it from another member")
	if owner := certificateOwner(c); owner != "" && owner != c.Manager.ID {
		return errors.Join(anotherMembersHome(c, owner), gossipErr)
	}
	_, err = security.Open(security.Config{Files: Files(c), Member: c.Manager.ID, Now: func() time.Time { return p.now }})
	return errors.Join(p.problem("tls", err, inspectCertificateAdvice), gossipErr)
}

// certificateOwner returns the member that the home's certificate is for; "" if it has no usable one.
func certificateOwner(c *config.Config) string {
	text, _ := textfile.ReadTidy(c.TLS.Cert) // security.Open reports an unusable file
	if certs, _ := security.ParseCertificates(text); len(certs) > 0 {
		return certs[0].Subject.CommonName
	}
	return ""
}

func (p *preflight) checkReaderCertificate(context.Context) error {
	r := p.cfg.Reader
	if r.Cert == "" {
		return nil
	}
	cert, certErr := textfile.ReadTidy(r.Cert)
	key, keyErr := textfile.ReadTidy(r.Key)
	err := errors.Join(certErr, keyErr)
	if err == nil {
		_, err = tls.X509KeyPair(cert, key)
	}
	return p.problem("reader.cert", err, "reader.cert and reader.key must be a certificate and its key, as PEM")
}
