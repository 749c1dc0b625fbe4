package main

import (
	"crypto/tls"
	"encoding/json"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
	"roundtable/internal/security"
)

// caRotation is a founder m1, which signs certificates at url, and a member m2.
type caRotation struct {
	t      *testing.T
	m1, m2 string // homes
	url    string
}

func newCARotation(t *testing.T, secondCopy bool) caRotation {
	dir := filepath.Join(t.TempDir(), "homes")
	mustRun(t, "init", "--dir", dir, "--members", "m1=h1,m2=h2", "--witnesses", "m1,m2", "--cluster", "prod", "--producers", "bp")
	r := caRotation{t: t, m1: filepath.Join(dir, "m1"), m2: filepath.Join(dir, "m2")}
	if secondCopy {
		writeFile(t, security.InHome(r.m2).CAKey, readFile(t, security.InHome(r.m1).CAKey))
	}
	founder := r.open(r.m1)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		var body wire.CertificateRequest
		_ = json.NewDecoder(req.Body).Decode(&body) // Sign refuses an empty request
		issued, err := founder.Sign([]byte(body.CSR), security.Peer(req.TLS))
		if err != nil {
			t.Error(err)
		}
		_ = json.NewEncoder(w).Encode(wire.Certificate{Certificate: string(issued.Cert), CA: string(issued.CA)})
	}))
	server.TLS = &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if err := founder.Reload(); err != nil {
			return nil, err
		}
		return founder.API(func(string) {}).GetConfigForClient(hello)
	}}
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	t.Cleanup(server.Close)
	r.url = server.URL
	return r
}

func (r caRotation) open(home string) *security.CertManager {
	r.t.Helper()
	now := func() time.Time { return testNow }
	certs, err := security.Open(security.Config{Files: security.InHome(home), Member: filepath.Base(home), Now: now})
	must(r.t, err)
	return certs
}

// run runs a certificate command that must succeed, and returns its output.
func (r caRotation) run(home string, args ...string) string {
	r.t.Helper()
	code, out, errs := command(append(append([]string{"certificate"}, args...), "--home", home)...)
	if code != exit.OK {
		r.t.Fatalf("%v on %s: got exit code %d: %s", args, filepath.Base(home), code, errs)
	}
	return out
}

// refuses checks that a certificate command fails with a text, and changes no file.
func (r caRotation) refuses(home, want string, args ...string) {
	r.t.Helper()
	f := security.InHome(home)
	contents := func() string { return readFile(r.t, f.CA) + readFile(r.t, f.Cert) + readFile(r.t, f.Key) }
	before := contents()
	code, _, errs := command(append(append([]string{"certificate"}, args...), "--home", home)...)
	if code == exit.OK || !strings.Contains(strings.Join(strings.Fields(errs), " "), want) {
		r.t.Errorf("%v: got exit code %d and %q, want a failure with %q", args, code, errs, want)
	}
	if contents() != before {
		r.t.Errorf("%v has changed a file", args)
	}
}

// switchCA takes the manual's steps up to the founder's own renewal.
func (r caRotation) switchCA() {
	r.t.Helper()
	r.run(r.m1, "ca", "new")
	r.run(r.m2, "renew", "--server", r.url)
	r.run(r.m1, "ca", "use")
	r.run(r.m1, "renew")
}

func (r caRotation) checkOnlyNewCA() {
	r.t.Helper()
	want := r.open(r.m1).Status().Issuer
	if got := r.open(r.m2).Status(); got.Issuer != want || len(got.CAs) != 1 {
		r.t.Errorf("got issuer %s and the CAs %v, want only %s", got.Issuer, got.CAs, want)
	}
}

func TestReplacingTheCAWithASecondCopyOfItsKey(t *testing.T) {
	r := newCARotation(t, true)
	r.switchCA()
	r.run(r.m2, "renew", "--server", r.url)
	r.refuses(r.m2, "belongs to a replaced CA", "renew")
	if out := r.run(r.m2, "show"); strings.Contains(out, "key on this host") {
		t.Errorf("got %q, want the old key not to count", out)
	}
	r.run(r.m1, "ca", "forget")
	if out := r.run(r.m2, "ca", "forget"); !strings.Contains(out, security.InHome(r.m2).CAKey) {
		t.Errorf("got %q, want the path of the old key", out)
	}
	r.checkOnlyNewCA()
	r.refuses(r.m2, "belongs to a replaced CA", "renew")

	writeFile(t, security.InHome(r.m2).CAKey, readFile(t, security.InHome(r.m1).CAKey))
	r.run(r.m2, "renew")
	r.checkOnlyNewCA()
}

func TestForgetKeepsTheNewCAOfAMemberThatWasNotRenewed(t *testing.T) {
	for name, secondCopy := range map[string]bool{"without the key": false, "with the old key": true} {
		t.Run(name, func(t *testing.T) {
			r := newCARotation(t, secondCopy)
			r.switchCA()
			r.refuses(r.m2, "renew it first", "ca", "forget")
		})
	}
}

func TestARenewalDoesNotBringAForgottenCABack(t *testing.T) {
	r := newCARotation(t, false)
	r.switchCA()
	r.run(r.m2, "renew", "--server", r.url)
	r.run(r.m2, "ca", "forget")
	r.run(r.m2, "renew", "--server", r.url) // the founder still trusts both
	r.checkOnlyNewCA()
}

func TestAMemberThatMissedTheNewCAIsToldHowToGetIt(t *testing.T) {
	r := newCARotation(t, false)
	r.run(r.m1, "ca", "new")
	r.run(r.m1, "ca", "use")
	r.refuses(r.m2, "copy its tls/ca.pem", "renew", "--server", r.url)
	r.run(r.m1, "renew")
	r.refuses(r.m2, "copy its tls/ca.pem", "renew", "--server", r.url)

	writeFile(t, security.InHome(r.m2).CA, readFile(t, security.InHome(r.m1).CA))
	r.run(r.m2, "renew", "--server", r.url)
	r.run(r.m2, "ca", "forget")
	r.checkOnlyNewCA()
}

func TestAMemberThatWasLeftOutOfTheNewCAReturnsWithItsKey(t *testing.T) {
	for name, secondCopy := range map[string]bool{"without the key": false, "with the old key": true} {
		t.Run(name, func(t *testing.T) {
			r := newCARotation(t, secondCopy)
			r.run(r.m1, "ca", "new")
			r.run(r.m1, "ca", "use")
			r.run(r.m1, "renew")
			if out := r.run(r.m1, "ca", "forget"); !strings.Contains(out, "cut off") {
				t.Errorf("got %q, want a warning about members that were not renewed", out)
			}
			founder, late := security.InHome(r.m1), security.InHome(r.m2)
			writeFile(t, late.CA, readFile(t, founder.CA))
			r.refuses(r.m2, "install the current CA's key", "renew", "--server", r.url)
			r.refuses(r.m2, "install the current CA's key", "renew")

			writeFile(t, late.CAKey, readFile(t, founder.CAKey))
			r.run(r.m2, "renew")
			r.checkOnlyNewCA()
		})
	}
}

func TestCertificateCommandsCheckTheirInputFirst(t *testing.T) {
	r := newCARotation(t, true)
	r.refuses(r.m1, "certificate ca new", "ca", "use")
	for _, server := range []string{"h1:9080", "http://127.0.0.1:9080"} {
		r.refuses(r.m2, "https URL", "renew", "--server", server)
	}
	writeFile(t, security.InHome(r.m2).CA, "an error page\n")
	r.refuses(r.m2, "contains no certificate", "ca", "new")
}
