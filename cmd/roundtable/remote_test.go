package main

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"io"
	"log"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
	"roundtable/internal/security"
)

// TestNextServer: a server that is down and one without a leader are skipped.
func TestNextServer(t *testing.T) {
	noLeaks(t)
	cut, good := newFakeAPI(t), newFakeAPI(t)
	cut.answer("POST /cluster/handoff", http.StatusServiceUnavailable, `{"error":{"code":"no_leader","message":"no leader"}}`)
	good.answer("POST /cluster/handoff", http.StatusAccepted, wire.Started{Operation: "7"})
	code, out, errs := command("handoff", "--server", "127.0.0.1:1,"+cut.URL, "--server", good.URL)
	if code != exit.OK || !strings.Contains(out, "operation 7") {
		t.Fatalf("exit %d: %s%s", code, out, errs)
	}

	if code, _, errs = command("handoff", "--server", "127.0.0.1:1,"+cut.URL); code != exit.Failed ||
		!strings.Contains(errs, "no leader [no_leader]") {
		t.Errorf("exit %d: %s", code, errs)
	}
}

// TestFrozenServers: an unresponsive server delays a command briefly if another responds, and for a bounded time if
// none does.
func TestFrozenServers(t *testing.T) {
	t.Attr("ci", "timed")
	if testing.Short() {
		t.Skip("a busy machine would make a healthy server look frozen")
	}
	noLeaks(t)
	one, two, f := frozen(t), frozen(t), newFakeAPI(t)
	f.on("GET /cluster", exampleOverview())
	timed := func(args ...string) (code int, out, errs string, took time.Duration) {
		begun := time.Now()
		code, out, errs = command(args...)
		return code, out, errs, time.Since(begun)
	}
	if code, out, errs, took := timed("status", "--server", one+","+two+","+f.URL); code != exit.OK ||
		!strings.HasPrefix(out, "ok: ") || errs != "" || took > readTimeout {
		t.Errorf("exit %d in %s: %s%s", code, took, out, errs)
	}
	servers := "--server=" + one + "," + f.URL
	trying := "cluster: demo\nno answer from " + one + " yet, trying " + f.URL + " ...\n"
	f.answer("POST /cluster/handoff", http.StatusServiceUnavailable,
		`{"error":{"code":"no_leader","message":"no leader","hint":"a majority"}}`)
	if code, _, errs, took := timed("handoff", servers); code != exit.Failed ||
		!strings.HasPrefix(errs, trying+"no answer from "+one+
			": it may still apply the change\nerror: no leader [no_leader] (the change may or may not have been applied)\n"+
			"hint: a majority") || took > 2*readTimeout {
		t.Errorf("exit %d in %s: %s", code, took, errs)
	}
	f.answer("POST /cluster/handoff", http.StatusAccepted, wire.Started{Operation: "7"})
	if code, out, errs, took := timed("handoff", servers); code != exit.OK || !strings.Contains(out, "operation 7") ||
		errs != trying || took > readTimeout {
		t.Errorf("exit %d in %s: %s%s", code, took, out, errs)
	}
	for _, wait := range []string{"--wait", "--wait=false"} {
		code, _, errs, took := timed("handoff", wait, "--timeout", "3s", "--server", one+","+two)
		if code != exit.Timeout || !strings.Contains(errs, "no manager answered in time") ||
			!strings.Contains(errs, "hint: check with") ||
			!strings.HasPrefix(errs, "cluster: unknown\nno answer from "+one+" yet, trying "+two) || took > readTimeout {
			t.Errorf("exit %d in %s: %s", code, took, errs)
		}
	}
}

// TestHandoffTarget: the member may be named with and without --to.
func TestHandoffTarget(t *testing.T) {
	noLeaks(t)
	f := newFakeAPI(t)
	f.answer("POST /cluster/handoff", http.StatusAccepted, wire.Started{Operation: "7"})
	for args, want := range map[string]string{
		"handoff b": `{"to":"b","when":"safe"}`, "handoff --to b": `{"to":"b","when":"safe"}`,
		"handoff b --to b": `{"to":"b","when":"safe"}`, "handoff": `{"when":"safe"}`,
	} {
		code, _, errs := command(append(strings.Fields(args), "--server", f.URL)...)
		if got := f.bodies[len(f.bodies)-1]; code != exit.OK || got != want {
			t.Errorf("%s: exit %d, %s: %s", args, code, errs, got)
		}
	}
}

