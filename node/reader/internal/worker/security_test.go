package worker

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"
	"github.com/google/go-cmp/cmp"

	"roundtable/api/wire"
	"roundtable/fsm"
	"roundtable/internal/security"
	"roundtable/node/reader/internal/firehose"
)

func newCA(t testing.TB) *security.CA {
	ca, err := security.NewCA("test", time.Now())
	must(t, err)
	return ca
}

// issue writes a member's files into a home, or replaces them.
func issue(t testing.TB, ca *security.CA, home, id string) security.Files {
	files := security.InHome(t.TempDir())
	must(t, ca.Admit(files, id, nil, security.NewGossipKey(), time.Now()))
	target := security.InHome(home)
	must(t, os.MkdirAll(home+"/tls", 0o700))
	for from, to := range map[string]string{files.CA: target.CA, files.Cert: target.Cert, files.Key: target.Key} {
		must(t, os.Rename(from, to))
	}
	return target
}

func newSecureMember(t testing.TB, ca *security.CA, id string) *member {
	m := newMember(t, id)
	m.job.Identity, m.job.TLS, m.job.Open, m.job.TokensKnown = issue(t, ca, m.job.Dir, id), true, false, true
	return m
}

// trusting returns the TLS of a client without a certificate.
func trusting(ca *security.CA) *tls.Config {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca.Cert())
	return &tls.Config{RootCAs: roots}
}

// fetch returns the gRPC code of a request for block 2, or 0.
func fetch(t *testing.T, client *firehose.Client) connect.Code {
	if _, err := client.ByID(t.Context(), newChain().ID(2)); err != nil {
		return connect.CodeOf(err)
	}
	return 0
}

func TestGapIsFilledFromAnotherReader(t *testing.T) {
	t.Parallel()
	for name, configure := range map[string]func(t *testing.T, peer *Job){
		"the member's certificate": func(*testing.T, *Job) {},
		"no TLS for clients":       func(_ *testing.T, peer *Job) { peer.TLS = false },
		"another certificate for clients": func(t *testing.T, peer *Job) {
			public := issue(t, newCA(t), t.TempDir(), "public")
			peer.Cert, peer.Key = public.Cert, public.Key
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ca, chain := newCA(t), newChain()
			a, b := newSecureMember(t, ca, "a"), newSecureMember(t, ca, "b")
			configure(t, &b.job)
			b.piece(chain.Run(2, 320))
			a.piece(chain.Run(2, 50))
			a.piece(chain.Run(250, 320))
			complete, p := b.start(), a.start()
			complete.awaitHead(320)
			p.await("the gap", func(s wire.Reader) bool { return s.Head == 320 && len(s.Gaps) == 1 })

			a.job.Peers = map[string]string{"alias": complete.address()}
			p.send(a.job)
			s := p.await("the refusal", func(s wire.Reader) bool { return s.FillError != "" })
			if !strings.Contains(s.FillError, `the peer is "b", not "alias"`) {
				t.Errorf("got %q", s.FillError)
			}

			a.job.Peers["b"] = complete.address()
			p.send(a.job)
			uploaded := func(s wire.Reader) bool {
				return s.LastUploaded == 299 && s.Spool.Files == 0 && s.Gaps == nil && s.FillError == ""
			}
			p.await("the bundles", uploaded)
			complete.await("the bundles", uploaded)
			if diff := cmp.Diff(b.stored(), a.stored()); diff != "" || len(a.stored()) != 3 {
				t.Errorf("%d files: %s", len(a.stored()), diff)
			}
		})
	}
}

