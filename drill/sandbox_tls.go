package drill

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"time"

	"roundtable/api/client"
	"roundtable/fsm"
	"roundtable/internal/security"
	"roundtable/manager"
)

// errSandboxOnly is returned for faults that a manager only accepts in sandbox mode.
var errSandboxOnly = errors.New("drill: a cluster with TLS (--tls) is not a sandbox, " +
	"so the drill cannot stall its disks or hold its steps")

// tlsCredentials holds the credentials of a cluster with TLS.
type tlsCredentials struct {
	ca     *security.CA
	tokens map[string]string // token strings by role
}

// caAge makes the CA older than the members' certificates, as in a real cluster.
const caAge = 24 * time.Hour

// setUpSecurity creates the cluster's CA and every member's certificate, and saves the initial tokens on the founder.
func (s *Sandbox) setUpSecurity() error {
	if !s.opts.Secure {
		return nil
	}
	now := time.Now()
	ca, gossip, err := security.Found(security.InHome(s.Members[0].Home), "sandbox", now.Add(-caAge))
	if err != nil {
		return fmt.Errorf("drill: %w", err)
	}
	s.secure = &tlsCredentials{ca: ca, tokens: map[string]string{}}
	for _, m := range s.Managers() {
		m.API = "https://" + m.apiBind()
		if err := ca.Admit(m.Files(), m.ID, []string{m.host, m.proxyHost}, gossip, now); err != nil {
			return fmt.Errorf("drill: %w", err)
		}
	}
	var first []fsm.Token
	for _, role := range []string{fsm.RoleRead, fsm.RoleOperate, fsm.RoleAdmin} {
		text, id, hash := security.NewToken()
		s.secure.tokens[role] = text
		first = append(first, fsm.Token{ID: id, Name: role, Role: role, Hash: hash})
	}
	s.http = s.client()
	return manager.KeepTokens(s.Members[0].Home, first)
}

// Files returns the paths of a member's certificates in a cluster with TLS.
func (m *Member) Files() security.Files { return security.InHome(m.Home) }

// CA returns the cluster's CA, or nil without TLS.
func (s *Sandbox) CA() *security.CA {
	if s.secure == nil {
		return nil
	}
	return s.secure.ca
}

// Token returns the initial token of a role, or "" without TLS.
func (s *Sandbox) Token(role string) string {
	if s.secure == nil {
		return ""
	}
	return s.secure.tokens[role]
}

// Client returns an operator's client for the member's API and node. With TLS it trusts the cluster's CA, and adds an
// admin token to requests that have none.
func (m *Member) Client() *http.Client { return m.client }

// APIClient returns a client for this member's API only, without retries (client.Config.Direct). It has Client's
// credentials and timeout. It panics if API has been set to an invalid URL.
func (m *Member) APIClient() *client.Client {
	c, err := client.New(client.Config{
		Servers: []string{m.API}, Transport: m.client.Transport, Timeout: m.client.Timeout, Direct: true,
	})
	if err != nil {
		panic(fmt.Sprintf("drill: the API of %s: %v", m.ID, err))
	}
	return c
}

// credentials adds the CA and the admin token to a transport, if the cluster has TLS.
func (s *Sandbox) credentials(t *http.Transport) http.RoundTripper {
	if s.secure == nil {
		return t
	}
	return s.withToken(s.secure.tokens[fsm.RoleAdmin], t)
}

// withToken makes a transport trust the cluster's CA, and send a token. The sandbox must have TLS.
func (s *Sandbox) withToken(token string, t *http.Transport) http.RoundTripper {
	t.TLSClientConfig = &tls.Config{RootCAs: x509.NewCertPool(), MinVersion: tls.VersionTLS13}
	t.TLSClientConfig.RootCAs.AppendCertsFromPEM(s.secure.ca.Cert())
	return tokenTransport{token, t}
}

// tokenTransport adds a token to HTTPS requests, which go only to the managers.
type tokenTransport struct {
	token string
	*http.Transport
}

// RoundTrip implements http.RoundTripper.
func (w tokenTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Scheme == "https" && r.Header.Get("Authorization") == "" {
		r = r.Clone(r.Context())
		r.Header.Set("Authorization", "Bearer "+w.token)
	}
	return w.Transport.RoundTrip(r)
}
