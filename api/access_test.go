package api

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/fsm"
	"roundtable/internal/security"
)

const accessTable = "testdata/access.txt"

// accessRow is a request and its expected result for each kind of client.
type accessRow struct {
	method, path string
	body         string
	want         []string
}

// readAccess reads the table. Its first line names the callers.
func readAccess(t *testing.T) (callers []string, rows []accessRow) {
	t.Helper()
	text, err := os.ReadFile(accessTable)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		f := strings.Fields(line)
		switch {
		case len(f) == 0 || strings.HasPrefix(line, "#"):
		case callers == nil:
			callers = f[1:]
		case len(f) < len(callers)+2:
			t.Fatalf("%s: too few columns in %q", accessTable, line)
		default:
			request := f[:len(f)-len(callers)]
			rows = append(rows, accessRow{request[0], request[1], strings.Join(request[2:], " "), f[len(request):]})
		}
	}
	return callers, rows
}

type caller struct {
	http.RoundTripper
	token string
}

// addDescribedRoutes adds the routes of the manager's other extensions, with the roles that openapi.yaml gives them and
// a handler that does nothing. The manager's TestOpenAPIMatchesRoutes compares those roles with the real ones.
func addDescribedRoutes(t *testing.T, s *Server) {
	t.Helper()
	for path, item := range document(t).Paths.Map() {
		for method, op := range item.Operations() {
			role, _ := op.Extensions["x-role"].(string)
			rt := Route{
				Method: method, Path: strings.NewReplacer("{", ":", "}", "").Replace(path), Role: wire.Role(role),
				Peers: op.Extensions["x-peers"] == true, Handle: func(*Request) (Response, error) { return Response{}, nil },
			}
			if !slices.ContainsFunc(s.routes, func(other Route) bool { return other.name() == rt.name() }) {
				s.routes = append(s.routes, rt)
			}
		}
	}
	s.handler = s.router()
}

// TestAccess calls every route as every kind of client, and compares the results with the table.
func TestAccess(t *testing.T) {
	w := newWorld(t)
	w.handoff = func(context.Context, string, string, string) (uint64, error) { return 0, fsm.ErrHandoff }
	s, tokens := authServer(t, w)
	addDescribedRoutes(t, s)
	g := newTLSServer(t, s)
	w.apply(t, fsm.RemoveMember{ID: "c", Ban: true})
	revoked, id, hash := security.NewToken()
	w.apply(t, fsm.PutToken{Token: fsm.Token{ID: id, Name: "revoked", Role: "admin", Hash: hash}})
	w.apply(t, fsm.RemoveToken{ID: id})
	who := map[string]caller{
		"nobody": {g.over(nil), ""}, "read": {g.over(nil), tokens[wire.Read]}, "operate": {g.over(nil), tokens[wire.Operate]},
		"admin": {g.over(nil), tokens[wire.Admin]}, "worker": {g.over(nil), w.token(t, "worker", fsm.RoleWorker, 0)},
		"member": {g.over(g.member("b")), ""}, "removed": {g.over(g.member("c")), ""},
		"revoked": {g.over(nil), revoked}, "expired": {g.over(nil), w.token(t, "expired", "admin", now.UnixMilli())}, "api.sock": {g.local(), ""},
	}
	callers, rows := readAccess(t)
	for name := range who {
		if !slices.Contains(callers, name) {
			t.Errorf("%s has no column for %q", accessTable, name)
		}
	}
	for _, rt := range s.routes {
		if !slices.ContainsFunc(rows, func(r accessRow) bool { return r.method == rt.Method && r.path == rt.Path && r.body == "" }) {
			t.Errorf("%s has no row for %s %s: decide who may use it", accessTable, rt.Method, rt.Path)
		}
	}
	for _, row := range rows {
		if !slices.ContainsFunc(s.routes, func(rt Route) bool { return row.method == rt.Method && row.path == rt.Path }) {
			t.Errorf("%s has a row for %s %s, which is not a route", accessTable, row.method, row.path)
			continue
		}
		for i, name := range callers {
			for _, path := range withAliases(row.path) {
				request := row
				request.path = path
				s.limiters.forget()
				if got := g.call(who[name], request); got != row.want[i] {
					t.Errorf("%s %s %s as %s: %s, want %s", row.method, path, row.body, name, got, row.want[i])
				}
			}
		}
	}
}

// withAliases adds the paths that manageos has for a route.
func withAliases(path string) []string {
	paths := []string{path}
	if name, ok := strings.CutPrefix(path, "/v1/"); ok && !strings.Contains(name, "/") {
		paths = append(paths, "/v1/nodeos/"+name)
	}
	if path == "/v1/backup" {
		paths = append(paths, "/v1/manageos/backup")
	}
	return paths
}

func TestRemovedMemberServesOnlyItsHost(t *testing.T) {
	w := newWorld(t)
	s, tokens := authServer(t, w)
	g := newTLSServer(t, s)
	w.removed = true
	row := accessRow{method: http.MethodGet, path: "/cluster"}
	for name, tc := range map[string]struct {
		caller
		want string
	}{
		"a token": {caller{g.over(nil), tokens[wire.Admin]}, "503"}, "a member": {caller{g.over(g.member("b")), ""}, "503"},
		"its host": {caller{g.local(), ""}, "ok"},
	} {
		if got := g.call(tc.caller, row); got != tc.want {
			t.Errorf("%s: %s, want %s", name, got, tc.want)
		}
	}
}

