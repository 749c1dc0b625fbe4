package client

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestNewNormalizesServers(t *testing.T) {
	servers := []string{"m1:9080", "https://m2/", "https://m2", "unix:///run/api.sock"}
	for want, config := range map[string]*tls.Config{
		"[http://m1:9080 https://m2 unix:///run/api.sock]":  nil,
		"[https://m1:9080 https://m2 unix:///run/api.sock]": {RootCAs: x509.NewCertPool()},
	} {
		if got := fmt.Sprint(newClient(t, Config{Servers: servers, TLS: config}).Servers()); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

func TestNewRejectsBadInputWithoutLeakingSecrets(t *testing.T) {
	for server, want := range map[string]error{
		"":                                  ErrBadURL,
		"ftp://m1":                          ErrBadURL,
		"unix://relative":                   ErrBadURL,
		"https://m1?token=" + testToken:     ErrBadURL,
		"https://me:" + testToken + "@m1:x": ErrBadURL,
		"https://me:" + testToken + "@m1":   ErrURLCredentials,
		testToken:                           ErrBadURL,
		"http://m1:9080":                    ErrCleartext,
	} {
		_, err := New(Config{Servers: []string{server}, Token: testToken})
		if !errors.Is(err, want) || strings.Contains(err.Error(), testToken) {
			t.Errorf("%q: %v, want %v", server, err, want)
		}
	}
	one := []string{"https://m1"}
	for _, cfg := range []Config{
		{}, {Servers: one, Token: testToken + "\n"}, {Servers: one, Timeout: -1}, {Servers: append(one, "m2"), Direct: true},
	} {
		if _, err := New(cfg); err == nil || strings.Contains(err.Error(), testToken) {
			t.Errorf("%+v: %v", cfg, err)
		}
	}
}

func TestTLS(t *testing.T) {
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, "{}")
	}))
	s.Config.ErrorLog = log.New(io.Discard, "", 0)
	s.StartTLS()
	defer s.Close()
	cfg := Config{Servers: []string{s.URL}, TLS: &tls.Config{RootCAs: x509.NewCertPool()}, Timeout: time.Minute}
	_, err := newClient(t, cfg).TakeOver(t.Context())
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); !ok || errors.Is(err, ErrUnknownOutcome) {
		t.Errorf("with an unknown CA: %v", err)
	}
	cfg.TLS.RootCAs.AddCert(s.Certificate())
	if _, err := newClient(t, cfg).TakeOver(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestDiscoverSkipsUnsafeAddresses(t *testing.T) {
	c, _ := connect(t, Config{}, member(`[{"id":"m1","api":"https://a"},{"id":"m2","api":"https://b"},
		{"id":"m3","api":"http://c"},{"id":"m4","api":"unix:///run/api.sock"},{"id":"m5"}]`, nil))
	if err := c.Discover(t.Context()); err != nil || fmt.Sprint(c.Servers()) != "[m1 m2]" {
		t.Errorf("%v, %v", c.Servers(), err)
	}
}

// localClient returns a client of m1's socket, whose home lists m2 at https://b.
func localClient(t *testing.T) (c *Client, n *network, socket string) {
	socket = filepath.Join(t.TempDir(), "api.sock")
	cfg := Config{Servers: []string{"unix://" + socket}, Timeout: time.Minute}
	cfg.Home = func(dir string) (Home, error) {
		if dir != filepath.Dir(socket) {
			t.Errorf("home %s", dir)
		}
		return Home{
			Member: "m1", APIs: map[string]string{"m1": "https://a", "m2": "https://b"},
			Transport: func(map[string]string) http.RoundTripper { return n },
		}, nil
	}
	c, n = connect(t, cfg, hangUp, member(`[{"id":"m3","api":"https://c"}]`, reply(200, `{"member":"m2"}`)), hangUp)
	return c, n, socket
}

func TestANodeCommandHasNoAlternatives(t *testing.T) {
	c, _, _ := localClient(t)
	_, err := c.Do(t.Context(), "POST", "/v1/maintenance", nil)
	if e, ok := errors.AsType[*UnreachableError](err); !ok || len(e.Alternatives) > 0 {
		t.Errorf("got %#v, want an unreachable manager and no other member", err)
	}
}

func TestLocalManagerDown(t *testing.T) {
	c, n, _ := localClient(t)
	_, err := c.TakeOver(t.Context())
	if e, ok := errors.AsType[*UnreachableError](err); !ok || fmt.Sprint(e.Member, e.Alternatives) != "m1[m2]" {
		t.Errorf("a change: %#v", err)
	}
	o, err := c.Overview(t.Context())
	if err != nil || o.Member != "m2" || fmt.Sprint(n.notices) != "[m1's manager is not running; answer from m2:]" {
		t.Errorf("a read: from %q, %v, notices %q", o.Member, err, n.notices)
	}
	if err := c.Discover(t.Context()); err != nil || len(c.Servers()) != 3 {
		t.Errorf("%v, %v", c.Servers(), err)
	}
	if _, err := c.TakeOver(t.Context()); classify(err) != "unreachable" {
		t.Errorf("a change after the read: %v", err)
	}
	for _, r := range n.requests {
		if r.Method != "GET" || r.Header.Get("Authorization") != "" {
			t.Errorf("%s %s was sent with the member's certificate: %v", r.Method, r.URL, r.Header)
		}
	}
}

func TestSocket(t *testing.T) {
	c, _, socket := localClient(t)
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	s := &httptest.Server{Listener: l, Config: &http.Server{Handler: http.HandlerFunc(
		func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("Authorization") != "" {
				t.Error("the token was sent to the socket")
			}
			fmt.Fprint(w, `[{"id":"m1","api":"https://a"},{"id":"m3","api":"https://c"}]`)
		})}}
	s.Start()
	defer s.Close()
	if err := c.Discover(t.Context()); err != nil || fmt.Sprint(c.Servers()) != "[m1 m3]" || !c.Servers()[0].Local() {
		t.Errorf("%v, %v", c.Servers(), err)
	}
}

// A program that imports the client must not link raft, echo or the server's other dependencies.
func TestDependencies(t *testing.T) {
	out, err := exec.Command("go", "list", "-deps", "-f", "{{if not .Standard}}{{.ImportPath}}{{end}}").Output()
	if err != nil || !strings.Contains(string(out), "roundtable/api/wire") {
		t.Fatalf("%v: %s", err, out)
	}
	for path := range strings.FieldsSeq(string(out)) {
		if !strings.HasPrefix(path, "roundtable/") && path != "golang.org/x/sys/unix" { // for clock
			t.Errorf("depends on %s", path)
		}
	}
}