// homeWithPeer creates the home of m1, whose manager is not running, and serves f as m2, which requires a cluster
// certificate.
func homeWithPeer(t *testing.T, f *fakeAPI) (home string) {
	t.Helper()
	dir := t.TempDir()
	files := map[string]security.Files{"m1": security.InHome(filepath.Join(dir, "m1")), "m2": security.InHome(filepath.Join(dir, "m2"))}
	home = filepath.Join(dir, "m1")
	writeFile(t, filepath.Join(home, "config.toml"), "[manager]\nid = \"m1\"\n")
	writeFile(t, filepath.Join(dir, "m2", "config.toml"), "")
	ca, gossipKey, err := security.Found(files["m1"], "demo", testNow)
	must(t, err)
	for id, file := range files {
		must(t, ca.Admit(file, id, []string{"127.0.0.1"}, gossipKey, testNow))
	}
	m2, err := security.Open(security.Config{Files: files["m2"], Member: "m2", Now: func() time.Time { return testNow }})
	must(t, err)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	s := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if security.Peer(r.TLS) != "m1" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		f.Config.Handler.ServeHTTP(w, r)
	}), ReadHeaderTimeout: time.Minute}
	served := make(chan struct{})
	go func() {
		defer close(served)
		_ = s.Serve(tls.NewListener(listener, m2.API(func(string) {})))
	}()
	t.Cleanup(func() {
		_ = s.Close()
		<-served
	})
	writeFile(t, filepath.Join(home, "raft", "apis.json"), `{"m1":"https://127.0.0.1:1","m2":"https://`+listener.Addr().String()+`"}`)
	return home
}

// TestManagerIsDown: if the local manager is down, reads go to another member with the home's certificate, and changes
// fail.
func TestManagerIsDown(t *testing.T) {
	noLeaks(t)
	f := newFakeAPI(t)
	f.on("GET /cluster", exampleOverview())
	home := homeWithPeer(t, f)
	for _, environment := range []map[string]string{{}, {"ROUNDTABLE_TOKEN": secretToken}} {
		for name, value := range environment {
			t.Setenv(name, value)
		}
		code, out, errs := command("status", "--home", home)
		if code != exit.OK || !strings.HasPrefix(out, "ok: nothing is wrong\n") || errs != "m1's manager is not running; answer from m2:\n" {
			t.Errorf("exit %d: %s%s", code, out, errs)
		}
	}
	if code, out, errs := command("status", "--check", "--home", home); code != exit.OK ||
		!strings.HasPrefix(out, "ROUNDTABLE OK - ") || errs != "" {
		t.Errorf("exit %d: %s%s", code, out, errs)
	}
	for _, r := range f.requests {
		if r.Header.Get("Authorization") != "" {
			t.Error("a token was sent")
		}
	}
	f.requests = nil
	if code, out, errs := command("healthcheck", "--role", "synced", "--home", home); code != exit.Unreachable || len(f.requests) > 0 {
		t.Errorf("another member answered the health check: exit %d: %s%s", code, out, errs)
	}
	if code, _, errs := command("handoff", "--home", home); code != exit.Unreachable ||
		!strings.Contains(errs, "m1's manager is not running, and nothing was changed") ||
		!strings.Contains(errs, "on the host of m2") || len(f.requests) > 0 {
		t.Errorf("exit %d: %s", code, errs)
	}
	must(t, os.Remove(filepath.Join(home, "raft", "apis.json")))
	if code, _, errs := command("status", "--home", home); code != exit.Unreachable ||
		!strings.Contains(errs, "no manager is running with that home") {
		t.Errorf("exit %d: %s", code, errs)
	}
}