// tlsServer serves the API like a manager, with certificates from a real CA.
type tlsServer struct {
	t       *testing.T
	ca      *security.CA
	address string
	socket  string
}

func newTLSServer(t *testing.T, s *Server) *tlsServer {
	t.Helper()
	dir := t.TempDir()
	ca, err := security.NewCA("demo", now)
	if err != nil {
		t.Fatal(err)
	}
	g := &tlsServer{t: t, ca: ca, socket: filepath.Join(dir, "api.sock")}
	tcp, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	own, err := ListenLocal(g.socket)
	if err != nil {
		t.Fatal(err)
	}
	g.address = tcp.Addr().String()
	ctx, stop := context.WithCancel(context.WithoutCancel(t.Context()))
	served := make(chan error, 1)
	go func() { served <- s.Serve(ctx, tls.NewListener(tcp, g.member("a").API(s.Refuse)), own) }()
	t.Cleanup(func() {
		stop()
		if err := <-served; err != nil {
			t.Error(err)
		}
	})
	return g
}

// member is a running member's certificate, signed by the CA.
func (g *tlsServer) member(id string) *security.CertManager {
	g.t.Helper()
	return credentials(g.t, g.ca, id)
}

func credentials(t *testing.T, ca *security.CA, id string) *security.CertManager {
	t.Helper()
	files := security.InHome(t.TempDir())
	if err := ca.Admit(files, id, nil, security.NewGossipKey(), now); err != nil {
		t.Fatal(err)
	}
	k, err := security.Open(security.Config{Files: files, Member: id, Now: func() time.Time { return now }})
	if err != nil {
		t.Fatal(err)
	}
	return k
}

// over dials with a member's certificate, or with none.
func (g *tlsServer) over(as *security.CertManager) http.RoundTripper {
	manager := as
	if as == nil {
		manager = g.member("nobody")
	}
	conf := manager.Client("a")
	if as == nil {
		conf.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &tls.Certificate{}, nil }
	}
	return g.dialing("tcp", g.address, conf)
}

func (g *tlsServer) local() http.RoundTripper { return g.dialing("unix", g.socket, nil) }

func (g *tlsServer) dialing(network, address string, conf *tls.Config) http.RoundTripper {
	tr := &http.Transport{TLSClientConfig: conf, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, address)
	}}
	g.t.Cleanup(tr.CloseIdleConnections)
	return tr
}

// call returns "ok" if the client may use the route, otherwise the status.
func (g *tlsServer) call(c caller, row accessRow) string {
	g.t.Helper()
	path := strings.NewReplacer(":id", "zz", ":role", "live", ":name", "goroutine").Replace(row.path)
	body := row.body
	if body == "" {
		body = "{" // invalid, so nothing changes
	}
	scheme := "https"
	if tr, ok := c.RoundTripper.(*http.Transport); ok && tr.TLSClientConfig == nil {
		scheme = "http"
	}
	req, err := http.NewRequestWithContext(g.t.Context(), row.method, scheme+"://a"+path, strings.NewReader(body))
	if err != nil {
		g.t.Fatal(err)
	}
	if c.token != "" {
		req.Header.Set("Authorization", "Bearer "+c.token)
	}
	resp, err := c.RoundTrip(req)
	if err != nil {
		g.t.Fatalf("%s %s: %v", row.method, row.path, err)
	}
	resp.Body.Close()
	if s := resp.StatusCode; s == http.StatusUnauthorized || s == http.StatusForbidden || s >= 500 {
		return strconv.Itoa(s)
	}
	return "ok"
}

func TestHandshakeRefusesOldTLSAndForeignCAs(t *testing.T) {
	s, _ := authServer(t, newWorld(t))
	g := newTLSServer(t, s)
	other, err := security.NewCA("demo", now)
	if err != nil {
		t.Fatal(err)
	}
	dial := func(change func(*tls.Config)) error {
		conf := g.member("b").Client("a")
		change(conf)
		conn, err := (&tls.Dialer{Config: conf}).DialContext(t.Context(), "tcp", g.address)
		if err != nil {
			return err
		}
		defer conn.Close()
		if _, err := conn.Write([]byte("GET /version HTTP/1.0\r\n\r\n")); err != nil {
			return err
		}
		_, err = conn.Read(make([]byte, 1)) // with TLS 1.3 a client learns only here that its certificate was refused
		return err
	}
	if err := dial(func(*tls.Config) {}); err != nil {
		t.Errorf("a member: %v", err)
	}
	if err := dial(func(c *tls.Config) { c.MinVersion, c.MaxVersion = tls.VersionTLS12, tls.VersionTLS12 }); err == nil ||
		!strings.Contains(err.Error(), "protocol version") {
		t.Errorf("TLS 1.2: %v", err)
	}
	if err := dial(func(c *tls.Config) {
		c.GetClientCertificate = credentials(t, other, "b").Client("a").GetClientCertificate
	}); err == nil || s.Refused()[security.ReasonForeign] != 1 {
		t.Errorf("a certificate of another CA: %v, refused %v", err, s.Refused())
	}
}
