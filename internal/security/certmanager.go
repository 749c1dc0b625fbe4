package security

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"roundtable/internal/memo"
	"roundtable/internal/textfile"
)

// Config configures a CertManager.
type Config struct {
	Files
	Member string   // this member's id
	Hosts  []string // this member's names and addresses; a certificate that lacks one is renewed immediately
	Renew  bool     // renew automatically; if false, only reload changed files
	// Ask has another member sign a certificate request when this member lacks the CA's key. It is nil if there are no
	// other members.
	Ask func(ctx context.Context, request []byte) (Issued, error)
	Now func() time.Time
	Log *slog.Logger
}

// CertManager maintains a running manager's certificate and its trusted CAs. It reloads files that change, and renews
// the certificate before it expires. Both take effect with the next handshake and do not affect existing streams.
// Create it with Open and call Run. It is safe for concurrent use.
type CertManager struct {
	cfg          Config
	log          *slog.Logger
	loaded       atomic.Pointer[credentials]
	info         memo.Value[*credentials, Info] // of loaded; it takes a check of the signature
	hosts        atomic.Pointer[[]string]       // the certificate's hosts
	hostsChanged chan struct{}                  // signaled by SetHosts
	admittedAt   atomic.Pointer[func(member string) int64]
	jitter       float64 // 0..1: keeps members that were created together from renewing together

	mu      sync.Mutex
	refused map[string]uint64 // handshakes that raft's listener refused, by reason
	problem string            // the current problem with the files or the renewal
	renewed uint64
}

// Open loads the files. A certificate that has expired or is not valid yet is not an error, because it can be renewed.
// A certificate of another member, or from another cluster's CA, is an error.
func Open(cfg Config) (*CertManager, error) {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	k := &CertManager{cfg: cfg, log: cfg.Log, jitter: rand.Float64(), hostsChanged: make(chan struct{}, 1),
		refused: map[string]uint64{}}
	k.hosts.Store(&cfg.Hosts)
	for _, reason := range Reasons {
		k.refused[reason] = 0
	}
	m, err := cfg.read()
	if err != nil {
		return nil, err
	}
	k.loaded.Store(m)
	now := cfg.Now()
	err = m.check(cfg.Member, now)
	switch {
	case err == nil:
	case now.After(m.leaf().NotAfter) && m.leaf().Subject.CommonName == cfg.Member:
		k.reportProblem("the certificate has expired", err)
	case now.Before(m.leaf().NotBefore) && m.check(cfg.Member, m.leaf().NotBefore) == nil:
		k.reportProblem(notValidYet, err)
	default:
		return nil, err
	}
	return k, nil
}

// Server returns the TLS configuration for incoming streams. The client must present a certificate from the cluster's
// CA.
func (k *CertManager) Server() *tls.Config { return k.server(true, k.countRefusal) }

// API is like Server, but a client certificate is optional, because the API also accepts tokens. If one is presented,
// it must be from the cluster's CA, and Peer returns its member's ID. refused is called for each refused handshake.
func (k *CertManager) API(refused func(reason string)) *tls.Config { return k.server(false, refused) }

func (k *CertManager) server(certRequired bool, refused func(reason string)) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, SessionTicketsDisabled: true,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
			m := k.loaded.Load()
			return &tls.Config{
				MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{m.pair}, Time: k.cfg.Now,
				ClientAuth: tls.RequestClientCert, ClientCAs: m.pool, // enforced in VerifyConnection, to count refusals
				SessionTicketsDisabled: true, // a resumed session would rely on the CAs trusted at its first handshake
				VerifyConnection:       func(s tls.ConnectionState) error { return k.admit(s, certRequired, refused) },
			}, nil
		},
	}
}

// Client returns the TLS configuration for dialing the given member, or any member of this cluster if member is empty.
// Host names are not checked: members are identified by ID, and their addresses change.
func (k *CertManager) Client(member string) *tls.Config {
	m := k.loaded.Load()
	return &tls.Config{
		MinVersion: tls.VersionTLS13, Time: k.cfg.Now,
		// Send our certificate regardless of which CAs the server requests, so that a server of another cluster says
		// in its TLS alert why it refuses us.
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return k.clientPair(m), nil
		},
		InsecureSkipVerify: true, // VerifyConnection checks the member's ID instead
		VerifyConnection: func(s tls.ConnectionState) error {
			err := verifyServer(s, member, m.pool, k.cfg.Now())
			if err == nil && Predates(s.PeerCertificates[0], k.admitted(Peer(&s))) {
				err = errPredecessor
			}
			return err
		},
	}
}