// TestBadTarget: invalid connection settings are reported before anything is sent, without printing the token.
func TestBadTarget(t *testing.T) {
	file := configHome(t)
	writeFile(t, file, "[contexts.a]\nservers = [\"http://127.0.0.1:1\"]\n")
	loose := t.TempDir()
	writeFile(t, filepath.Join(loose, "roundtable", "contexts.toml"), "")
	must(t, os.Chmod(filepath.Join(loose, "roundtable", "contexts.toml"), 0o640))
	bad := t.TempDir()
	writeFile(t, filepath.Join(bad, "roundtable", "contexts.toml"), "[contexts.a]\ntoken = "+secretToken)
	strange := t.TempDir()
	writeFile(t, filepath.Join(strange, "roundtable", "contexts.toml"), "[contexts.a]\ntokn = \""+secretToken+"\"")
	empty := writeFile(t, filepath.Join(t.TempDir(), "empty"), " \n")
	shown := writeFile(t, filepath.Join(t.TempDir(), "shown"), secretToken)
	must(t, os.Chmod(shown, 0o644))
	for _, tc := range []struct {
		args, config, message, hint string
		code                        int
	}{
		{"--server ftp://x", "", "is not the URL", "https://m1", exit.Usage},
		{"--server http://u:" + secretToken + "@x", "", "no user or password", "--token-file", exit.Usage},
		{"--server http://10.0.0.1:9080 --token " + secretToken, "", "unencrypted to http://10.0.0.1:9080", "https://", exit.Usage},
		{"--server http://x --home /h", "", "both given", "--home", exit.Usage},
		{"--token x --token-file y", "", "both given", "only one", exit.Usage},
		{"--token-file /nowhere", "", "token file: no such file", "one line", exit.Usage},
		{"--token-file " + empty, "", "is empty", "one line", exit.Usage},
		{"--token-file " + shown, "", "others may read " + shown, "chmod 600 " + shown, exit.Failed},
		{"--ca /nowhere", "", "/nowhere", "--ca", exit.Usage},
		{"--ca " + empty, "", "contains no certificate", "--ca", exit.Usage},
		{"--context b", "", `no context "b"`, "available: a", exit.Usage},
		{"--context b", "/dev/null", "not a directory", "--home", exit.Usage},
		{"", loose, "others may read", "chmod 600", exit.Failed},
		{"", bad, "line 2 is invalid", "token_file", exit.Failed},
		{"", strange, "contexts.a.tokn: unknown key", "token_file", exit.Failed},
		{"--home /nowhere", "", "no manager answered: unix:///nowhere/api.sock",
			"no manager is running with that home", exit.Unreachable},
		{"--server https://127.0.0.1:1 --ca " + empty + " --server unix:///", "", "contains no certificate", "--ca", exit.Usage},
	} {
		t.Run(tc.args+filepath.Base(tc.config), func(t *testing.T) {
			if tc.config != "" {
				t.Setenv("XDG_CONFIG_HOME", tc.config)
			}
			code, out, errs := command(append([]string{"status"}, strings.Fields(tc.args)...)...)
			if code != tc.code || !strings.Contains(errs, tc.message) || !strings.Contains(errs, "hint: ") || !strings.Contains(errs, tc.hint) {
				t.Errorf("exit %d: %s", code, errs)
			}
			if strings.Contains(out+errs, "S3cret") {
				t.Errorf("the token is printed: %s%s", out, errs)
			}
		})
	}
	code, _, errs := command("status", "--token", secretToken+"\n"+secretToken)
	if code != exit.Usage || strings.Contains(errs, "S3cret") {
		t.Errorf("exit %d: %s", code, errs)
	}
	if code, _, errs = command("status", secretToken); code != exit.Usage || strings.Contains(errs, "S3cret") {
		t.Errorf("exit %d: %s", code, errs)
	}
}

// authority creates a CA, and a server on 127.0.0.1 with a certificate from it for address.
func authority(t *testing.T, usage x509.ExtKeyUsage, answers *fakeAPI, address string) (ca string, s *httptest.Server) {
	t.Helper()
	issue := func(template, parent *x509.Certificate, public *ecdsa.PublicKey, key *ecdsa.PrivateKey) []byte {
		der, err := x509.CreateCertificate(rand.Reader, template, parent, public, key)
		must(t, err)
		return der
	}
	keys := make([]*ecdsa.PrivateKey, 2)
	for i := range keys {
		key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		must(t, err)
		keys[i] = key
	}
	root := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "ca"},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign}
	der := issue(root, root, &keys[0].PublicKey, keys[0])
	leaf := &x509.Certificate{SerialNumber: big.NewInt(2), Subject: pkix.Name{CommonName: "m1"}, DNSNames: []string{"m1"},
		IPAddresses: []net.IP{net.ParseIP(address)}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		ExtKeyUsage: []x509.ExtKeyUsage{usage}}
	s = httptest.NewUnstartedServer(answers.Config.Handler)
	s.TLS = &tls.Config{
		Certificates: []tls.Certificate{{Certificate: [][]byte{issue(leaf, root, &keys[1].PublicKey, keys[0])}, PrivateKey: keys[1]}},
	}
	s.Config.ErrorLog = log.New(io.Discard, "", 0)
	s.StartTLS()
	t.Cleanup(s.Close)
	return writeFile(t, filepath.Join(t.TempDir(), "ca.pem"), string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))), s
}

