package security

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"time"
)

// Reasons for refusing a peer's certificate.
const (
	ReasonNone    = "no_certificate"
	ReasonForeign = "foreign_certificate" // not from one of this cluster's CAs
	ReasonExpired = "expired_certificate"
	// ReasonPredecessor means that the certificate belongs to a machine that previously had the member's ID.
	ReasonPredecessor = "predecessor_certificate"
	ReasonOther       = "bad_certificate"
)

// Reasons lists all reasons.
var Reasons = []string{ReasonNone, ReasonForeign, ReasonExpired, ReasonPredecessor, ReasonOther}

var errNoCertificate = errors.New("security: the peer presented no certificate")

func (k *CertManager) admit(s tls.ConnectionState, certRequired bool, refused func(reason string)) error {
	var err error
	switch {
	case len(s.PeerCertificates) > 0:
		err = verify(s.PeerCertificates, k.loaded.Load().pool, x509.ExtKeyUsageClientAuth, k.cfg.Now())
		if err == nil && Predates(s.PeerCertificates[0], k.admitted(Peer(&s))) {
			err = errPredecessor
		}
	case certRequired:
		err = errNoCertificate
	}
	if err != nil {
		refused(reason(err))
	}
	return err
}

func (k *CertManager) countRefusal(reason string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.refused[reason]++
}

func reason(err error) string {
	var foreign x509.UnknownAuthorityError
	var invalid x509.CertificateInvalidError
	switch {
	case errors.Is(err, errNoCertificate):
		return ReasonNone
	case errors.Is(err, errPredecessor):
		return ReasonPredecessor
	case errors.As(err, &foreign):
		return ReasonForeign
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		return ReasonExpired
	}
	return ReasonOther
}

// Peer returns the member at the other end of a connection that was verified with a CertManager's configuration. It is
// empty if the peer presented no certificate, or the connection has no TLS.
func Peer(s *tls.ConnectionState) string {
	if s == nil || len(s.PeerCertificates) == 0 {
		return ""
	}
	return s.PeerCertificates[0].Subject.CommonName
}

var errPredecessor = errors.New("security: the certificate is older than its member: another machine had the id before")

// Know sets the function that looks up when a member was admitted by its latest invite (Unix ms). The function returns
// 0 for a member that joined without an invite.
func (k *CertManager) Know(admitted func(member string) int64) { k.admittedAt.Store(&admitted) }

func (k *CertManager) admitted(member string) int64 {
	if f := k.admittedAt.Load(); f != nil {
		return (*f)(member)
	}
	return 0
}

// Predates reports whether a certificate was issued before its member was admitted, and so belongs to a machine that
// previously had the member's ID. admitted is in Unix ms, or 0 if the member joined without an invite.
func Predates(c *x509.Certificate, admitted int64) bool {
	return admitted != 0 && c.NotBefore.Add(backdateMargin+maxClockSkew).Before(time.UnixMilli(admitted))
}

// verifyServer verifies a server's chain, and that the server is the intended member. Only the common name is compared,
// because members choose the hosts in their own certificates.
func verifyServer(s tls.ConnectionState, member string, pool *x509.CertPool, now time.Time) error {
	if len(s.PeerCertificates) == 0 {
		return errNoCertificate
	}
	if err := verify(s.PeerCertificates, pool, x509.ExtKeyUsageServerAuth, now); err != nil {
		return err
	}
	if actual := Peer(&s); member != "" && actual != member {
		return fmt.Errorf("security: the peer is %q, not %q", actual, member)
	}
	return nil
}

// dialTimeout limits dialing a member's API, including the handshake.
const dialTimeout = 3 * time.Second

// Transport returns a transport that calls other members' APIs as this member. memberAt returns the member at an
// address (host:port); other addresses are not dialed. Each request uses a new connection: requests are rare, and an
// idle connection may be dead.
func (k *CertManager) Transport(memberAt func(address string) (member string, ok bool)) *http.Transport {
	return &http.Transport{
		DisableKeepAlives: true,
		DialTLSContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			member, ok := memberAt(address)
			if !ok {
				return nil, fmt.Errorf("security: no member is at %s", address)
			}
			return (&tls.Dialer{NetDialer: &net.Dialer{Timeout: dialTimeout}, Config: k.Client(member)}).DialContext(ctx,
				network, address)
		},
	}
}

// Introduction returns the TLS configuration for a machine that has not joined the cluster yet. It trusts certificates
// from a CA with one of these fingerprints, which is why servers send their CA's certificate.
func Introduction(cas []string, now func() time.Time) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, Time: now,
		InsecureSkipVerify: true, // VerifyConnection checks the fingerprint instead
		VerifyConnection: func(s tls.ConnectionState) error {
			pool := x509.NewCertPool()
			for _, c := range s.PeerCertificates {
				if c.IsCA && slices.Contains(cas, Fingerprint(c)) {
					pool.AddCert(c)
				}
			}
			err := verifyServer(s, "", pool, now())
			if err != nil && reason(err) != ReasonExpired { // a wrong clock says nothing about the server
				return fmt.Errorf("security: the server does not belong to the cluster of this join string: %w", err)
			}
			return err
		},
	}
}