// Sign signs a member's certificate request with the CA's key, or returns ErrNoCA. The key is read on each call and not
// kept in memory. The caller must have verified that the request comes from that member.
func (k *CertManager) Sign(request []byte, member string) (Issued, error) {
	ca, bundle, err := k.cfg.ca() // reread the files, so that recent changes apply immediately
	if err != nil {
		return Issued{}, err
	}
	chain, err := ca.Sign(request, member, MemberLife, k.cfg.Now())
	if err != nil {
		return Issued{}, err
	}
	return Issued{Cert: chain, CA: bundle}, nil
}

// CAs returns the fingerprints of the trusted CAs.
func (k *CertManager) CAs() []string {
	var list []string
	for _, c := range k.loaded.Load().cas {
		list = append(list, Fingerprint(c))
	}
	return list
}

// Status is the state of a member's certificate.
type Status struct {
	Info
	Renewed uint64 // renewals by this process
	Problem string // empty if there is none
}

// Status returns the certificate's state, for metrics and alarms.
func (k *CertManager) Status() Status {
	m := k.loaded.Load()
	info, _ := k.info.Get(m, func(func(string)) (Info, error) { return m.info(), nil })
	k.mu.Lock()
	defer k.mu.Unlock()
	return Status{Info: info, Renewed: k.renewed, Problem: k.problem}
}

// Refused returns the number of handshakes that raft's listener refused, by reason.
func (k *CertManager) Refused() map[string]uint64 {
	k.mu.Lock()
	defer k.mu.Unlock()
	return maps.Clone(k.refused)
}

// reportProblem records a problem, and logs it unless it is a repeat.
func (k *CertManager) reportProblem(what string, err error) {
	k.mu.Lock()
	text := fmt.Sprintf("%s: %v", what, err)
	repeated := k.problem == text
	k.problem = text
	k.mu.Unlock()
	if !repeated {
		k.log.Warn("tls: "+what, "err", err, "hint", "see: roundtable certificate show")
	}
}

func (k *CertManager) clearProblem() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.problem = ""
}

// Reload reads the files again. On an error, the previous certificates stay in use.
func (k *CertManager) Reload() error {
	before := k.loaded.Load()
	m, err := k.cfg.read()
	if err != nil {
		return err
	}
	if m.same(before) {
		return nil
	}
	if err := m.check(k.cfg.Member, k.cfg.Now()); err != nil {
		return fmt.Errorf("the changed certificate files were rejected: %w", err)
	}
	k.loaded.Store(m)
	k.log.Info("tls: certificates read", "serial", m.info().Serial, "until", m.leaf().NotAfter.UTC().Format(time.RFC3339), "cas", len(m.cas))
	return nil
}

// Renew obtains and installs a new certificate.
func (k *CertManager) Renew(ctx context.Context) error {
	unlock, err := k.cfg.lock()
	if err != nil {
		return err
	}
	defer unlock()
	_ = k.Reload() // the bundle may have just changed; files that cannot be used are about to be replaced
	key, request, err := NewRequest(k.cfg.Member, *k.hosts.Load())
	if err != nil {
		return err
	}
	issued, err := k.Sign(request, k.cfg.Member)
	asks := errors.Is(err, ErrNoCA) && k.cfg.Ask != nil
	if asks {
		issued, err = k.cfg.Ask(ctx, request)
	}
	if err != nil {
		return err
	}
	if issued, err = k.accept(key, issued); err != nil {
		return err
	}
	if asks {
		if err := k.keepPrevious(); err != nil {
			return err
		}
	}
	if err := k.cfg.install(key, issued); err != nil {
		return err
	}
	if err := k.Reload(); err != nil {
		return err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.renewed++
	return nil
}

// accept validates an issued certificate before any file is replaced. It adds the CAs that are newer than
// the issuer, and never removes one: the operator removes an old CA from the file once every member has a certificate
// from the new one. A member that still trusts the old CA must not bring it back.
func (k *CertManager) accept(key []byte, issued Issued) (Issued, error) {
	before := k.loaded.Load()
	pair, err := tls.X509KeyPair(issued.Cert, key)
	if err != nil {
		return issued, fmt.Errorf("security: the issued certificate: %w", err)
	}
	m := &credentials{pair: pair, cas: before.cas, pool: before.pool}
	if err := m.check(k.cfg.Member, k.cfg.Now()); err != nil {
		return issued, err
	}
	if k.predatesAdmission(m.leaf(), k.cfg.Now()) {
		return issued, errIssuerBehind
	}
	bundle := slices.Clone(before.text[0])
	known := k.CAs()
	if len(issued.CA) > 0 {
		cas, err := ParseCertificates(issued.CA)
		if err != nil {
			return issued, fmt.Errorf("security: the issued CA bundle: %w", err)
		}
		for _, c := range successors(cas, m.leaf()) {
			if !slices.Contains(known, Fingerprint(c)) {
				bundle = textfile.Append(bundle, certPEM(c.Raw))
			}
		}
	}
	issued.CA = nil
	if len(bundle) > len(before.text[0]) {
		issued.CA = bundle
	}
	return issued, nil
}