// TestTLS: the token is sent only to a server whose certificate is from the cluster's CA and valid for the requested
// host. Another member's certificate is not enough, since that member may have been removed.
func TestTLS(t *testing.T) {
	noLeaks(t)
	f := newFakeAPI(t)
	f.on("GET /cluster", exampleOverview())
	ca, s := authority(t, x509.ExtKeyUsageServerAuth, f, "127.0.0.1")
	foreign, _ := authority(t, x509.ExtKeyUsageServerAuth, f, "127.0.0.1")
	clients, clientOnly := authority(t, x509.ExtKeyUsageClientAuth, f, "127.0.0.1")
	others, other := authority(t, x509.ExtKeyUsageServerAuth, f, "192.0.2.1")
	plain := strings.TrimPrefix(f.URL, "http://")
	t.Setenv("ROUNDTABLE_TOKEN", secretToken)
	bare := strings.TrimPrefix(s.URL, "https://")
	for _, tc := range []struct {
		name, server, ca, message, hint string
		code                            int
	}{
		{"the cluster's CA", s.URL, ca, "", "", exit.OK},
		{"a CA implies https", bare, ca, "", "", exit.OK},
		{"no CA", s.URL, "", "no manager answered: " + s.URL, "give the cluster's CA certificate with --ca", exit.Unreachable},
		{"a foreign CA", s.URL, foreign, "no manager answered: " + s.URL, "from an unknown CA", exit.Unreachable},
		{"a certificate that is not for servers", clientOnly.URL, clients, "no manager answered", "certificate", exit.Unreachable},
		{"another member", other.URL, others, "192.0.2.1, not 127.0.0.1", "tls.hosts", exit.Unreachable},
		{"no TLS there", "https://" + plain, ca, "no manager answered: https://" + plain, "does not use TLS", exit.Unreachable},
		{"TLS there", "http://" + bare, "", "the server answered 400", "use https://", exit.Failed},
	} {
		t.Run(tc.name, func(t *testing.T) {
			f.requests = nil
			args := []string{"status", "--server", tc.server}
			if tc.ca != "" {
				args = append(args, "--ca", tc.ca)
			}
			code, out, errs := command(args...)
			if code != tc.code || !strings.Contains(errs, tc.message) || !strings.Contains(errs, tc.hint) {
				t.Errorf("exit %d: %s%s", code, out, errs)
			}
			if strings.Contains(out+errs, "S3cret") {
				t.Error("the token is printed")
			}
			switch {
			case tc.code != exit.OK && len(f.requests) > 0:
				t.Error("it was sent a request")
			case tc.code == exit.OK && (len(f.requests) != 1 || f.requests[0].Header.Get("Authorization") != "Bearer "+secretToken):
				t.Errorf("the token was not sent: %v", f.requests)
			}
		})
	}
}

// TestSocket: requests to a manager's socket carry no token.
func TestSocket(t *testing.T) {
	noLeaks(t)
	f := newFakeAPI(t)
	f.on("GET /cluster", exampleOverview())
	home := t.TempDir()
	l, err := net.Listen("unix", filepath.Join(home, "api.sock"))
	must(t, err)
	s := &http.Server{Handler: f.Config.Handler}
	served := make(chan error, 1)
	go func() { served <- s.Serve(l) }()
	t.Cleanup(func() {
		_ = s.Close()
		if err := <-served; !errors.Is(err, http.ErrServerClosed) {
			t.Error(err)
		}
	})
	t.Setenv("ROUNDTABLE_TOKEN", secretToken)
	t.Chdir(filepath.Dir(home))
	for _, args := range [][]string{{"--home", home}, {"--home", filepath.Base(home)}, {"--server", "unix://" + home + "/api.sock"}} {
		if code, out, errs := command(append([]string{"status"}, args...)...); code != exit.OK || !strings.HasPrefix(out, "ok: ") {
			t.Errorf("exit %d: %s%s", code, out, errs)
		}
	}
	for _, r := range f.requests {
		if r.Header.Get("Authorization") != "" {
			t.Error("the token was sent to a socket")
		}
	}
}

// TestAuthHints: the hints explain how to give a token and who can create one.
func TestAuthHints(t *testing.T) {
	noLeaks(t)
	f := newFakeAPI(t)
	f.answer("GET /cluster", http.StatusUnauthorized, `{"error":{"code":"unauthenticated","message":"no token was sent"}}`)
	f.answer("GET /cluster/lease", http.StatusForbidden,
		`{"error":{"code":"forbidden","message":"it takes the role operate, this token has read `+secretToken+`","hint":"another token"}}`)
	for args, want := range map[string]string{
		"status": "error: no token was sent [unauthenticated]\nhint: give a token with --token-file FILE, ROUNDTABLE_TOKEN or a context",
		"lease": "error: it takes the role operate, this token has read rt1_abc_*** [forbidden]\n" +
			"hint: another token\n",
	} {
		if code, _, errs := command(args, "--server", f.URL); code != exit.Failed || !strings.HasPrefix(errs, want) {
			t.Errorf("exit %d: %s", code, errs)
		}
	}
}