func TestTokensFollowTheJob(t *testing.T) {
	t.Parallel()
	for _, useTLS := range []bool{true, false} {
		ca := newCA(t)
		m := newSecureMember(t, ca, "a")
		secret, id, hash := security.NewToken()
		m.job.TLS, m.job.Tokens = useTLS, map[string]fsm.Token{id: {Hash: hash}}
		m.piece(newChain().Run(2, 10))
		p := m.start()
		p.awaitHead(10)
		var config *tls.Config
		if useTLS {
			config = trusting(ca)
			if fetch(t, p.client(firehose.ClientConfig{Token: secret})) == 0 {
				t.Error("it serves a client without TLS")
			}
		}
		if code := fetch(t, p.client(firehose.ClientConfig{TLS: config})); code != connect.CodeUnauthenticated {
			t.Errorf("without a token: %v", code)
		}

		var end error
		m.job.Tokens = nil
		client := p.client(firehose.ClientConfig{TLS: config, Token: secret})
		for _, end = range client.Stream(t.Context(), firehose.Request{Start: 10}) {
			p.send(m.job)
		}
		if p.stop(); connect.CodeOf(end) != connect.CodeUnauthenticated || p.status.Load().Counters.SentBlocks != 1 {
			t.Errorf("the stream of a revoked token: %v, %+v", end, p.status.Load().Counters)
		}
		if strings.Contains(p.stderr.String(), secret) {
			t.Error("the log has the token")
		}
	}
}

func TestRenewedCertificatesAreUsed(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for several reloads")
	}
	t.Parallel()
	for _, public := range []bool{false, true} {
		first, second := newCA(t), newCA(t)
		m := newSecureMember(t, first, "a")
		home := m.job.Dir
		if public {
			home = t.TempDir()
			files := security.InHome(home)
			m.job.Cert, m.job.Key = files.Cert, files.Key
		}
		p := m.start()
		if public {
			p.await("the missing file", func(s wire.Reader) bool { return strings.Contains(s.ListenError, "cert.pem") })
			issue(t, first, home, "a")
		}
		address := p.address()
		trusted := func(ca *security.CA) bool {
			conn, err := tls.Dial("tcp", address, trusting(ca))
			return err == nil && conn.Close() == nil
		}

		must(t, os.WriteFile(security.InHome(home).Cert, []byte("half written"), 0o600))
		for range 2 * reloadInterval / reportInterval {
			if !trusted(first) {
				t.Fatal("it has dropped the last good certificate")
			}
			_, reported := p.status.Watch()
			<-reported
		}
		issue(t, second, home, "a")
		p.await("the new certificate", func(wire.Reader) bool { return trusted(second) })
	}
}

func TestAuthorize(t *testing.T) {
	now := time.Now()
	good, goodID, goodHash := security.NewToken()
	expired, expiredID, expiredHash := security.NewToken()
	forged, forgedID, _ := security.NewToken()
	unknown, _, _ := security.NewToken()
	job := Job{
		Tokens: map[string]fsm.Token{
			goodID: {Hash: goodHash}, expiredID: {Hash: expiredHash, Expires: now.UnixMilli()}, forgedID: {Hash: goodHash},
		},
		TokensKnown: true, Removed: []string{"removed"}, Admitted: map[string]int64{"replaced": now.UnixMilli()},
	}
	of := func(member string, left time.Duration) *x509.Certificate {
		c := &x509.Certificate{NotBefore: now.AddDate(0, -1, 0), NotAfter: now.Add(left)}
		c.Subject.CommonName = member
		return c
	}
	for _, c := range []struct {
		client firehose.Credentials
		want   string
	}{
		{firehose.Credentials{Token: good}, ""},
		{firehose.Credentials{Certificate: of("b", time.Hour)}, ""},
		{firehose.Credentials{}, "has no token"},
		{firehose.Credentials{Token: "password"}, "not a Roundtable token"},
		{firehose.Credentials{Token: expired}, "expired"},
		{firehose.Credentials{Token: forged}, "unknown or revoked"},
		{firehose.Credentials{Token: unknown, Certificate: of("b", time.Hour)}, "unknown or revoked"},
		{firehose.Credentials{Certificate: of("b", -time.Hour)}, "expired"},
		{firehose.Credentials{Certificate: of("removed", time.Hour)}, "was removed"},
		{firehose.Credentials{Certificate: of("replaced", time.Hour)}, "another machine"},
	} {
		err := authorize(&job, c.client, now)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want %q", err, c.want)
		}
	}
	if err := authorize(&Job{}, firehose.Credentials{Token: good}, now); !errors.Is(err, firehose.ErrNotReady) {
		t.Errorf("before the tokens are known: %v", err)
	}
}
