package firehose

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"connectrpc.com/connect"
	"connectrpc.com/grpchealth"
	"google.golang.org/protobuf/types/known/emptypb"

	"roundtable/internal/security"
	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/pb/firehose"
	"roundtable/node/reader/internal/readertest"
)

func tokenOrMember(c Credentials) error {
	switch {
	case c.Token == "good", c.Token == "" && c.Certificate != nil:
		return nil
	case c.Token == "early":
		return ErrNotReady
	}
	return errors.New("not accepted")
}

func TestEveryMethodButHealthNeedsCredentials(t *testing.T) {
	r := serve(t, Config{Source: newMemory(), Authorize: tokenOrMember})
	for path := range r.routes {
		if !strings.Contains(path, grpchealth.HealthV1ServiceName) {
			_, err := unary[emptypb.Empty](t.Context(), r.Client, path, &emptypb.Empty{})
			wantError(t, err, connect.CodeUnauthenticated, "roundtable token create")
		}
	}
	if _, err := unary[emptypb.Empty](t.Context(), r.Client, healthCheckPath, &emptypb.Empty{}); err != nil {
		t.Errorf("health: %v", err)
	}
	if got := r.Status().Refused[ReasonCredentials]; got != 6 {
		t.Errorf("counted %d refusals, want 6", got)
	}
}

func TestTokenHeaders(t *testing.T) {
	r := serve(t, Config{Source: newMemory(newChain("main", 5, 0)[2:]...), Authorize: tokenOrMember})
	info := connect.NewClient[pbfirehose.InfoRequest, pbfirehose.InfoResponse](
		authClient{r.Client}, r.url+infoPath, connect.WithGRPC())
	for header, want := range map[string]string{
		"authorization: Bearer good": "",
		"authorization: bearer good": "",
		"x-api-key: good":            "",
		"authorization: Basic good":  "unauthenticated",
		"authorization: good":        "unauthenticated",
		"x-api-key: bad":             "unauthenticated",
		"x-api-key: early":           "unavailable",
	} {
		req := connect.NewRequest(&pbfirehose.InfoRequest{})
		name, value, _ := strings.Cut(header, ": ")
		req.Header().Set(name, value)
		var got string
		if _, err := info.CallUnary(t.Context(), req); err != nil {
			got = connect.CodeOf(err).String()
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", header, got, want)
		}
	}
}

func TestRevokedOrExpiredTokenEndsItsStreams(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var revoked atomic.Bool
		expiry := time.Now().Add(time.Hour)
		c := newChain("main", 4, 0)
		m := newMemory(c[2])
		r := serveInBubble(t, Config{Source: m, Authorize: func(c Credentials) error {
			if c.Token == "revoked" && revoked.Load() || c.Token == "expires" && time.Now().After(expiry) {
				return errors.New("no longer valid")
			}
			return nil
		}})
		stream := func(token string) *watcher {
			w := watch(t, r.client(t, func(c *ClientConfig) { c.Token = token }), Request{})
			w.expect("+2")
			return w
		}
		first, second, third := stream("revoked"), stream("expires"), stream("stays")
		revoked.Store(true)
		r.Reauthorize()
		m.add(c[3])
		first.expect("unauthenticated")
		second.expect("+3")
		time.Sleep(time.Hour + recheckInterval + time.Second)
		m.add(c[4])
		second.expect("unauthenticated")
		third.expect("+3 +4")
		if got := r.Status().Refused[ReasonRevoked]; got != 2 {
			t.Errorf("counted %d revocations, want 2", got)
		}
	})
}

// member returns the certificates of the only member of a new cluster.
func member(t testing.TB) (*security.CertManager, security.Files) {
	t.Helper()
	ca, err := security.NewCA("test", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	files := security.InHome(t.TempDir())
	if err := ca.Admit(files, "m1", []string{"127.0.0.1"}, security.NewGossipKey(), time.Now()); err != nil {
		t.Fatal(err)
	}
	certs, err := security.Open(security.Config{Files: files, Member: "m1"})
	if err != nil {
		t.Fatal(err)
	}
	return certs, files
}

func TestTLS(t *testing.T) {
	ours, files := member(t)
	theirs, _ := member(t)
	c := newChain("main", 5, 0)
	r := serve(t, Config{Source: newMemory(c[2:]...), TLS: ours.API(func(string) {}), Authorize: tokenOrMember})
	fetch := func(config *tls.Config, token string) error {
		_, err := r.client(t, func(c *ClientConfig) { c.TLS, c.Token = config, token }).ByID(t.Context(), c[3].ID)
		return err
	}
	anonymous := &tls.Config{RootCAs: x509.NewCertPool()}
	anonymous.RootCAs.AppendCertsFromPEM(readertest.Read(t, files.CA))
	foreign := anonymous.Clone()
	foreign.GetClientCertificate = theirs.Client("").GetClientCertificate

	if err := errors.Join(fetch(ours.Client("m1"), ""), fetch(anonymous, "good")); err != nil {
		t.Error(err)
	}
	wantError(t, fetch(anonymous, ""), connect.CodeUnauthenticated, "not accepted")
	if fetch(foreign, "") == nil {
		t.Error("a member of another cluster was admitted")
	}
	if fetch(nil, "good") == nil {
		t.Error("the TLS port served plaintext")
	}
}

func TestOtherProtocolsGetAHint(t *testing.T) {
	r := serve(t, Config{Source: newMemory()})
	http1 := &http.Transport{DisableKeepAlives: true}
	for _, transport := range []http.RoundTripper{http1, r.transport} {
		res, err := (&http.Client{Transport: transport}).Post(r.url+infoPath, "application/json", strings.NewReader("{}"))
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(res.Body)
		res.Body.Close()
		if err != nil || res.StatusCode != http.StatusUnsupportedMediaType || !strings.Contains(string(body), "grpcurl") {
			t.Errorf("%s: got %s, %q, %v", res.Proto, res.Status, body, err)
		}
	}
}

func TestHealthOverHTTP(t *testing.T) {
	for want, source := range map[int]block.Source{
		http.StatusOK: newMemory(newChain("main", 5, 0)[2:]...), http.StatusServiceUnavailable: newMemory(),
	} {
		r := serve(t, Config{Source: source, Authorize: tokenOrMember})
		res, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Get(r.url + "/healthz")
		if err != nil {
			t.Fatal(err)
		}
		if res.Body.Close(); res.StatusCode != want {
			t.Errorf("got status %d, want %d", res.StatusCode, want)
		}
	}
}
